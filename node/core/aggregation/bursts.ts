// Finds the times in which some kind of event is far more frequent than in the rest of a run.
//
// A fixed limit cannot do that: 5 % of errors are a burst in one test and the usual state of another, and two errors
// among twenty requests are chance. So the run is cut where the share of events changes by more than chance explains
// (circular binary segmentation, Olshen et al. 2004), and the parts are compared with the quietest one.

import { startMsOf } from "../../metrics/series/per-second.ts";
import { sum } from "./sums.ts";

/** Bursts with less time between them are one. */
const MAX_GAP_MS = 2000;

/** A burst has at least this many events, and this share of the requests. Less shows only in the list of failures. */
const MIN_EVENTS = 5;
const MIN_SHARE = 0.02;
const MIN_EVENTS_OF_PEAK = 3;
/** Its odds of an event are this many times those of the quietest part. */
const TIMES_THE_QUIETEST = 3;
/** A cut needs this G-statistic, and more in a long run, which has more places to try. Chance reaches it in under 1 of 1,000 runs. */
const MIN_EVIDENCE = 16;

export interface Tally {
  readonly events: number;
  readonly requests: number;
}

export const without = (all: Tally, own: Tally): Tally => ({
  events: all.events - own.events,
  requests: all.requests - own.requests,
});

export interface Burst extends Tally {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The slots from `from` up to, but not including, `until`. */
interface Part {
  readonly from: number;
  readonly until: number;
}

/** The arrays count by slot, and `requests` includes the events. With `isNeverUsual`, the quietest part can be a burst too. */
export function burstsOf(
  events: readonly number[],
  requests: readonly number[],
  { minShare = MIN_SHARE, isNeverUsual = false } = {},
): Burst[] {
  if (sum(events) < MIN_EVENTS) return [];
  const totals = new Totals(events, requests);
  const parts = segmented(totals, requests.length);
  const quietest = parts.reduce((least, part) => (totals.oddsIn(part) < totals.oddsIn(least) ? part : least));
  const standsOut = (part: Part): boolean =>
    totals.oddsIn(part) > TIMES_THE_QUIETEST * totals.oddsIn(quietest) &&
    evidenceOf(totals.in(part), totals.in(quietest)) >= MIN_EVIDENCE;
  const isBurst = (part: Part): boolean =>
    totals.eventsIn(part) >= minShare * totals.requestsIn(part) && (isNeverUsual || standsOut(part));
  return joined(parts.filter(isBurst), events, totals).filter((one) => one.events >= MIN_EVENTS);
}

/** Returns all times in which the share of events is high, also those that chance can explain if each is taken alone. */
export function peaksOf(events: readonly number[], requests: readonly number[], minShare: number): Burst[] {
  const share = Math.max(minShare, sum(events) / sum(requests));
  const parts: Part[] = [];
  for (let from = 0; from < events.length; from++)
    if (events[from]! > 0 && events[from]! >= share * requests[from]!) parts.push({ from, until: from + 1 });
  return joined(parts, events, new Totals(events, requests)).filter((one) => one.events >= MIN_EVENTS_OF_PEAK);
}

/** Joins the parts that lie close together, without their outer slots that have no events. */
function joined(parts: readonly Part[], events: readonly number[], totals: Totals): Burst[] {
  const all: { first: number; last: number }[] = [];
  for (const { from, until } of parts) {
    const own = events.slice(from, until);
    const [first, last] = [from + own.findIndex(Boolean), from + own.findLastIndex(Boolean)];
    const before = all.at(-1);
    if (before !== undefined && startMsOf(first) - startMsOf(before.last + 1) < MAX_GAP_MS) before.last = last;
    else all.push({ first, last });
  }
  return all.map(({ first, last }) => burstOf(first, last, totals));
}

/**
 * Returns true if chance cannot explain the events of `own`, which may lie anywhere among the requests of `others`.
 * `logChoices` is the logarithm of the number of further ways in which `own` could have been picked.
 */
export function isUnusual(own: Tally, others: Tally, logChoices = 0): boolean {
  const needed = MIN_EVIDENCE + 2 * (Math.log(own.requests + others.requests) + logChoices);
  const isMore = own.events * others.requests > others.events * own.requests;
  return own.events >= MIN_EVENTS && isMore && evidenceOf(own, others) >= needed;
}

/** Sums the events and the requests of any part in constant time. */
class Totals {
  readonly #events = [0];
  readonly #requests = [0];

  constructor(events: readonly number[], requests: readonly number[]) {
    for (const [slot, count] of events.entries()) {
      this.#events.push(this.#events[slot]! + count);
      this.#requests.push(this.#requests[slot]! + Math.max(count, requests[slot]!));
    }
  }

  eventsIn({ from, until }: Part): number {
    return this.#events[until]! - this.#events[from]!;
  }

  requestsIn({ from, until }: Part): number {
    return this.#requests[until]! - this.#requests[from]!;
  }

  in(part: Part): Tally {
    return { events: this.eventsIn(part), requests: this.requestsIn(part) };
  }

  oddsIn(part: Part): number {
    return this.eventsIn(part) / (this.requestsIn(part) - this.eventsIn(part));
  }

  /**
   * Returns the run of slots that differs most from the rest of `part`. Measured against the part's own share, many
   * bursts with short pauses would seem one long and weak burst, so higher shares are tried too.
   */
  densestIn(part: Part): Part {
    const share = this.eventsIn(part) / this.requestsIn(part);
    const found = [share, Math.sqrt(share), (1 + share) / 2].map((limit) => this.#mostAbove(limit, part));
    return found.reduce((best, one) => (this.evidenceFor(one, part) > this.evidenceFor(best, part) ? one : best));
  }

  /** Returns the run of slots whose events most exceed `share`, by Kadane's algorithm. */
  #mostAbove(share: number, part: Part): Part {
    const excessBefore = (slot: number): number => this.#events[slot]! - share * this.#requests[slot]!;
    let best = { from: part.from, until: part.from };
    let [bestExcess, from] = [0, part.from];
    for (let until = part.from + 1; until <= part.until; until++) {
      const excess = excessBefore(until) - excessBefore(from);
      if (excess <= 0) from = until;
      if (excess <= bestExcess) continue;
      bestExcess = excess;
      best = { from, until };
    }
    return best;
  }

  /** Compares `inner` with the rest of `outer`. */
  evidenceFor(inner: Part, outer: Part): number {
    return evidenceOf(this.in(inner), without(this.in(outer), this.in(inner)));
  }
}

/** Returns the G-statistic for two shares that differ. */
function evidenceOf(a: Tally, b: Tally): number {
  const both = { events: a.events + b.events, requests: a.requests + b.requests };
  return 2 * (likelihood(a) + likelihood(b) - likelihood(both));
}

export function likelihood({ events, requests }: Tally): number {
  const term = (count: number): number => (count > 0 ? count * Math.log(count / requests) : 0);
  return term(events) + term(requests - events);
}

function segmented(totals: Totals, slots: number): Part[] {
  const needed = MIN_EVIDENCE + 2 * Math.log(slots);
  const parts: Part[] = [];
  for (const open: Part[] = [{ from: 0, until: slots }]; open.length > 0;) {
    const part = open.pop()!;
    if (totals.requestsIn(part) === 0) continue;
    const inner = totals.eventsIn(part) === 0 ? part : totals.densestIn(part);
    if (totals.evidenceFor(inner, part) < needed) parts.push(part);
    else open.push({ from: inner.until, until: part.until }, inner, { from: part.from, until: inner.from });
  }
  return parts;
}

/** A burst begins and ends within a slot. The events there, compared with those of the next slot inside, say where. */
function burstOf(first: number, last: number, totals: Totals): Burst {
  const eventsAt = (slot: number): number => totals.eventsIn({ from: slot, until: slot + 1 });
  const coveredMs = (slot: number, inside: number): number => {
    const fraction = last - first < 2 ? 1 : Math.min(1, eventsAt(slot) / Math.max(1, eventsAt(inside)));
    return fraction * (startMsOf(slot + 1) - startMsOf(slot));
  };
  const fromMs = startMsOf(first + 1) - coveredMs(first, first + 1);
  const untilMs = startMsOf(last) + coveredMs(last, last - 1);
  const { events, requests } = totals.in({ from: first, until: last + 1 });
  const covered = (untilMs - fromMs) / (startMsOf(last + 1) - startMsOf(first));
  return { fromMs, untilMs, events, requests: Math.max(events, covered * requests) };
}
