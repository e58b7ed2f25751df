// Computes the load that members may send because they missed a change to a run (a "decision"), and removes that load
// from this agent's share.
//
// A member that missed a change in who takes part sends a different part of the load than the others expect. A member
// that missed a rate change is ahead or behind in the iteration numbers, which matters once another member takes over.
// A member that missed the spreading of a run still sends the arrivals of whole groups of VUs, which lie all over the circle.

import { curveOf } from "../../plan/schedule/curve.ts";
import { factorAt, factorsOf, scaled } from "../../plan/schedule/scaling.ts";
import { type Segment, stripeAt } from "../../plan/schedule/schedule.ts";
import { type Stripe, WHOLE_CIRCLE, widestGap } from "../../plan/schedule/stripe.ts";
import { turnsOf, vusIn } from "../../plan/schedule/vu-turns.ts";
import type { Step } from "../agreement/lease/timeline.ts";
import { ABSENCE_LEAD_MS, NEVER, RETURN_LEAD_MS } from "../limits.ts";
import type { Zoning } from "../membership/run-stripes.ts";
import { instantsFrom, isComputable, stripesWithout } from "../phases/shares.ts";
import type { Absence, Decision, MemberId, Miss, RunRecord } from "../records.ts";
import { MAX_MISSES, spreadOf } from "../runs/decision-record.ts";
import { absentAt } from "../runs/phase-record.ts";
import { startMsOf } from "../runs/run-record.ts";
import { timedPlanOf } from "../runs/sequence-record.ts";
import { hash32 } from "../view/rings.ts";

/** A member that missed a change to the run may deviate from `fromMs` on, at up to `maxFactor` times the planned rate. */
interface Divergence {
  readonly fromMs: number;
  readonly maxFactor: number;
  /** True if a member that has the decision may get ahead of one that lacks it. */
  readonly mayRaise: boolean;
}

export function divergenceOf(run: RunRecord, decision: Decision): Divergence {
  const { decisions = [], scaling } = run.control;
  const [{ rate }, startAtMs] = [decision, startMsOf(run)];
  if (rate === undefined) return { fromMs: decision.fromMs, maxFactor: 0, mayRaise: decision.spreads === true };
  const factors = scaling?.factors ?? [];
  const sinceMs = (atMs: number): number => Math.max(0, Math.ceil(atMs - startAtMs));
  // Find the rate changes that this one replaces: those that its author had not seen, and the previous one if it had
  // not begun.
  const replaced = decisions.filter((one) => {
    if (one === decision || one.rate === undefined) return false;
    if (one.decidedAtMs === rate.previousMs) return factorAt(factors, sinceMs(one.fromMs)) !== one.rate.factor;
    return one.decidedAtMs > rate.previousMs && one.decidedAtMs <= decision.decidedAtMs;
  });
  const fromMs = Math.max(startAtMs, Math.min(decision.fromMs, ...replaced.map((one) => one.fromMs)));
  const others = [factorAt(factors, sinceMs(fromMs) - 1), ...replaced.map((one) => one.rate!.factor)];
  return { fromMs, maxFactor: Math.max(...others), mayRaise: rate.factor > Math.min(...others) };
}

/** Returns true if a concurrent change has replaced `decision`, so that it is harmless to miss `decision`. */
export function isOverruled({ control: { decisions = [] } }: RunRecord, decision: Decision): boolean {
  if (decision.spreads) return decision.fromMs > spreadOf(decisions)!.fromMs;
  if (decision.rate === undefined) return false;
  const changes = decisions.filter(({ rate }) => rate !== undefined).reverse();
  let atMs = changes[0]!.decidedAtMs;
  for (const { decidedAtMs, rate } of changes)
    if (decidedAtMs === atMs && atMs > decision.decidedAtMs) atMs = rate!.previousMs;
  return atMs !== decision.decidedAtMs;
}

/** Returns the parts of the load that members may send until they learn of `decision`, at the times in `knownByMs`. */
export function missesOf(
  run: RunRecord,
  decision: Decision,
  steps: readonly Step[],
  knownByMs: ReadonlyMap<MemberId, number>,
  zoning: Zoning,
): Miss[] {
  const firstMs = Math.floor(divergenceOf(run, decision).fromMs);
  const { absences = [] } = run.control;
  const versions = absences.length === 0 ? [absences] : [absences, absencesBefore(absences, decision.decidedAtMs)];
  const instants = instantsFrom(firstMs, [...steps, ...absences]);
  const misses = new Map<string, Miss>();
  for (const [i, atMs] of instants.entries()) {
    const step = steps.findLast((one) => one.fromMs <= atMs) ?? steps[0]!;
    const [{ view, holders }, isKnown] = [step, isComputable(step, zoning)];
    const owners = [...(view?.ids.map((id) => ({ id, view })) ?? []), ...holders];
    const unaware = owners.filter(({ id }) => (knownByMs.get(id) ?? NEVER) > atMs);
    for (const version of versions) {
      const stripeIn = stripesWithout(absentAt(version, atMs), zoning);
      for (const owner of unaware) {
        const stripe = isKnown ? stripeIn(owner.view, owner.id) : WHOLE_CIRCLE;
        const key = `${owner.id} ${stripe.low} ${stripe.width}`;
        // A member still at the old, lower rate lags, so it may repeat any arrival that others sent since the rate
        // change.
        const fromMs = misses.get(key)?.fromMs ?? (decision.rate === undefined ? Math.floor(atMs) : firstMs);
        const untilMs = Math.ceil(Math.min(instants[i + 1] ?? NEVER, knownByMs.get(owner.id) ?? NEVER));
        if (stripe.width > 0) misses.set(key, { memberHash: hashOf(owner.id), stripe, fromMs, untilMs });
      }
    }
  }
  if (!decision.spreads) return [...misses.values()];
  const ofGroups = [...misses.values()].filter(({ stripe }) => hasGroups(run, stripe));
  return ofGroups.map(({ fromMs, untilMs }) => wholeCircle(fromMs, untilMs));
}

/** Returns true if a stripe has VUs that spreading may move. */
function hasGroups({ spec: { plan } }: RunRecord, stripe: Stripe): boolean {
  return plan.scenarios.some((_, scenario) => {
    const turns = turnsOf(plan, scenario);
    return turns?.spread !== undefined && vusIn(stripe, turns).length > 0;
  });
}

function absencesBefore(absences: readonly Absence[], decidedAtMs: number): Absence[] {
  return absences
    .filter(({ fromMs }) => fromMs - ABSENCE_LEAD_MS < decidedAtMs)
    .map((one) => (one.untilMs - RETURN_LEAD_MS < decidedAtMs ? one : { ...one, untilMs: NEVER }));
}

/** Returns a `Miss` that covers the whole load, so that no member sends anything from `fromMs` to `untilMs`. */
export function wholeCircle(fromMs: number, untilMs: number): Miss {
  return { memberHash: 0, stripe: WHOLE_CIRCLE, fromMs, untilMs };
}

export function bounded(misses: readonly Miss[]): readonly Miss[] {
  if (misses.length <= MAX_MISSES) return misses;
  return [misses.reduce((a, b) => wholeCircle(Math.min(a.fromMs, b.fromMs), Math.max(a.untilMs, b.untilMs)))];
}

/** Extends each `Miss` until the run has passed the iteration that a member still at the old rate may have reached. */
export function untilCaughtUp(run: RunRecord, decision: Decision, misses: readonly Miss[]): readonly Miss[] {
  if (decision.rate === undefined || misses.length === 0) return misses;
  const [startAtMs, factors] = [startMsOf(run), run.control.scaling?.factors ?? []];
  const { fromMs, maxFactor } = divergenceOf(run, decision);
  const sinceMs = Math.ceil(fromMs - startAtMs);
  const former = [...factors.filter((one) => one.fromMs < sinceMs), { fromMs: sinceMs, factor: maxFactor }];
  const endsMs = new Map(misses.map(({ untilMs }) => [untilMs, untilMs]));
  for (const scenario of timedPlanOf(run).scenarios) {
    const { executor, startTimeMs } = scenario;
    if (!("curve" in executor)) continue;
    const [actual, ahead] = [factors, former].map((list) => curveOf(scaled(executor, factorsOf(scenario, list))));
    const startMs = startAtMs + startTimeMs;
    for (const [untilMs, endMs] of endsMs) {
      const k = ahead!.firstAtOrAfter(untilMs - startMs);
      if (k <= actual!.firstAtOrAfter(untilMs - startMs)) continue;
      endsMs.set(untilMs, Math.max(endMs, startMs + Math.min(actual!.timeOfMs(k), actual!.durationMs)));
    }
  }
  return misses.map((miss) => ({ ...miss, untilMs: endsMs.get(miss.untilMs)! }));
}

/** Removes from `segments` the load that `misses` cover. The member `self` keeps load that no other member may have sent. */
export function withoutMisses(segments: Segment[], misses: readonly Miss[], self: MemberId | null): Segment[] {
  if (misses.length === 0) return segments;
  const ownHash = self === null ? null : hashOf(self);
  const narrowed: Segment[] = [];
  for (const atMs of instantsFrom(segments[0]!.fromMs, [...segments, ...misses])) {
    const current = misses.filter(({ fromMs, untilMs }) => fromMs <= atMs && atMs < untilMs);
    const whole = stripeAt(segments, atMs);
    // Ignore misses that name this agent only while its stripe is unchanged, because only then do its threads know what
    // they sent.
    const foreign = current.filter(({ memberHash, stripe }) => memberHash !== ownHash || !isSame(stripe, whole));
    const stripe = isSame(gapIn(whole, foreign), whole) ? whole : gapIn(whole, current);
    if (narrowed.length === 0 || !isSame(stripe, narrowed.at(-1)!.stripe)) narrowed.push({ fromMs: atMs, stripe });
  }
  return narrowed;
}

function gapIn(within: Stripe, misses: readonly Miss[]): Stripe {
  const taken = misses.map(({ stripe }) => stripe);
  return widestGap(within, taken);
}

function isSame(a: Stripe, b: Stripe): boolean {
  return a.low === b.low && a.width === b.width;
}

function hashOf(member: MemberId): number {
  return hash32(member, 0);
}
