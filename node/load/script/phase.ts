// Runs the functions of a script that are called once for a whole run: `setup`, `teardown` and `handleSummary`.

import type { Plan } from "../../plan/types.ts";
import type { Phase, PhaseResult, RunResources } from "../base/resources.ts";
import type { SessionContext } from "../session/context.ts";

/**
 * Runs `setup` or `teardown` in a VU of its own, within the script's timeout for it. It never rejects. The series are
 * recorded in `context.arena`, and no iteration is counted.
 */
export async function runScriptPhase(
  _phase: Phase,
  _plan: Plan,
  _context: SessionContext,
): Promise<Omit<PhaseResult, "series">> {
  throw new Error("Scripts cannot run yet.");
}

/**
 * Calls `handleSummary` with `data` in k6's shape, and returns the content of each file, `stdout` and `stderr`. The
 * function can send requests only if there is a `context`. Its exception is thrown as by `inspectScript`.
 */
export async function callHandleSummary(
  _plan: Plan,
  _resources: RunResources,
  _data: unknown,
  _context?: SessionContext,
): Promise<Record<string, string | Uint8Array>> {
  throw new Error("Scripts cannot run yet.");
}
