// Collects what the results may keep of a request that a driver has sent. It copies what the driver may reuse.

import type { Exchange, PreparedRequest } from "../../protocols/contract/driver.ts";
import { sizeOf, startOf } from "../../protocols/contract/request-body.ts";
import { METHODS_WITH_BODY } from "../../protocols/http/grammar.ts";
import { SAMPLE_BYTES } from "../../protocols/http/limits.ts";
import { withUserAgent } from "../../protocols/http/user-agent.ts";
import type { Occurrence } from "./example.ts";
import { addressOf } from "./instances.ts";
import { withCredentials } from "./observer.ts";

const NO_BODY = Buffer.alloc(0);

/** The body of a response that is only slow is not kept. It seldom explains anything, and it has users' data. */
export function occurrenceOf(given: PreparedRequest, exchange: Exchange, hasFailed = true): Occurrence {
  const { startMs, endMs, status, actor, peer, instance } = exchange;
  // After a redirect, the target's log has the last request. Only that one has the cookies as they were sent, too.
  const sent = exchange.request ? withCredentials({ ...exchange.request, ...SENT_AS_IS }) : withCredentials(given);
  const start = hasFailed ? Buffer.from(exchange.sample()) : NO_BODY;
  return {
    atMs: startMs,
    status,
    durationMs: endMs - startMs,
    actor,
    address: peer?.address ? addressOf(peer.address, peer) : undefined,
    instance: instance?.isNamedByHeader ? instance.name : undefined,
    ...sentOf(sent),
    httpVersion: peer?.protocol,
    response:
      status > 0 || start.length > 0
        ? { headers: exchange.headers?.() ?? [], start, bytes: exchange.bodyBytes }
        : undefined,
  };
}

/** `sent` has its cookies and its signature among its headers. */
export function sentOf(sent: PreparedRequest): Pick<Occurrence, "request" | "requestBytes" | "protocol"> {
  const protocol = protocolOf(sent);
  const [headers, body] = [headersOf(protocol, sent), startOf(sent.body, SAMPLE_BYTES)];
  return {
    request: { ...sent, ...SENT_AS_IS, traceparent: undefined, headers, body },
    requestBytes: sent.message?.sizeBytes ?? sizeOf(sent.body),
    protocol,
  };
}

/** Keeps `withCredentials` from adding the cookies or a signature again. */
const SENT_AS_IS = { cookies: undefined, signer: undefined };

function protocolOf({ rpc, origin }: PreparedRequest): string {
  if (rpc !== undefined) return "grpc";
  const scheme = origin.split(":", 1)[0]!;
  return scheme === "https" ? "http" : scheme;
}

/** Returns the headers with those that the driver adds. For a protocol without headers, it returns the message's settings. */
export function headersOf(
  protocol: string,
  request: PreparedRequest,
  bodyBytes = sizeOf(request.body),
): readonly string[] {
  const { method, origin, headers, message, http, isObserved } = request;
  if (protocol === "grpc") return withUserAgent(headers);
  if (protocol === "ws" || protocol === "wss") return headers;
  if (protocol !== "http") {
    const { mqtt, settings, values } = message ?? {};
    const all = mqtt === undefined ? { ...settings, ...values } : { topic: values?.["topic"], ...(mqtt as object) };
    const fields = Object.entries(all).filter(([, value]) => typeof value !== "object" && value !== undefined);
    return [...fields.flat().map(String), ...headers];
  }
  if (isObserved === true) return headers;
  const has = (name: string): boolean => headers.some((each, i) => i % 2 === 0 && each.toLowerCase() === name);
  const host = has("host") ? [] : ["host", URL.parse(origin)?.host ?? ""];
  const addsLength = !has("content-length") && (bodyBytes > 0 || METHODS_WITH_BODY.has(method));
  const length = addsLength ? ["content-length", String(bodyBytes)] : [];
  return [...host, ...(http?.addsUserAgent === false ? headers : withUserAgent(headers)), ...length];
}
