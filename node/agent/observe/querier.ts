// Decides for which times a run's queries are asked: for the start of the run and every multiple of the interval after it, which
// are called steps, and once more when the store has the end of the load.
//
// Prometheus keeps the past, so failed readings are repeated, and the steps that a lost observer has missed are made up.

import type { Observation } from "../../core/events.ts";
import { MAX_QUERY_WAIT_MS } from "../../core/runs/query-wait.ts";
import { INFINITE_VALUE } from "../../plan/syntax/observe.ts";
import type { Answer } from "./queries.ts";
import { selectorsOf } from "./selectors.ts";

/** Prometheus stores a scrape only when that has ended, so a query for the very present could miss it. */
const QUERY_DELAY_MS = 500;
/** The observer asks later for up to this many missed steps, and as many failed ones. More would load Prometheus for longer. */
const MAX_MISSED = 600;
/** During the run, a reading is tried this often. A series that was absent at some time stays so, however often it is asked for. */
const MAX_TRIES = 3;
/** After the end of the load, the store is asked this often whether it has that. */
const END_POLL_MS = 500;
/** The store gets this long. The rest of the run's wait is for the failed readings, and for the report. */
const MAX_STORE_WAIT_MS = MAX_QUERY_WAIT_MS - 30_000;
const MAX_REPEATING_MS = MAX_QUERY_WAIT_MS - 10_000;
/** A store that gives no times of samples, or no value, gets this long. It is the most common interval of scrapes. */
const USUAL_SCRAPE_MS = 15_000;
/** An instant query looks back for minutes, so a number that is this far before the end is not the time of a sample. */
const MAX_SAMPLE_AGE_MS = 86_400_000;

export interface QuerierOptions {
  readonly queries: Readonly<Record<string, string>>;
  /** The names of the queries that a threshold judges. */
  readonly judged: readonly string[];
  readonly intervalMs: number;
  readonly startAtMs: number;
  /** A stop brings this time forward. */
  endAtMs(): number;
  nowMs(): number;
  /** After the end of the load, this stays true only if the run waits for its queries. */
  isObserver(): boolean;
  sleep(ms: number): Promise<void>;
  ask(queries: Readonly<Record<string, string>>, atMs: number): Promise<Answer[]>;
  observed(observation: Observation): void;
}

interface Reading {
  readonly atMs: number;
  readonly names: readonly string[];
  readonly tries: number;
}

export class Querier {
  readonly #options: QuerierOptions;
  /** The newest step is at the end and is asked for first, because aborts depend on it. */
  #waiting: Reading[] = [];
  #failed: Reading[] = [];

  constructor(options: QuerierOptions) {
    this.#options = options;
  }

  /** Asks from the step `first` on, until the run needs no more readings or another agent observes it. */
  async run(first: number): Promise<void> {
    const { queries, intervalMs, startAtMs, endAtMs, nowMs, isObserver, sleep } = this.#options;
    const names = Object.keys(queries);
    for (let next = first; isObserver();) {
      const storedMs = nowMs() - QUERY_DELAY_MS;
      const hasEnded = storedMs >= endAtMs();
      // The first step is asked for at once, so that a short run has a value.
      const due = Math.max(0, Math.floor((Math.min(storedMs, endAtMs() - 1) - startAtMs) / intervalMs));
      for (next = Math.max(next, due - MAX_MISSED); next <= due; next++)
        this.#waiting.push({ atMs: startAtMs + next * intervalMs, names, tries: 0 });
      this.#waiting = this.#waiting.slice(-MAX_MISSED);
      if (hasEnded) return this.#finish();
      const reading = this.#waiting.pop();
      const dueMs = Math.min(startAtMs + next * intervalMs, endAtMs()) - storedMs;
      if (reading === undefined) await sleep(Math.max(1, Math.min(END_POLL_MS, dueMs)));
      else await this.#read(reading);
    }
  }

  async #read({ atMs, names, tries }: Reading): Promise<void> {
    const answers = await this.#ask(names, atMs);
    this.#options.observed({ atMs, ...observationOf(answers), ...(tries > 0 && { role: "repeated" }) });
    const failed = answers.filter(([, value]) => typeof value === "string").map(([name]) => name);
    if (tries === 0) {
      // Repeating a query is of use only once it works again.
      const mayWork = (one: Reading): boolean =>
        one.tries < MAX_TRIES && one.names.some((name) => !failed.includes(name));
      this.#waiting.unshift(...this.#failed.filter(mayWork));
      this.#failed = this.#failed.filter((one) => !mayWork(one));
    }
    if (failed.length > 0)
      this.#failed = [...this.#failed, { atMs, names: failed, tries: tries + 1 }].slice(-MAX_MISSED);
  }

  async #finish(): Promise<void> {
    const { judged, endAtMs, nowMs, isObserver, observed } = this.#options;
    const hasEnd = await Promise.all(judged.map((name) => this.#readEnd(name)));
    const lacking = [...this.#failed, ...this.#waiting];
    // A query that lacks the end cannot pass any more, so nobody need wait for its other readings.
    for (const reading of lacking.filter(({ names }) => judged.some((name, i) => hasEnd[i] && names.includes(name))))
      if (isObserver() && nowMs() < endAtMs() + MAX_REPEATING_MS) await this.#read(reading);
    if (isObserver()) observed({ atMs: nowMs(), isQueried: true, role: "last", values: {}, error: null });
  }

  /** Waits until the store has the end of the load, and takes one reading then. Returns false if there is none. */
  async #readEnd(name: string): Promise<boolean> {
    const { intervalMs, endAtMs, nowMs, isObserver, sleep, observed } = this.#options;
    for (let readAtMs = endAtMs() - intervalMs; isObserver(); await sleep(END_POLL_MS)) {
      const atMs = nowMs() - QUERY_DELAY_MS;
      const isOverdue = atMs >= endAtMs() + MAX_STORE_WAIT_MS;
      const isUsuallyStored = atMs >= endAtMs() + USUAL_SCRAPE_MS;
      const stored = await this.#whoHasEnd(name, atMs);
      if (stored === "none" && isOverdue) {
        const error = `the query ${name} has no sample from after the load, ${MAX_STORE_WAIT_MS / 1000} s after its end`;
        observed({ atMs, isQueried: true, values: {}, error });
        return false;
      }
      // A series that has ended without a stale marker never gets another sample.
      const hasEnd = stored === "all" || (stored === "some" && isOverdue) || (stored === "unknown" && isUsuallyStored);
      // A store that lags is still showing the load, which no step has seen. Later values would be those of an idle target.
      const isStep = stored === "none" && atMs >= readAtMs + intervalMs;
      if (!hasEnd && !isStep) continue;
      readAtMs = atMs;
      const observation = observationOf(await this.#ask([name], atMs));
      const isFinal = hasEnd && (observation.error === null || isUsuallyStored);
      if (isFinal || observation.error === null) observed({ atMs, ...observation, ...(hasEnd && { role: "end" }) });
      if (isFinal) return observation.error === null;
    }
    return false;
  }

  /** Says which of the series that a query reads have a sample from after the load. */
  async #whoHasEnd(name: string, atMs: number): Promise<"all" | "some" | "none" | "unknown"> {
    const { queries, endAtMs, ask } = this.#options;
    const times = selectorsOf(queries[name]!).map((selector) => `timestamp(${selector})`);
    if (times.length === 0) return "all";
    const answers = await ask({ oldest: `min(${times.join(" or ")})`, newest: `max(${times.join(" or ")})` }, atMs);
    const [oldestMs = NaN, newestMs = NaN] = answers.map(([, value]) =>
      typeof value === "number" ? 1000 * value - endAtMs() : NaN,
    );
    if (!(Math.abs(oldestMs) < MAX_SAMPLE_AGE_MS && Math.abs(newestMs) < MAX_SAMPLE_AGE_MS)) return "unknown";
    return oldestMs >= 0 ? "all" : newestMs >= 0 ? "some" : "none";
  }

  #ask(names: readonly string[], atMs: number): Promise<Answer[]> {
    const { queries, ask } = this.#options;
    return ask(Object.fromEntries(names.map((name) => [name, queries[name]!])), atMs);
  }
}

function observationOf(answers: readonly Answer[]): Omit<Observation, "atMs"> {
  const values: Record<string, number> = {};
  const notANumber: string[] = [];
  let error: string | null = null;
  for (const [name, value] of answers) {
    if (typeof value === "string") error ??= `the query ${name} ${value}`;
    else if (Number.isNaN(value)) notANumber.push(name);
    else values[name] = Math.max(-INFINITE_VALUE, Math.min(INFINITE_VALUE, value));
  }
  return { isQueried: true, values, error, ...(notANumber.length > 0 && { notANumber }) };
}
