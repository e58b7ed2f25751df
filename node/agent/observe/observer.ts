// Scrapes the target's own endpoint and queries Prometheus while this agent is the run's observer, the one agent chosen
// to do so.

import { setTimeout as sleep } from "node:timers/promises";
import type { Observation } from "../../core/events.ts";
import type { Summary } from "../../core/summary-type.ts";
import { TargetGuard } from "../../net/guard.ts";
import type { Plan, Prometheus } from "../../plan/types.ts";
import { HttpDriver } from "../../protocols/http/driver.ts";
import { CPU_METRIC, MEMORY_METRIC, type ProcessMetrics, processMetricsIn } from "./process-metrics.ts";
import { Querier } from "./querier.ts";
import { PrometheusClient } from "./queries.ts";
import type { Access } from "./query-access.ts";
import { type Page, requestOf, scrape } from "./scrape.ts";

/** An agent checks at this interval whether it has been chosen to scrape the target. */
const POLL_MS = 250;
/** CPU use is the difference of two scrapes, so the second scrape comes within this time even if the interval is long. */
const SECOND_SCRAPE_MS = 1000;

export interface ObserverOptions extends Access {
  /** The observation ends for good when this signal is aborted. */
  readonly signal: AbortSignal;
  isObserver(): boolean;
  nowMs(): number;
  /** This is infinite while the start of the run is unknown. */
  startAtMs(): number;
  endAtMs(): number;
  /** The names of the queries that a threshold judges. The run waits for their last readings. */
  readonly judged: readonly string[];
  /** Resolves to the run's summary, which says how far earlier observers have come, or to null. */
  summary(): Promise<Summary | null>;
  observed(observation: Observation): void;
}

type Scraped = ProcessMetrics & Pick<Page, "atMs">;

export async function observe(
  { url, prometheus, intervalMs }: NonNullable<Plan["observe"]>,
  options: ObserverOptions,
): Promise<void> {
  const { guard, signal } = options;
  const driver = new HttpDriver(new TargetGuard(guard));
  const client = prometheus && new PrometheusClient(prometheus, options);
  const inEachTurn = async (isObserver: () => boolean, work: () => Promise<void>): Promise<void> => {
    while (!signal.aborted) {
      if (isObserver()) await work();
      // The first check is at the start of the run, or a short run would end without a value.
      const untilStartMs = options.startAtMs() - options.nowMs();
      await sleep(untilStartMs > 0 ? Math.min(POLL_MS, Math.ceil(untilStartMs)) : POLL_MS, null, { signal });
    }
  };
  // Only a store can still tell something about the load after its end.
  const isScraping = (): boolean => options.isObserver() && options.nowMs() < options.endAtMs();
  try {
    await Promise.all([
      url !== undefined &&
        inEachTurn(isScraping, () => keepScraping(url, intervalMs, driver, { ...options, isObserver: isScraping })),
      client && inEachTurn(options.isObserver, () => keepQuerying(prometheus.queries, intervalMs, client, options)),
    ]);
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    driver.close();
    client?.close();
  }
}

async function keepScraping(
  url: string,
  intervalMs: number,
  driver: HttpDriver,
  options: ObserverOptions,
): Promise<void> {
  const { network, signal, isObserver, nowMs, observed } = options;
  const request = requestOf(new URL(url), network);
  let last: Scraped | null = null;
  while (isObserver()) {
    const [atMs, beganMs] = [nowMs(), performance.now()];
    const page = await scrape(driver, request, signal);
    const scraped = typeof page === "string" ? page : { ...processMetricsIn(page.text), atMs: page.atMs };
    const isFirst = last === null && typeof scraped !== "string";
    observed({ atMs, ...valuesOf(scraped, last) });
    if (typeof scraped !== "string") last = scraped;
    const waitMs = isFirst ? Math.min(intervalMs, SECOND_SCRAPE_MS) : intervalMs;
    await sleep(Math.max(0, beganMs + waitMs - performance.now()), null, { signal });
  }
}

function valuesOf(now: Scraped | string, last: Scraped | null): Omit<Observation, "atMs"> {
  if (typeof now === "string") return { values: {}, error: now };
  const { cpuSeconds, memoryBytes } = now;
  const lacking = [...(cpuSeconds === null ? [CPU_METRIC] : []), ...(memoryBytes === null ? [MEMORY_METRIC] : [])];
  const error = lacking.length === 0 ? null : `the response has no ${lacking.join(" and no ")}`;
  const values = memoryBytes === null ? {} : { memory: memoryBytes };
  if (cpuSeconds === null || last === null || last.cpuSeconds === null) return { values, error };
  if (now.startSeconds !== last.startSeconds || cpuSeconds < last.cpuSeconds)
    return { values, error: "the target has restarted, or another process has responded, so its CPU use is unknown" };
  return { values: { cpu: (100_000 * (cpuSeconds - last.cpuSeconds)) / (now.atMs - last.atMs), ...values }, error };
}

async function keepQuerying(
  queries: Prometheus["queries"],
  intervalMs: number,
  client: PrometheusClient,
  options: ObserverOptions,
): Promise<void> {
  const { signal, nowMs } = options;
  const startAtMs = options.startAtMs();
  const summary = nowMs() - startAtMs < 2 * POLL_MS ? null : await options.summary();
  // An earlier observer has made the last query.
  if (summary?.state === "finished")
    return options.observed({ atMs: nowMs(), isQueried: true, role: "last", values: {}, error: null });
  const doneSeconds = summary?.observed?.queriedSeconds;
  const querier = new Querier({
    ...options,
    queries,
    intervalMs,
    startAtMs,
    sleep: (ms) => sleep(ms, undefined, { signal }),
    ask: (some, atMs) => client.ask(some, atMs, signal),
  });
  await querier.run(doneSeconds === undefined ? 0 : Math.round((1000 * doneSeconds) / intervalMs) + 1);
}
