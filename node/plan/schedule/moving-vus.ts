// Keeps a VU that moves to another thread or agent from starting there before its old iteration has ended. This is step 5
// of vu-ownership.ts.
//
// A load thread *holds* the VUs that it still runs although they have left its stripe, and reports them after each change
// of that stripe. The VU's new owner *waits* for those reports, first from the threads of its own agent, and through
// core/handover/vu-claims.ts from other agents.

import type { Scenario } from "../types.ts";
import { mergeSegments, type Segment, stripeAt, type Waits } from "./schedule.ts";
import { EMPTY_STRIPE, isSpread, type Stripe } from "./stripe.ts";

/** The numbers of some VUs, for each scenario. */
export type VuLists = readonly (readonly number[])[];

/** Since its stripe changed at `sinceMs`, a thread or agent runs no VU outside of that stripe, except `vus`. */
export interface Holds {
  readonly sinceMs: number;
  readonly vus: VuLists;
}

/** The report of a thread or agent that will start no more VUs. */
export const NOTHING_HELD: Holds = { sinceMs: Number.POSITIVE_INFINITY, vus: [] };
export const NO_WAITS: Waits = { fromMs: Number.POSITIVE_INFINITY, vus: [] };

/**
 * A thread looks for held VUs that have ended after this fraction of the time since its stripe changed, within these
 * bounds. Higher values would leave a VU idle for longer, and lower ones would send more messages.
 */
const CHECK_FRACTION = 0.1;
const MIN_CHECK_MS = 2;
export const MAX_CHECK_MS = 250;

/** Returns false for an arrival rate without a limit whose VUs have no rows or setup. Their numbers mean nothing. */
export function hasLastingVus({ executor, vuTables = [], vuSetup }: Scenario): boolean {
  const isLimited = !("curve" in executor) || executor.maxVUs !== null || executor.hasStageTurns === true;
  return isLimited || vuTables.length > 0 || vuSetup !== undefined;
}

/** Remembers the instants after a run's start at which the stripe of a thread or agent has changed, or will. */
export class StripeChanges {
  readonly startAtMs: number;
  #segments: Segment[] = [];

  constructor(startAtMs: number) {
    this.startAtMs = startAtMs;
  }

  follow(update: readonly Segment[]): void {
    const merged = mergeSegments(this.#segments, update);
    const first = { fromMs: Number.NEGATIVE_INFINITY, stripe: EMPTY_STRIPE };
    this.#segments = [first];
    for (const segment of merged) {
      if (segment.fromMs <= this.startAtMs) first.stripe = segment.stripe;
      else if (!isSame(segment.stripe, this.#segments.at(-1)!.stripe)) this.#segments.push(segment);
    }
  }

  stripeAt(atMs: number): Stripe {
    return stripeAt(this.#segments, atMs);
  }

  /** Returns the latest change up to `atMs`, or -Infinity. */
  lastMs(atMs: number): number {
    return this.#segments.findLast(({ fromMs }) => fromMs <= atMs)?.fromMs ?? Number.NEGATIVE_INFINITY;
  }

  /** Returns the first change after `atMs`, or Infinity. */
  nextMs(atMs: number): number {
    return this.#segments.find(({ fromMs }) => fromMs > atMs)?.fromMs ?? Number.POSITIVE_INFINITY;
  }

  /** Returns the segment that applies just before `atMs`, and all later ones. */
  around(atMs: number): Segment[] {
    return this.#segments.slice(this.#segments.findLastIndex(({ fromMs }) => fromMs < atMs));
  }
}

function isSame(a: Stripe, b: Stripe): boolean {
  if (a.low !== b.low || a.width !== b.width || isSpread(a) !== isSpread(b)) return false;
  return a.within?.low === b.within?.low && a.within?.width === b.within?.width;
}

export function isSameLists(a: VuLists, b: VuLists): boolean {
  const isSameList = (scenario: number): boolean => {
    const [first, second] = [a[scenario] ?? [], b[scenario] ?? []];
    return first.length === second.length && first.every((vu, i) => vu === second[i]);
  };
  return (a.length > b.length ? a : b).keys().every(isSameList);
}

export function joinLists(all: readonly VuLists[]): VuLists {
  const length = all.reduce((most, lists) => Math.max(most, lists.length), 0);
  return Array.from({ length }, (_, scenario) => all.flatMap((lists) => lists[scenario] ?? []));
}

export function hasAny(lists: VuLists): boolean {
  return lists.some((vus) => vus.length > 0);
}

/**
 * The VUs that one thread or agent has reported as held.
 *
 * A VU is missing from a later report if its iteration has ended, but also if it has moved back to the thread that still
 * runs it. Say that VU 4 moves from A to B at 10 s, and back at 12 s. If B is a millisecond behind, it gets A's empty report
 * of 12 s while it still owns the VU. So a report frees no VU until its reader has followed the changes that came before it.
 */
export class HeldVus {
  #latest: VuLists = [];
  #latestAtMs = Number.NEGATIVE_INFINITY;
  #unreleased: VuLists = [];

  /** `atMs` is Infinity for a sender that will start no more VUs, which lists all that it runs. */
  take(atMs: number, vus: VuLists): void {
    const earlier = atMs === Number.POSITIVE_INFINITY ? [] : this.#unreleased;
    this.#unreleased = joinLists([earlier, vus]).map((list) => [...new Set(list)]);
    this.#latest = vus;
    this.#latestAtMs = atMs;
  }

  /** Frees the VUs that a reader may start before its next change of stripe at `changeMs`, and returns those still held. */
  releaseBefore(changeMs: number): VuLists {
    if (this.#latestAtMs < changeMs) this.#unreleased = this.#latest;
    return this.#unreleased;
  }
}

/** The side of one load thread. */
export class ThreadMoves {
  readonly #changes: StripeChanges;
  #waits = NO_WAITS;
  #held: readonly ReadonlySet<number>[] = [];
  /** The thread's stripe just before `Waits.fromMs`, and the later ones. */
  #unconfirmed: readonly Segment[] = [];
  #reported: Holds = { sinceMs: Number.NEGATIVE_INFINITY, vus: [] };
  /** The swarm time at which `report` is due. */
  nextAtMs = Number.POSITIVE_INFINITY;

  constructor(startAtMs: number) {
    this.#changes = new StripeChanges(startAtMs);
  }

  get isRemoved(): boolean {
    return this.#waits.isRemoved === true;
  }

  follow(segments: readonly Segment[], waits = this.#waits): void {
    this.#changes.follow(segments);
    this.#waits = waits;
    this.#held = waits.vus.map((vus) => new Set(vus));
    this.#unconfirmed = this.#changes.around(waits.fromMs);
    if (segments.length > 0) this.nextAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Returns true if a thread or agent has yet to say which VUs it holds since a change up to `atMs`. */
  awaitsReports(atMs: number): boolean {
    return this.#waits.fromMs <= atMs;
  }

  isHeld(scenario: number, vu: number): boolean {
    return this.#held[scenario]?.has(vu) === true;
  }

  /** Returns false if the VU may be running elsewhere at `atMs`, or ever. `owns` tells whether a stripe has the VU. */
  mayStart(scenario: number, vu: number, owns: (stripe: Stripe, vu: number) => boolean, atMs = Infinity): boolean {
    const segments = this.#unconfirmed;
    for (let i = 1; i < segments.length && segments[i]!.fromMs <= atMs; i++)
      if (owns(segments[i]!.stripe, vu) && !owns(segments[i - 1]!.stripe, vu)) return false;
    return !this.isHeld(scenario, vu);
  }

  /** Returns what the thread holds, or null if that has not changed. `heldOutside` lists its VUs outside a stripe. */
  report(nowMs: number, heldOutside: (stripe: Stripe) => VuLists): Holds | null {
    const sinceMs = this.#changes.lastMs(nowMs);
    const vus = Number.isFinite(sinceMs) ? heldOutside(this.#changes.stripeAt(nowMs)) : [];
    const checkMs = Math.min(MAX_CHECK_MS, Math.max(MIN_CHECK_MS, CHECK_FRACTION * (nowMs - sinceMs)));
    this.nextAtMs = Math.min(this.#changes.nextMs(nowMs), hasAny(vus) ? nowMs + checkMs : Number.POSITIVE_INFINITY);
    if (sinceMs === this.#reported.sinceMs && isSameLists(vus, this.#reported.vus)) return null;
    return (this.#reported = { sinceMs, vus });
  }
}

interface ThreadState {
  readonly changes: StripeChanges;
  readonly held: HeldVus;
  /** The latest change that the thread has reported on. */
  sinceMs: number;
  waits: Waits;
}

/** Returns the first change that one of the threads has not reported on, or Infinity. */
function unreportedMs(threads: readonly ThreadState[]): number {
  return Math.min(...threads.map(({ changes, sinceMs }) => changes.nextMs(sinceMs)));
}

/** The side of an agent's engine, which combines the reports of its threads or processes with those of other agents. */
export class AgentMoves {
  readonly #changes: StripeChanges;
  readonly #threads: readonly ThreadState[];
  #waits = NO_WAITS;
  #reported: Holds | null = null;

  constructor(startAtMs: number, threads: number) {
    this.#changes = new StripeChanges(startAtMs);
    this.#threads = Array.from({ length: threads }, () => ({
      changes: new StripeChanges(startAtMs),
      held: new HeldVus(),
      sinceMs: NOTHING_HELD.sinceMs,
      waits: NO_WAITS,
    }));
  }

  /** Takes the agent's segments, those of each thread, and what the core says of other agents. */
  follow(segments: readonly Segment[], shares: readonly (readonly Segment[])[], waits = NO_WAITS): void {
    this.#changes.follow(segments);
    this.#threads.forEach(({ changes }, index) => changes.follow(shares[index]!));
    this.#waits = waits;
  }

  changesOf(thread: number): StripeChanges {
    return this.#threads[thread]!.changes;
  }

  /** Notes that a thread begins the run now, without any VUs. */
  begin(thread: number, nowMs: number): void {
    this.take(thread, { sinceMs: this.changesOf(thread).lastMs(nowMs), vus: [] });
  }

  take(thread: number, { sinceMs, vus }: Holds): void {
    this.#threads[thread]!.sinceMs = sinceMs;
    this.#threads[thread]!.held.take(sinceMs, vus);
  }

  waitsOf(thread: number): Waits {
    const others = this.#threads.filter((_, index) => index !== thread);
    const fromMs = Math.min(this.#waits.fromMs, unreportedMs(others));
    const untilMs = unreportedMs(this.#threads);
    const vus = joinLists([this.#waits.vus, ...others.map(({ held }) => held.releaseBefore(untilMs))]);
    return (this.#threads[thread]!.waits = { ...this.#waits, fromMs, vus });
  }

  /** Like `waitsOf`, but returns null if the result is the same as last time. */
  newWaitsOf(thread: number): Waits | null {
    const before = this.#threads[thread]!.waits;
    const waits = this.waitsOf(thread);
    return waits.fromMs === before.fromMs && isSameLists(waits.vus, before.vus) ? null : waits;
  }

  /** Returns what the whole agent holds, or null if that has not changed. */
  report(): Holds | null {
    const untilMs = unreportedMs(this.#threads);
    const sinceMs = this.#changes.around(untilMs)[0]!.fromMs;
    const vus = joinLists(this.#threads.map(({ held }) => held.releaseBefore(untilMs)));
    if (sinceMs === this.#reported?.sinceMs && isSameLists(vus, this.#reported.vus)) return null;
    return (this.#reported = { sinceMs, vus });
  }
}
