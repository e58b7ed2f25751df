// Scrapes the target's own endpoint and queries Prometheus while this agent is the run's observer, the one agent chosen
// to do so.

import { setTimeout as sleep } from "node:timers/promises";
import type { Observation } from "../../core/events.ts";
import type { TargetGuard } from "../../net/guard.ts";
import type { Network } from "../../net/network.ts";
import type { Plan, Prometheus } from "../../plan/types.ts";
import { HttpDriver } from "../../protocols/http/driver.ts";
import { CPU_METRIC, MEMORY_METRIC, type ProcessMetrics, processMetricsIn } from "./process-metrics.ts";
import { type Answer, ask } from "./queries.ts";
import { type Page, requestOf, scrape } from "./scrape.ts";

/** An agent checks at this interval whether it has been chosen to scrape the target. */
const POLL_MS = 250;
/** CPU use is the difference of two scrapes, so the second scrape comes within this time even if the interval is long. */
const SECOND_SCRAPE_MS = 1000;
/** Prometheus stores a scrape only when that has ended, so a query for the very present could miss it. */
const QUERY_DELAY_MS = 500;
/** The observer asks later for up to this many times that nobody has asked for. More would load Prometheus for longer. */
const MAX_MISSED = 600;

export interface ObserverOptions {
  readonly guard: TargetGuard;
  /** The run's settings for TLS, the proxy and hosts apply to the scrapes too. */
  readonly network: Network | undefined;
  readonly secrets: Readonly<Record<string, string>>;
  /** The observation ends for good when this signal is aborted. */
  readonly signal: AbortSignal;
  isObserver(): boolean;
  nowMs(): number;
  /** This is infinite while the start of the run is unknown. */
  startAtMs(): number;
  /** Resolves to the last time that any agent has queried for, in seconds since the start, or to null. */
  queriedSeconds(): Promise<number | null>;
  observed(observation: Observation): void;
}

type Scraped = ProcessMetrics & Pick<Page, "atMs">;

export async function observe(
  { url, prometheus, intervalMs }: NonNullable<Plan["observe"]>,
  options: ObserverOptions,
): Promise<void> {
  const { guard, signal, isObserver } = options;
  const driver = new HttpDriver(guard);
  const inEachTurn = async (work: () => Promise<void>): Promise<void> => {
    while (!signal.aborted) {
      if (isObserver()) await work();
      // The first check is at the start of the run, or a short run would end without a value.
      const untilStartMs = options.startAtMs() - options.nowMs();
      await sleep(untilStartMs > 0 ? Math.min(POLL_MS, Math.ceil(untilStartMs)) : POLL_MS, null, { signal });
    }
  };
  try {
    await Promise.all([
      url !== undefined && inEachTurn(() => keepScraping(url, intervalMs, driver, options)),
      prometheus !== undefined && inEachTurn(() => keepQuerying(prometheus, intervalMs, driver, options)),
    ]);
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    driver.close();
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

/**
 * Asks for the start of the run and for every multiple of the interval after it, which are called steps. Prometheus keeps the
 * past, so the steps that a lost observer has missed are made up. The newest step comes first, because aborts depend on it.
 */
async function keepQuerying(
  prometheus: Prometheus,
  intervalMs: number,
  driver: HttpDriver,
  options: ObserverOptions,
): Promise<void> {
  const { network, secrets, signal, isObserver, nowMs, observed } = options;
  const startAtMs = options.startAtMs();
  // The first step is asked for at once, so that a short run has a value.
  const dueStep = (): number => Math.max(0, Math.floor((nowMs() - startAtMs - QUERY_DELAY_MS) / intervalMs));
  const doneSeconds = nowMs() - startAtMs < 2 * POLL_MS ? null : await options.queriedSeconds();
  let next = doneSeconds === null ? 0 : Math.round((1000 * doneSeconds) / intervalMs) + 1;
  let waiting: number[] = [];
  while (isObserver()) {
    const due = dueStep();
    for (next = Math.max(next, due - MAX_MISSED); next <= due; next++) waiting.push(next);
    waiting = waiting.slice(-MAX_MISSED);
    const step = waiting.pop();
    if (step === undefined) {
      await sleep(Math.max(1, startAtMs + next * intervalMs + QUERY_DELAY_MS - nowMs()), null, { signal });
      continue;
    }
    const atMs = startAtMs + step * intervalMs;
    observed({ atMs, ...observationOf(await ask(prometheus, atMs, { driver, network, secrets }, signal)) });
  }
}

function observationOf(answers: readonly Answer[]): Omit<Observation, "atMs"> {
  const values: Record<string, number> = {};
  let error: string | null = null;
  for (const [name, value] of answers) {
    if (typeof value === "string") error ??= `the query ${name} ${value}`;
    else if (Math.abs(value) <= Number.MAX_SAFE_INTEGER) values[name] = value;
    else error ??= `the query ${name} gives ${value}, which cannot be recorded`;
  }
  return { isQueried: true, values, error };
}
