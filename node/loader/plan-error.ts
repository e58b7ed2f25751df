// Defines the error for an invalid plan, which carries all of the plan's diagnostics.

import { countOf, type PlanDiagnostic } from "../common/diagnostic.ts";
import { LoadswarmError } from "../common/errors.ts";

/** Returns what to do if an agent has tried a plan's queries and refused one. `validate` would not find such an error. */
export function hintOfQueries(faults: readonly PlanDiagnostic[]): string | null {
  const isOfQuery = faults.some(({ path }) => path.startsWith("observe.queries."));
  return isOfQuery ? "Nothing was started. Check --prometheus and --query, or the plan's observe." : null;
}

export class PlanError extends LoadswarmError {
  readonly file: string;
  readonly faults: readonly PlanDiagnostic[];

  /** `refusal` is given if the plan is valid but the swarm refuses to run it. */
  constructor(file: string, faults: readonly PlanDiagnostic[], cause?: unknown, refusal?: { readonly hint: string }) {
    const count = countOf(faults) === 1 ? "1 error" : `${countOf(faults)} errors`;
    super(
      "PLAN_INVALID",
      refusal === undefined ? `${file} has ${count}` : `the swarm refuses ${file}`,
      refusal?.hint ?? `Nothing was started. Check again with: loadswarm validate ${file}`,
      cause,
    );
    this.file = file;
    this.faults = faults;
  }
}
