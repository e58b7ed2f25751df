// Defines the errors that a user gets when the swarm rejects a request.

import type { PlanDiagnostic } from "../common/diagnostic.ts";
import { LoadswarmError } from "../common/errors.ts";
import type { Reply } from "../core/events.ts";
import { MAX_ACTIVE_RUNS } from "../core/limits.ts";
import { MAX_FACTORS } from "../plan/schedule/scaling.ts";

export const TOO_MANY_RUNS = planDiagnostic(
  `too many active runs (limit ${MAX_ACTIVE_RUNS}), or their plans are too large in total; stop a run first`,
);
export const KEY_REUSED = planDiagnostic("the idempotency key was used for another plan; use a new key");
export const KEY_SPENT = planDiagnostic("the idempotency key was used for a run that ended long ago; use a new key");

export const CEILING_ADVICE = "ask for less, or have the swarm's operator raise the ceiling";

/** Creates the error for a plan that passes a ceiling. `excess` comes from `plannedExcesses`. */
export function overCeiling(excess: string): PlanDiagnostic {
  return planDiagnostic(`the run asks for ${excess}; ${CEILING_ADVICE}`);
}

/** Creates a diagnostic that applies to the whole plan and not to a particular line. */
function planDiagnostic(message: string): PlanDiagnostic {
  return { path: "", line: 1, column: 1, message };
}

/** Creates the RUN_UNKNOWN error. `known` lists the ids of the runs that this agent has heard of. */
export function unknownRun(run: string, known: readonly string[]): LoadswarmError {
  if (known.includes(run)) {
    const hint = "query an agent of that swarm, or wait: the two swarms merge when either has no active runs";
    return new LoadswarmError(
      "RUN_UNKNOWN",
      `"${run}" is a run of another swarm, and its results are not available here yet`,
      hint,
    );
  }
  const hint =
    known.length === 0 ? "no run has been published to this swarm yet" : `known runs: ${known.slice(0, 5).join(", ")}`;
  return new LoadswarmError("RUN_UNKNOWN", `there is no run called "${run}"`, hint);
}

export function notScaled(run: string, because: Extract<Reply, { kind: "notScaled" }>["because"]): LoadswarmError {
  switch (because) {
    case "over":
      return new LoadswarmError(
        "RUN_FIXED",
        `"${run}" has ended, or will end before the change could take effect`,
        "publish its plan again",
      );
    case "tooOften":
      return new LoadswarmError(
        "RUN_FIXED",
        `the rate of "${run}" has already been changed ${MAX_FACTORS} times, which is the limit`,
        "stop it and publish a plan with stages",
      );
  }
}

/** An agent without a quorum refused a request, which may succeed later or on another agent. */
export class NoQuorumError extends LoadswarmError {
  constructor(what: "the plan was not published" | "the rate was not changed") {
    const hint =
      "try another agent, or try again later: an agent without a run forms a new swarm about 10 s after the loss; `loadswarm status` shows the unreachable members and the runs";
    super("UNREACHABLE", `no quorum: this agent cannot reach a majority of its swarm, so ${what}`, hint);
  }
}

export function unexpected(reply: Reply): LoadswarmError {
  return new LoadswarmError(
    "INTERNAL",
    `unexpected reply "${reply.kind}" from the swarm`,
    "please report this as a bug",
  );
}
