// Finds the periods in which the renewal of the setup's result had failed or was overdue. The requests that were refused for
// their credentials in such a time belong to it, and not to the target.

import { PER_SECOND, slotAt } from "../../metrics/series/per-second.ts";
import { MAX_RENEWAL_WAIT_MS } from "../../plan/phase-limits.ts";
import { type Chain, chainsOf, countIn, foundOf } from "./chains.ts";
import {
  allCounts,
  countsByKey,
  type Found,
  lengthOf,
  SLACK_MS,
  type Span,
  type TimelineInput,
} from "./found-period.ts";
import { sum } from "./sums.ts";

/** gRPC's UNAUTHENTICATED and PERMISSION_DENIED have these statuses too. */
const OF_CREDENTIALS = ["status 401", "status 403"];
/** Short iterations in flight keep an overdue value for about this long after it has been replaced. */
const LINGERS_MS = 2000;

/** Returns the periods of renewal, and those of the target that they do not explain. */
export function renewalPeriodsOf(
  input: TimelineInput,
  ofTarget: readonly Found[],
): { renewals: Found[]; ofTarget: readonly Found[] } {
  const overdue = allCounts(input, PER_SECOND.overdue);
  const failed = countsByKey(input, PER_SECOND.failed);
  const effectsOf = (chain: Chain): Found[] => ofTarget.filter((one) => isEffect(one, chain, input));
  const chains = chainsOf(overdue);
  const renewals = chains.flatMap((chain): Found[] => {
    const effects = effectsOf(chain);
    const whole = until(chain, Math.max(chain.untilMs + LINGERS_MS, ...effects.map((one) => one.untilMs)));
    const counts = OF_CREDENTIALS.map((detail) => ({ detail, count: countIn(failed.get(detail), whole) }));
    const [refused] = counts.filter(({ count }) => count > 0).sort((a, b) => b.count - a.count);
    const share = Math.min(1, sum(effects.map((one) => (one.share ?? 1) * lengthOf(one))) / lengthOf(whole));
    if (refused !== undefined) return [{ ...foundOf("renewal", whole, input), ...refused, share }];
    // Renewals that were each a little late have done no harm, and must not seem one long failure. So they
    // linger only for the second that at least lies between them.
    const own = new Map([...overdue].filter(([slot]) => chain.first <= slot && slot <= chain.last));
    return chainsOf(own, 0).map((part) => ({
      ...foundOf("renewal", until(part, part.untilMs + 1000), input),
      share: 0,
    }));
  });
  const explained = new Set(chains.flatMap(effectsOf));
  return { renewals, ofTarget: ofTarget.filter((one) => !explained.has(one)) };
}

/** Returns the time for which load that resumed after one of `absences` has waited for a renewal, or null if none has. */
export function waitIn({ fromMs, untilMs }: Found, absences: readonly Found[]): NonNullable<Found["wait"]> | null {
  const after = absences.find((one) => fromMs - SLACK_MS <= one.untilMs && one.untilMs < untilMs);
  if (after === undefined) return null;
  return { after, fromMs: after.untilMs, untilMs: Math.min(untilMs, after.untilMs + MAX_RENEWAL_WAIT_MS) };
}

/** An iteration that has begun keeps the old value, so the errors may outlast their cause. */
function isEffect({ kind, detail = "", fromMs, untilMs }: Found, overdue: Span, { plan }: TimelineInput): boolean {
  const beginsInIt = overdue.fromMs - SLACK_MS <= fromMs && fromMs < overdue.untilMs + LINGERS_MS;
  const endsSoon = untilMs < overdue.untilMs + LINGERS_MS + plan.renewEveryMs!;
  return kind === "errors" && OF_CREDENTIALS.includes(detail) && beginsInIt && endsSoon;
}

const until = (chain: Chain, untilMs: number): Chain => ({ ...chain, untilMs, last: slotAt(untilMs - 1) });
