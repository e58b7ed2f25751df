// Scrapes the target's own Prometheus endpoint while this agent is the run's observer, the one agent chosen to do so.

import { setTimeout as sleep } from "node:timers/promises";
import type { Observation } from "../../core/events.ts";
import type { TargetGuard } from "../../net/guard.ts";
import type { Network } from "../../net/network.ts";
import type { Plan } from "../../plan/types.ts";
import { HttpDriver } from "../../protocols/http/driver.ts";
import { CPU_METRIC, MEMORY_METRIC, type ProcessMetrics, processMetricsIn } from "./process-metrics.ts";
import { type Page, requestOf, scrape } from "./scrape.ts";

/** An agent checks at this interval whether it has been chosen to scrape the target. */
const POLL_MS = 250;
/** CPU use is the difference of two scrapes, so the second scrape comes within this time even if the interval is long. */
const SECOND_SCRAPE_MS = 1000;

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

type Scraped = ProcessMetrics & Pick<Page, "atMs">;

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
      const page = await scrape(driver, request, signal);
      const scraped = typeof page === "string" ? page : { ...processMetricsIn(page.text), atMs: page.atMs };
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
