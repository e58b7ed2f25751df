// Scrapes the target's own Prometheus endpoint while this agent is the run's observer, the one agent chosen to do so.

import { unescape } from "node:querystring";
import { setTimeout as sleep } from "node:timers/promises";
import type { Observation } from "../../core/events.ts";
import type { Exchange, PreparedRequest } from "../../engine/base/driver.ts";
import type { TargetGuard } from "../../engine/base/guard.ts";
import type { Network } from "../../engine/base/network.ts";
import type { Plan } from "../../plan/types.ts";
import { HttpDriver } from "../../protocols/http/driver.ts";
import { CPU_METRIC, MEMORY_METRIC, type ProcessMetrics, processMetricsIn } from "./process-metrics.ts";

/** An agent checks at this interval whether it has been chosen to scrape the target. */
const POLL_MS = 250;
/** CPU use is the difference of two scrapes, so the second scrape comes within this time even if the interval is long. */
const SECOND_SCRAPE_MS = 1000;
/** The timeout of a scrape. A target under load may be slow, but a longer timeout would report failures later. */
const TIMEOUT_MS = 5000;

export interface ObserverOptions {
  readonly guard: TargetGuard;
  /** The run's settings for TLS, the proxy and hosts apply to the scrapes too. */
  readonly network: Network | undefined;
  /** The observation ends for good when this signal is aborted. */
  readonly signal: AbortSignal;
  isObserver(): boolean;
  nowMs(): number;
  observed(observation: Observation): void;
}

interface Scraped extends ProcessMetrics {
  /** The monotonic time of the response's first byte, the best estimate of when the target read its CPU counter. */
  readonly atMs: number;
}

export async function observe(
  { url, intervalMs }: NonNullable<Plan["observe"]>,
  options: ObserverOptions,
): Promise<void> {
  const { guard, network, signal, isObserver, nowMs, observed } = options;
  const driver = new HttpDriver(guard);
  const request = requestOf(new URL(url), network);
  let last: Scraped | null = null;
  try {
    while (!signal.aborted) {
      if (!isObserver()) {
        last = null;
        await sleep(POLL_MS, null, { signal });
        continue;
      }
      const [atMs, beganMs] = [nowMs(), performance.now()];
      const scraped = await scrape(driver, request, signal);
      const isFirst = last === null && typeof scraped !== "string";
      observed({ atMs, ...valuesOf(scraped, last) });
      if (typeof scraped !== "string") last = scraped;
      const waitMs = isFirst ? Math.min(intervalMs, SECOND_SCRAPE_MS) : intervalMs;
      await sleep(Math.max(0, beganMs + waitMs - performance.now()), null, { signal });
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    driver.close();
  }
}

function requestOf(
  { origin, pathname, search, username, password }: URL,
  network: Network | undefined,
): PreparedRequest {
  const credentials = Buffer.from(`${unescape(username)}:${unescape(password)}`).toString("base64");
  const headers = [
    "accept",
    "text/plain",
    ...(username + password === "" ? [] : ["authorization", `Basic ${credentials}`]),
  ];
  // Many endpoints redirect /metrics to /metrics/.
  const http = { redirects: { max: 3, origins: new Set([origin]) } };
  const path = pathname + search;
  return { method: "GET", origin, path, headers, body: null, timeoutMs: TIMEOUT_MS, keepBody: true, http, network };
}

/** Resolves to the target's metrics, or to the reason why there are none. */
function scrape(driver: HttpDriver, request: PreparedRequest, signal: AbortSignal): Promise<Scraped | string> {
  const { promise, resolve, reject } = Promise.withResolvers<Scraped | string>();
  const abort = () => reject(signal.reason);
  signal.addEventListener("abort", abort);
  driver.send(request, { onSettled: (exchange) => resolve(read(exchange)), mayBegin: () => true, onDeferred() {} });
  return promise.finally(() => signal.removeEventListener("abort", abort));
}

function read(exchange: Exchange): Scraped | string {
  if (exchange.error !== null) return `${exchange.error}: ${exchange.reason()}`;
  if (exchange.status !== 200) return `the status is ${exchange.status}`;
  return { ...processMetricsIn(exchange.body.toString("latin1")), atMs: exchange.firstByteMs };
}

function valuesOf(now: Scraped | string, last: Scraped | null): Omit<Observation, "atMs"> {
  if (typeof now === "string") return { cpuPercent: null, memoryBytes: null, error: now };
  const { cpuSeconds, memoryBytes } = now;
  const lacking = [...(cpuSeconds === null ? [CPU_METRIC] : []), ...(memoryBytes === null ? [MEMORY_METRIC] : [])];
  const error = lacking.length === 0 ? null : `the response has no ${lacking.join(" and no ")}`;
  if (cpuSeconds === null || last === null || last.cpuSeconds === null) return { cpuPercent: null, memoryBytes, error };
  if (now.startSeconds !== last.startSeconds || cpuSeconds < last.cpuSeconds) {
    const restarted = "the target has restarted, or another process has responded, so its CPU use is unknown";
    return { cpuPercent: null, memoryBytes, error: restarted };
  }
  return { cpuPercent: (100_000 * (cpuSeconds - last.cpuSeconds)) / (now.atMs - last.atMs), memoryBytes, error };
}
