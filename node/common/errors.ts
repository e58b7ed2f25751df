// Defines every error that a user can see, together with the exit code that the command line returns for it.

/** The exit codes of the command line. They match k6's wherever k6 has an equivalent. */
export const EXIT = {
  pass: 0,
  internal: 1,
  thresholdsFailed: 99,
  setupTimeout: 100,
  teardownTimeout: 101,
  invalid: 104,
  stoppedByPerson: 105,
  scriptFailed: 107,
  abortedByThreshold: 108,
  markedFailed: 110,
  rateNotMet: 111,
  unreachable: 112,
  interrupted: 130,
} as const;

/** Maps each error code to the exit code of a command that fails with that error. */
const CODES = {
  PLAN_INVALID: EXIT.invalid,
  PLAN_TOO_LARGE: EXIT.invalid,
  PLAN_UNREADABLE: EXIT.invalid,
  SUMMARY_INVALID: EXIT.invalid,
  CONFIG_INVALID: EXIT.invalid,
  USAGE: EXIT.invalid,
  KEY_MISSING: EXIT.invalid,
  TARGET_REFUSED: EXIT.invalid,
  ADDRESS_IN_USE: EXIT.invalid,
  RUN_UNKNOWN: EXIT.invalid,
  RUN_FIXED: EXIT.invalid,
  UNAUTHORIZED: EXIT.invalid,
  STOPPED: EXIT.stoppedByPerson,
  SCRIPT_FAILED: EXIT.scriptFailed,
  SCRIPT_REJECTED: EXIT.scriptFailed,
  SCRIPT_ABORTED: EXIT.abortedByThreshold,
  UNREACHABLE: EXIT.unreachable,
  OUTPUT_FAILED: EXIT.internal,
  WIRE_INVALID: EXIT.internal,
  INTERNAL: EXIT.internal,
} as const;

export type ErrorCode = keyof typeof CODES;

/** An error for the user to read. The message says what happened, and `hint` says what to do next. */
export class LoadswarmError extends Error {
  readonly code: ErrorCode;
  readonly hint: string;

  constructor(code: ErrorCode, message: string, hint: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.name = "LoadswarmError";
    this.code = code;
    this.hint = hint;
  }

  get exitCode(): number {
    return CODES[this.code];
  }
}

/** A usage error about one flag. `flag` is the long name of a known flag, or an unknown flag as the user typed it. */
export class FlagError extends LoadswarmError {
  readonly flag: string;
  readonly isUnknown: boolean;

  constructor(flag: string, message: string, hint: string, options: { isUnknown?: true; cause?: unknown } = {}) {
    super("USAGE", message, hint, options.cause);
    this.flag = flag;
    this.isUnknown = options.isUnknown ?? false;
  }
}

export function invalidConfig(message: string, hint: string, cause?: unknown): LoadswarmError {
  return new LoadswarmError("CONFIG_INVALID", message, hint, cause);
}

export function usageError(message: string, hint: string, cause?: unknown): LoadswarmError {
  return new LoadswarmError("USAGE", message, hint, cause);
}
