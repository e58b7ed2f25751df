// Finds the periods in which the target failed, was slow or did not answer. One cause can show in several of these ways,
// and is then named once, by what tells the most.

import { NO_RESPONSE } from "../../metrics/results.ts";
import { errorPeriodsOf } from "./error-periods.ts";
import type { Found, Span, TimelineInput } from "./found-period.ts";
import { isMostlyIn, lengthOf, overlap, overlapMs, partsAround, SLACK_MS } from "./found-period.ts";
import { MIN_OUTAGE_MS, silencesOf } from "./silences.ts";
import { slowPeriodsOf } from "./slow-periods.ts";
import { MIN_SLOW_MS } from "./slowness.ts";

/** Refusals make an ordinary long wait of one endpoint, just before or after them, a part of their silence. */
const MIN_REST_MS = 10_000;

type Silence = Found<"no_answer">;
type Errors = Found<"errors">;
type Slow = Found<"slow" | "slowing">;

export function targetPeriodsOf(input: TimelineInput): Found[] {
  const silences = silencesOf(input);
  const errors = errorPeriodsOf(input);
  const slow = slowPeriodsOf(input).filter((one) => !isBacklog(one, silences));
  const unexplained = silences
    .filter((one) => !slow.some((its) => isWaitForSlow(one, its)))
    .flatMap((one) => withoutExplained(one, errors));
  const withSilence = (one: Errors): Errors => {
    const explained = silences.filter((other) => explains(one, other) && overlap(one, other));
    const outage = one.outage === true || explained.some((other) => isMostlyIn(one, other));
    return { ...one, outage, hasWaited: explained.length > 0 && !NO_RESPONSE.has(one.detail) };
  };
  // A request that has timed out has waited in vain, so the silence is the earlier and better sign.
  const isSilence = (one: Errors): boolean => one.detail === "timeout" && silences.some((other) => overlap(one, other));
  return [...unexplained, ...errors.filter((one) => !isSilence(one)).map(withSilence), ...slow];
}

/** Returns true if failures say why the target gave no answer. A status can do so only if the requests waited for it. */
function explains(errors: Errors, silence: Silence): boolean {
  if (NO_RESPONSE.has(errors.detail) || errors.detail === "status 504") return errors.detail !== "timeout";
  const isSame = silence.total ?? errors.names.some((name) => silence.names.includes(name));
  return isSame && (isMostlyIn(errors, silence) || isMostlyIn(silence, errors));
}

/** The requests that were sent during a silence are slow too. Only later ones show an endpoint that is slow. */
function isBacklog(slow: Slow, silences: readonly Span[]): boolean {
  const own = silences.filter((one) => overlap(one, slow));
  if (slow.spells !== undefined) return 2 * own.length > slow.spells;
  return own[0] !== undefined && lengthOf(slow) - overlapMs(own[0], slow) < MIN_SLOW_MS;
}

/** When an endpoint becomes very slow, nothing comes back until its first slow answer. */
function isWaitForSlow(silence: Span, slow: Slow): boolean {
  return overlap(silence, slow) && lengthOf(silence) < slow.slowMs + SLACK_MS;
}

function withoutExplained(silence: Silence, errors: readonly Errors[]): Silence[] {
  const gaps = errors.filter((one) => explains(one, silence) && overlap(one, silence));
  const minMs = silence.total || gaps.length === 0 ? MIN_OUTAGE_MS : MIN_REST_MS;
  return partsAround(silence, gaps).filter((part) => lengthOf(part) >= minMs);
}
