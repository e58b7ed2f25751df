// Names the series in which each load thread says when the target left it without answers. engine/recording/silences.ts
// writes them, and core/aggregation/silences.ts finds the periods on which all threads agree.
//
// Every series has the tag `endpoint`, which the series of the whole target lack. Times are milliseconds of the run.

import { INTERNAL_PREFIX } from "./series.ts";

const named = (name: string): string => `${INTERNAL_PREFIX}silence.${name}`;

/** These describe the silences that began in the second of the tag `second`. */
export const SILENCE = silenceSeries("");
/** The same for the times in which every request of a thread failed, with or without an answer. */
export const FAILING = silenceSeries("failing.");
/** These count all requests of an endpoint, in the threads that have had such a time. */
export const OUTCOMES = { succeeded: named("failing.succeeded"), failed: named("failing.failed") } as const;

export interface SilenceSeries {
  /** This gauge spans the time in which requests waited or failed. */
  readonly span: string;
  /** These gauges have the last answers before the silences, and the first ones after them. */
  readonly before: string;
  readonly after: string;
  /** This counts the threads that saw such a silence after they had had an answer. */
  readonly threads: string;
  /** This counts the requests that waited or failed in them. */
  readonly requests: string;
}

function silenceSeries(prefix: string): SilenceSeries {
  return {
    span: named(`${prefix}span`),
    before: named(`${prefix}before`),
    after: named(`${prefix}after`),
    threads: named(`${prefix}threads`),
    requests: named(`${prefix}requests`),
  };
}

/** These say which threads would have noticed a silence, and how the endpoint usually answers. */
export const ANSWERS = {
  /** These trends have the time of each thread's first answer, and of its last one once it has finished. */
  first: named("first"),
  last: named("last"),
  /** This trend has the long times between two answers in which a thread saw no silence, as during a think time. */
  gaps: named("gaps"),
  /** This counts the threads that are in such a gap now. */
  idle: named("idle"),
  /** This gauge has the shortest wait for an answer. It exists only for an endpoint that has had a silence. */
  fastest: named("fastest"),
  /** For each silence that a late answer ended, this trend has the number of answers since the previous one. */
  between: named("between"),
  /** This trend has the long waits for an answer. The next has those of them during which later requests were answered. */
  long: named("long"),
  overtaken: named("overtaken"),
  /** This counts the answers of the threads that have had a long wait. */
  count: named("count"),
} as const;

/**
 * This counts the requests that are overdue now at an endpoint that has answered none since. They have waited for at least
 * the time in the tag `seconds`.
 */
export const HANGING = named("hanging");

/** A thread records no shorter silence. A lower value would record the ordinary waits of many slow endpoints. */
export const MIN_SILENCE_MS = 2000;
