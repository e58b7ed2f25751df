// Gives each VU of a script a place of its own once a load thread is overloaded (plan/schedule/vu-ownership.ts).
//
// All agents must change the division at the same instant, or two would send the same arrival. So the change is a
// decision that the members acknowledge (control/decisions.ts), and it is never undone.

import { type Segment, stripeAt } from "../../plan/schedule/schedule.ts";
import { maySpread } from "../../plan/schedule/vu-turns.ts";
import { NEVER, SPREAD_LEAD_MS, startOf, windowOf } from "../limits.ts";
import type { Decision, RunRecord } from "../records.ts";
import { spreadOf } from "../runs/decision-record.ts";
import { endAtMs } from "../runs/run-record.ts";

/** Returns the decision to spread a run, or null if the run cannot spread or does so already. */
export function decisionToSpread(run: RunRecord, nowMs: number): Decision | null {
  const { plan } = run.spec;
  if (!maySpread(plan) || spreadOf(run.control.decisions) !== undefined) return null;
  // Agents that are overloaded in the same window make the same decision.
  const decidedAtMs = startOf(windowOf(nowMs));
  const fromMs = decidedAtMs + SPREAD_LEAD_MS;
  if (fromMs >= endAtMs(run)) return null;
  // With `hold`, an agent that is cut off keeps sending, so the others must not wait for its acknowledgement.
  return { decidedAtMs, fromMs, spreads: true, ...(plan.onMinority === "hold" && { misses: [] }) };
}

/** Returns `segments` with `isSpread` set in the stripes from the instant at which the run spreads. */
export function withSpreading({ control }: RunRecord, segments: Segment[]): Segment[] {
  const spreadMs = spreadOf(control.decisions)?.fromMs ?? NEVER;
  if (spreadMs === NEVER || segments.length === 0) return segments;
  const before = segments.filter(({ fromMs }) => fromMs < spreadMs);
  const first = { fromMs: spreadMs, stripe: stripeAt(segments, spreadMs) };
  const later = segments.filter(({ fromMs }) => fromMs > spreadMs);
  const after = before.length === 0 ? segments : [first, ...later];
  return [...before, ...after.map(({ fromMs, stripe }) => ({ fromMs, stripe: { ...stripe, isSpread: true } }))];
}
