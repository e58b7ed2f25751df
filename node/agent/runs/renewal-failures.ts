// Fails a renewal in which a request or a check has failed that did not fail in the setup. A script's login seldom throws, and
// what it returns after a failure may look like a token. Some failures are usual, such as a 409 for a user that exists.

import { endpointOf } from "../../common/url-pattern.ts";
import type { PhaseResult } from "../../core/events.ts";
import { MAX_SETUP_FAILURES } from "../../core/limits.ts";
import { hash32 } from "../../core/view/rings.ts";
import { CHECKS, FAILURES, type Series } from "../../metrics/series/series.ts";

/** Adds the hashes of a setup's failures, which the run's record takes to the agents that renew. */
export function withFailures(setup: PhaseResult): PhaseResult {
  const failures = [...new Set(failuresOf(setup).map(({ key }) => hash32(key, 0)))];
  return failures.length > MAX_SETUP_FAILURES ? setup : { ...setup, failures };
}

/** `ofSetup` is unknown if an agent of 0.9 ran the setup, or if it had too many kinds of failure. */
export function judgedBy(ofSetup: readonly number[] | undefined, renewal: PhaseResult): PhaseResult {
  const failure = ofSetup && failuresOf(renewal).find(({ key }) => !ofSetup.includes(hash32(key, 0)));
  if (failure === undefined || renewal.outcome === "aborted" || renewal.timedOut) return renewal;
  // This replaces any other error, because a missing value or an exception is usually its effect.
  return { ...renewal, outcome: "failed", data: null, error: failure.text };
}

interface Failure {
  readonly key: string;
  readonly text: string;
}

/** Returns the failed requests, and then the failed checks. */
function failuresOf({ series }: PhaseResult): Failure[] {
  return [...series.flatMap(failedRequestOf), ...series.flatMap(failedCheckOf)];
}

function failedRequestOf(one: Series): Failure[] {
  const [kind, status, name] = [tagOf(one, "kind"), tagOf(one, "status"), tagOf(one, "name")];
  if (one.metric !== FAILURES || !isOfRequest(kind)) return [];
  const cause = kind === "status" ? `status ${status}` : tagOf(one, "reason") || kind;
  return [{ key: `${kind} ${status} ${endpointOf(name)}`, text: `${name} failed with ${cause}` }];
}

function failedCheckOf(one: Series): Failure[] {
  const { metric, value } = one;
  if (metric !== CHECKS || value.type !== "rate" || value.hits === value.total) return [];
  const name = tagOf(one, "check");
  return [{ key: `check ${name}`, text: `the check ${JSON.stringify(name)} failed` }];
}

const isOfRequest = (kind: string): boolean =>
  !["check", "missing_capture", "iteration_failed", "exception"].includes(kind);
const tagOf = ({ tags }: Series, name: string): string => tags.find((tag) => tag.name === name)?.value ?? "";
