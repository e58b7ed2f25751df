// What a user is told when the swarm does not do what it was asked to.

import { LoadswarmError } from "../common/errors.ts";
import type { Reply } from "../core/events.ts";
import { ACTIVE_RUNS } from "../core/limits.ts";
import { MAX_FACTORS } from "../plan/schedule/scaling.ts";
import type { Fault } from "../plan/types.ts";

export const TOO_MANY_RUNS = ofAll(
  `as many runs as a swarm takes (${ACTIVE_RUNS}), or as long plans, are on or waiting already; stop some first`,
);
export const KEY_REUSED = ofAll("the idempotency key was used for another plan; use a new key");
export const KEY_SPENT = ofAll("the idempotency key was used for a run that ended long ago; use a new key");

/** A fault of no line in particular. */
function ofAll(message: string): Fault {
  return { path: "", line: 1, column: 1, message };
}

/** `known`: runs that this agent has heard of. */
export function unknownRun(run: string, known: readonly string[]): LoadswarmError {
  if (known.includes(run)) {
    const hint = "ask one of its agents, or wait: the two become one swarm when either has no runs on";
    return new LoadswarmError(
      "RUN_UNKNOWN",
      `"${run}" is a run of another swarm, whose results are not known here yet`,
      hint,
    );
  }
  const hint = known.length === 0 ? "no run was published here yet" : `known runs: ${known.slice(0, 5).join(", ")}`;
  return new LoadswarmError("RUN_UNKNOWN", `there is no run called "${run}"`, hint);
}

export function notScaled(run: string, because: Extract<Reply, { kind: "notScaled" }>["because"]): LoadswarmError {
  switch (because) {
    case "over":
      return new LoadswarmError(
        "RUN_FIXED",
        `"${run}" is over, or will be before this could count`,
        "publish its plan again",
      );
    case "tooOften":
      return new LoadswarmError(
        "RUN_FIXED",
        `the rate of "${run}" was changed ${MAX_FACTORS} times already`,
        "stop it and publish a plan with stages",
      );
  }
}

export function cutOff(): LoadswarmError {
  return new LoadswarmError("UNREACHABLE", "this agent does not reach most of its swarm", "ask another one");
}

export function unexpected(answer: Reply): LoadswarmError {
  return new LoadswarmError(
    "INTERNAL",
    `the swarm answered "${answer.kind}" to another question`,
    "please report this",
  );
}
