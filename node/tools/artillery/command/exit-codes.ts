// Defines Artillery's exit codes, and sets them on loadswarm's errors.

import { EXIT, LoadswarmError } from "../../../common/errors.ts";

export const ARTILLERY_EXIT = { failed: 1, usage: 2, uncaught: 11, expectationFailed: 21, interrupted: 130 } as const;

/** Sets an Artillery exit code on `error`. The code for an unreachable swarm is kept, as Artillery has none for it. */
export function withExitCode(error: unknown, exitCode: number): unknown {
  if (!(error instanceof LoadswarmError) || error.exitCode === EXIT.unreachable) return error;
  return Object.defineProperty(error, "exitCode", { value: exitCode });
}
