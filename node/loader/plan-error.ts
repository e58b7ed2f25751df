// Defines the error for an invalid plan, which carries all of the plan's diagnostics.

import { countOf, type PlanDiagnostic } from "../common/diagnostic.ts";
import { LoadswarmError } from "../common/errors.ts";

export class PlanError extends LoadswarmError {
  readonly file: string;
  readonly faults: readonly PlanDiagnostic[];

  constructor(file: string, faults: readonly PlanDiagnostic[], cause?: unknown) {
    const count = countOf(faults) === 1 ? "1 error" : `${countOf(faults)} errors`;
    super(
      "PLAN_INVALID",
      `${file} has ${count}`,
      `Nothing was started. Check again with: loadswarm validate ${file}`,
      cause,
    );
    this.file = file;
    this.faults = faults;
  }
}
