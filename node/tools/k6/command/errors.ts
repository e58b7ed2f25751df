// Maps loadswarm's errors to the exit codes that k6 uses for the same errors.

import { LoadswarmError } from "../../../common/errors.ts";

/** k6 exits with this code for a bad command line, a file that it cannot read or write, and a failed promise. */
export const GENERIC_EXIT_CODE = 255;

export class CommandLineError extends LoadswarmError {
  constructor(message: string, hint = "", cause?: unknown) {
    super("USAGE", message, hint, cause);
  }

  override get exitCode(): number {
    return GENERIC_EXIT_CODE;
  }
}

/** Gives usage, file and promise errors k6's code 255. A bad option or configuration file keeps 104, as in k6. */
export function withK6ExitCode(error: unknown): unknown {
  const isGeneric =
    error instanceof LoadswarmError && ["USAGE", "PLAN_UNREADABLE", "SCRIPT_REJECTED"].includes(error.code);
  return isGeneric ? new CommandLineError(error.message, error.hint, error.cause) : error;
}
