// Fetches a Prometheus endpoint, and reads the lines of its text format or of OpenMetrics.

import { unescape } from "node:querystring";
import type { Network } from "../../net/network.ts";
import type { Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import type { HttpDriver } from "../../protocols/http/driver.ts";

/** The timeout of a scrape. A target under load may be slow, but a longer timeout would report failures later. */
const TIMEOUT_MS = 5000;

/** Matches a sample's metric, labels and value in linear time. Label values may hold braces and escaped quotes. */
export const SAMPLE = /^[ \t]*([a-zA-Z_:][\w:]*)(?:[ \t]*(\{(?:[^"}\n]|"(?:[^"\\\n]|\\.)*")*\})[ \t]*|[ \t]+)(\S+)/;

export interface Page {
  readonly text: string;
  /** The monotonic time of the response's first byte, the best estimate of when the target read its counters. */
  readonly atMs: number;
}

export function requestOf(
  { origin, pathname, search, username, password }: URL,
  network: Network | undefined,
  given: Readonly<Record<string, string>> = {},
): PreparedRequest {
  const credentials = Buffer.from(`${unescape(username)}:${unescape(password)}`).toString("base64");
  const login = username + password === "" ? {} : { authorization: `Basic ${credentials}` };
  const headers = Object.entries({ accept: "text/plain", ...given, ...login }).flat();
  // Many endpoints redirect /metrics to /metrics/.
  const http = { redirects: { max: 3, origins: new Set([origin]) } };
  const path = pathname + search;
  return { method: "GET", origin, path, headers, body: null, timeoutMs: TIMEOUT_MS, keepBody: true, http, network };
}

/** Resolves to the target's metrics, or to the reason why there are none. */
export function scrape(driver: HttpDriver, request: PreparedRequest, signal: AbortSignal): Promise<Page | string> {
  return send(driver, request, signal, pageOf);
}

/** `read` gets the exchange while that is valid, because the driver may reuse it. */
export function send<T>(
  driver: HttpDriver,
  request: PreparedRequest,
  signal: AbortSignal,
  read: (exchange: Exchange) => T,
): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  const abort = () => reject(signal.reason);
  signal.addEventListener("abort", abort);
  driver.send(request, { onSettled: (exchange) => resolve(read(exchange)), mayBegin: () => true, onDeferred() {} });
  return promise.finally(() => signal.removeEventListener("abort", abort));
}

function pageOf(exchange: Exchange): Page | string {
  if (exchange.error !== null) return `${exchange.error}: ${exchange.reason()}`;
  if (exchange.status !== 200) return `the status is ${exchange.status}`;
  return { text: exchange.body.toString(), atMs: exchange.firstByteMs };
}
