// Fails a renewal in which a request or a check has failed that did not fail in the setup. A script's login seldom throws, and
// what it returns after a failure may look like a token.
//
// Refusing a good token is as bad as taking a wrong one, so two more kinds of failure are harmless. A setup that runs again
// is refused for what it has already created, such as its user. And a login may try again until it succeeds.

import { endpointOf } from "../../common/url-pattern.ts";
import type { PhaseResult } from "../../core/events.ts";
import { MAX_SETUP_HASHES, RENEWAL } from "../../core/limits.ts";
import type { RunControl } from "../../core/records.ts";
import { hash32 } from "../../core/view/rings.ts";
import { CHECKS, FAILURES, type Series } from "../../metrics/series/series.ts";

/** Servers answer with these if something exists already. A login that gets one of them returns no token, which is noticed too. */
const OF_REPETITION = ["400", "409", "422"];
const NOT_OF_REQUESTS = ["check", "missing_capture", "iteration_failed", "exception"];

interface Failure {
  /** The endpoint or the check. */
  readonly subject: string;
  readonly cause: string;
  readonly isOfRepetition: boolean;
  /** The server may well answer otherwise the next time. */
  readonly isTransient: boolean;
  readonly text: string;
}

/** Adds what has failed and succeeded in a setup, which the run's record takes to the agents that renew. */
export function withOutcomes(setup: PhaseResult): PhaseResult {
  const failures = failuresOf(setup.series);
  const succeeded = successesOf(setup.series);
  const successes = [...succeeded].map(([subject, count]) => hashOf(subject, count));
  const hashes = [...new Set([...failures.map(({ subject, cause }) => hashOf(subject, cause)), ...successes])];
  if (hashes.length > MAX_SETUP_HASHES) return setup;
  const isInDoubt = failures.some(({ subject, isTransient }) => isTransient && !succeeded.has(subject));
  return { ...setup, outcomes: { hashes, isInDoubt } };
}

/** The outcomes of the setup are unknown if it had too many. */
export function judged(renewal: PhaseResult, control: Pick<RunControl, "setup" | "renewal"> = {}): PhaseResult {
  const ofSetup = control.setup?.result?.outcomes?.hashes;
  if (ofSetup === undefined || renewal.outcome === "aborted" || renewal.outcome === "incomplete" || renewal.timedOut)
    return renewal;
  const successes = successesOf(renewal.series);
  // The setup's own login may have failed, so the first attempts must do better. After those, the failure is taken to be usual.
  const mustDoBetter =
    control.renewal?.value === undefined && (control.renewal?.latest.attempt ?? 0) <= RENEWAL.attemptsInDoubt;
  const isHarmless = ({ subject, cause, isOfRepetition, isTransient }: Failure): boolean =>
    (isOfRepetition && renewal.outcome === "passed") ||
    (successes.has(subject) && ofSetup.includes(hashOf(subject, successes.get(subject)!))) ||
    (ofSetup.includes(hashOf(subject, cause)) && !(isTransient && mustDoBetter));
  const failure = failuresOf(renewal.series).find((one) => !isHarmless(one));
  // This replaces any other error, because a missing value or an exception is usually its effect.
  return failure === undefined ? renewal : { ...renewal, outcome: "failed", data: null, error: failure.text };
}

/** Returns the failed requests, and then the failed checks. */
function failuresOf(series: readonly Series[]): Failure[] {
  const all = series.filter(({ metric }) => metric === FAILURES);
  const ofRequests = all.filter((one) => !NOT_OF_REQUESTS.includes(tagOf(one, "kind"))).map(failedRequestOf);
  // A check is listed among the failures only if its response has succeeded. Any other is taken to have judged the refusal.
  const hasRefusal = ofRequests.some((one) => one.isOfRepetition);
  const ofChecks = series
    .filter(({ metric, value }) => metric === CHECKS && value.type === "rate" && value.hits < value.total)
    .map((one): Failure => {
      const name = tagOf(one, "check");
      const isOfRepetition = hasRefusal && !all.some((other) => tagOf(other, "reason") === name);
      const text = `the check ${JSON.stringify(name)} failed`;
      return { subject: `check ${name}`, cause: "failed", isOfRepetition, isTransient: false, text };
    });
  return [...ofRequests, ...ofChecks];
}

function failedRequestOf(one: Series): Failure {
  const [kind, status, name] = [tagOf(one, "kind"), tagOf(one, "status"), tagOf(one, "name")];
  return {
    subject: endpointOf(name),
    cause: `${kind} ${status}`,
    isOfRepetition: OF_REPETITION.includes(status),
    isTransient: kind !== "status" || status === "429" || Number(status) >= 500,
    text: `${name} failed with ${kind === "status" ? `status ${status}` : tagOf(one, "reason") || kind}`,
  };
}

/** Counts the requests of each endpoint that have succeeded, and the passes of each check. */
function successesOf(series: readonly Series[]): Map<string, number> {
  const counts = new Map<string, number>();
  const add = (subject: string, count: number): void => {
    if (count > 0) counts.set(subject, (counts.get(subject) ?? 0) + count);
  };
  for (const one of series) {
    const { metric, value } = one;
    if (metric === CHECKS && value.type === "rate") add(`check ${tagOf(one, "check")}`, value.hits);
    if (value.type === "requests" && tagOf(one, "expected_response") !== "false")
      add(endpointOf(tagOf(one, "name")), value.count);
  }
  return counts;
}

const hashOf = (subject: string, outcome: string | number): number => hash32(`${outcome} ${subject}`, 0);
const tagOf = ({ tags }: Series, name: string): string => tags.find((tag) => tag.name === name)?.value ?? "";
