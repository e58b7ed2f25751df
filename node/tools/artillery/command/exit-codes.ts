// Defines Artillery's exit codes, and gives them to loadswarm's errors.

import { EXIT, LoadswarmError } from "../../../common/errors.ts";

export const ARTILLERY_EXIT = { failed: 1, usage: 2, uncaught: 11, expectationFailed: 21, interrupted: 130 } as const;

/** Gives an error Artillery's exit code. An unreachable swarm keeps loadswarm's code, as Artillery has none. */
export function withExitCode(error: unknown, exitCode: number): unknown {
  if (!(error instanceof LoadswarmError) || error.exitCode === EXIT.unreachable) return error;
  return Object.defineProperty(error, "exitCode", { value: exitCode });
}
