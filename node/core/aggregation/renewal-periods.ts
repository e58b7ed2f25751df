// Finds the periods in which the renewal of the setup's result had failed or was overdue. The requests that were refused for
// their credentials in such a time belong to it, and not to the target.

import { PER_SECOND, slotAt } from "../../metrics/series/per-second.ts";
import { MAX_RENEWAL_WAIT_MS } from "../../plan/phase-limits.ts";
import { chainsOf, countIn, foundOf } from "./chains.ts";
import { allCounts, countsByKey, type Found, SLACK_MS, type Span, type TimelineInput } from "./found-period.ts";

/** gRPC's UNAUTHENTICATED and PERMISSION_DENIED have these statuses too. */
const OF_CREDENTIALS = ["status 401", "status 403"];

/** Returns the periods of renewal, and those of the target that they do not explain. */
export function renewalPeriodsOf(
  input: TimelineInput,
  ofTarget: readonly Found[],
): { renewals: Found[]; ofTarget: readonly Found[] } {
  const everyMs = input.plan.renewEveryMs ?? 0;
  const failed = countsByKey(input, PER_SECOND.failed);
  const explained = new Set<Found>();
  const renewals = chainsOf(allCounts(input, PER_SECOND.overdue)).map((chain): Found => {
    // An iteration that has begun keeps the old value, so the errors may outlast their cause.
    const effects = ofTarget.filter(
      (one) => isRefusal(one) && beginsIn(one, chain) && one.untilMs < chain.untilMs + everyMs,
    );
    for (const one of effects) explained.add(one);
    const untilMs = Math.max(chain.untilMs, ...effects.map((one) => one.untilMs));
    const whole = { ...chain, untilMs, last: slotAt(untilMs - 1) };
    const counts = OF_CREDENTIALS.map((detail) => ({ detail, count: countIn(failed.get(detail), whole) }));
    const [refused] = counts.filter(({ count }) => count > 0).sort((a, b) => b.count - a.count);
    const affectedMs = effects.reduce((all, one) => all + (one.share ?? 1) * (one.untilMs - one.fromMs), 0);
    return {
      ...foundOf("renewal", whole, input),
      ...refused,
      share: Math.min(1, affectedMs / (untilMs - chain.fromMs)),
    };
  });
  return { renewals, ofTarget: ofTarget.filter((one) => !explained.has(one)) };
}

/** Returns the time for which load that resumed after one of `absences` has waited for a renewal, or null if none has. */
export function waitIn(renewal: Found, absences: readonly Span[]): Span | null {
  const { fromMs, untilMs } = renewal;
  const resumesMs = absences.map((one) => one.untilMs).find((atMs) => fromMs - SLACK_MS <= atMs && atMs < untilMs);
  return resumesMs === undefined
    ? null
    : { fromMs: resumesMs, untilMs: Math.min(untilMs, resumesMs + MAX_RENEWAL_WAIT_MS) };
}

const isRefusal = ({ kind, detail = "" }: Found): boolean => kind === "errors" && OF_CREDENTIALS.includes(detail);
const beginsIn = ({ fromMs }: Span, other: Span): boolean =>
  other.fromMs - SLACK_MS <= fromMs && fromMs < other.untilMs;
