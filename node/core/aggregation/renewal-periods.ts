// Finds the periods in which the renewal of the setup's result had failed or was overdue. The requests that were refused for
// their credentials in such a time belong to it, and not to the target.

import { PER_SECOND } from "../../metrics/series/per-second.ts";
import { MAX_RENEWAL_WAIT_MS } from "../../plan/phase-limits.ts";
import { chainsOf, timesOf } from "./chains.ts";
import type { Found, Span, TimelineInput, Wait } from "./found-period.ts";
import { allCounts, countIn, countsByKey, lengthOf, SLACK_MS } from "./found-period.ts";
import { sum } from "./sums.ts";

/** gRPC's UNAUTHENTICATED and PERMISSION_DENIED have these statuses too. */
const OF_CREDENTIALS = ["status 401", "status 403"];
/** Short iterations in flight keep an overdue value for about this long after it has been replaced. */
const LINGERS_MS = 2000;

/** Returns the periods of renewal, and those of the target that they explain. */
export function renewalPeriodsOf(
  input: TimelineInput,
  ofTarget: readonly Found[],
  absent: readonly Found[],
): { renewals: Found<"renewal">[]; explained: Found[] } {
  const overdue = allCounts(input, PER_SECOND.overdue);
  const failed = countsByKey(input, PER_SECOND.failed);
  const errors = ofTarget.filter((one) => one.kind === "errors");
  const effectsOf = (chain: Span): typeof errors => errors.filter((one) => isEffect(one, chain, input));
  const periodOf = (span: Span, share: number): Found<"renewal"> => {
    const times = timesOf(span, input);
    return { kind: "renewal", ...times, share, ...waitIn(times, absent) };
  };
  const chains = chainsOf(overdue);
  const renewals = chains.flatMap((chain) => {
    const effects = effectsOf(chain);
    const whole = { ...chain, untilMs: Math.max(chain.untilMs + LINGERS_MS, ...effects.map((one) => one.untilMs)) };
    const counts = OF_CREDENTIALS.map((detail) => ({ detail, count: countIn(failed.get(detail), whole) }));
    const [refused] = counts.filter(({ count }) => count > 0).sort((a, b) => b.count - a.count);
    const share = Math.min(1, sum(effects.map((one) => one.share * lengthOf(one))) / lengthOf(whole));
    if (refused !== undefined) return [{ ...periodOf(whole, share), ...refused }];
    // Renewals that were each a little late have done no harm, and must not seem one long failure. So they
    // linger only for the second that at least lies between them.
    const own = new Map([...overdue].filter(([slot]) => chain.first <= slot && slot <= chain.last));
    return chainsOf(own, 0).map((part) => periodOf({ ...part, untilMs: part.untilMs + 1000 }, 0));
  });
  return { renewals, explained: chains.flatMap(effectsOf) };
}

/** Returns the time for which load that resumed after a missing quorum has waited for a renewal, if any has. */
function waitIn({ fromMs, untilMs }: Span, absent: readonly Found[]): { wait?: Wait } {
  const after = absent
    .filter((one) => one.kind === "no_quorum")
    .find((one) => fromMs - SLACK_MS <= one.untilMs && one.untilMs < untilMs);
  if (after === undefined) return {};
  return { wait: { after, fromMs: after.untilMs, untilMs: Math.min(untilMs, after.untilMs + MAX_RENEWAL_WAIT_MS) } };
}

/** An iteration that has begun keeps the old value, so the errors may outlast their cause. */
function isEffect({ detail, fromMs, untilMs }: Found<"errors">, overdue: Span, { plan }: TimelineInput): boolean {
  const beginsInIt = overdue.fromMs - SLACK_MS <= fromMs && fromMs < overdue.untilMs + LINGERS_MS;
  const endsSoon = untilMs < overdue.untilMs + LINGERS_MS + (plan.renewEveryMs ?? 0);
  return OF_CREDENTIALS.includes(detail) && beginsInIt && endsSoon;
}
