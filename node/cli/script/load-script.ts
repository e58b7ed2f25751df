// Turns a k6 script into a plan: compiles it, runs its init code in a sandbox, and translates its options.

import { LoadswarmError } from "../../common/errors.ts";
import type { ScriptFlags } from "../args/script-options.ts";
import type { Io } from "../io.ts";
import type { LoadedPlan } from "../plan-loading/plan-file.ts";

export interface LoadedScript extends LoadedPlan {
  /** The bytes of the bundle and of the files that the script opens, by their SHA-256. */
  readonly blobs: ReadonlyMap<string, Uint8Array>;
}

/**
 * Prints the script's warnings and what its init code logs.
 * @throws LoadswarmError PLAN_INVALID for a refusal, SCRIPT_FAILED for an exception, SCRIPT_ABORTED for an abort
 */
export async function loadScript(file: string, _flags: ScriptFlags, _io: Io): Promise<LoadedScript> {
  throw new LoadswarmError("PLAN_INVALID", `${file} is a script, and scripts cannot be loaded yet`, "Give a plan.");
}
