// What the code of a run needs besides its plan: files, secrets, the result of setup, and a way to reach the swarm.

import { SETUP_FILE_KEY, setupFileOf } from "../common/setup-file.ts";
import type { Series } from "../metrics/series/series.ts";
import type { AbortKind, Phase, PhaseOutcome } from "../plan/types.ts";

/** These inputs are plain data, so that they can be posted to a thread. */
export interface RunInputs {
  /** The bytes of each entry of `Plan.files`, by its key. All threads of a process share them and must not change them. */
  readonly files: Readonly<Record<string, SharedArrayBuffer>>;
  /** The paths of the compiled packages, which lie on the disk and are not among `files`. */
  readonly archives?: readonly string[];
  /** This agent's secrets by name. They must never leave the agent, except in a request to the target. */
  readonly secrets: Readonly<Record<string, string>>;
  /** The JSON text that setup returned, or null. If setup is a list of steps, it is an object of their captured values. */
  readonly setupData: string | null;
  /** The timeout of a renewal, which the core works out from the setup's duration. */
  readonly renewalTimeoutMs?: number;
  /** If true, the load threads report every individual sample in addition to their aggregated results. */
  readonly hasSamples?: boolean;
  /** The zone of this agent. It is empty or absent if the agent has none. */
  readonly zone?: string;
  /** The time at which the run was published. All agents can derive the same random numbers from it. */
  readonly publishedAtMs?: number;
  /** Set if the run has a browser. */
  readonly browser?: BrowserIdentity;
}

export type BrowserIdentity = Readonly<Record<"version" | "userAgent", string>>;

export const NO_INPUTS: RunInputs = { files: {}, secrets: {}, setupData: null };

/** If setup's result was so large that it was sent as a file, returns inputs with that file's text as `setupData`. */
export function withSetupText(inputs: RunInputs): RunInputs {
  const file = inputs.files[SETUP_FILE_KEY];
  const isOfFile = file !== undefined && setupFileOf(inputs.setupData) !== null;
  return isOfFile ? { ...inputs, setupData: Buffer.from(file).toString() } : inputs;
}

/** Returns the variables that tell the code of a test where it runs. */
export function agentVariables({ zone }: Pick<RunInputs, "zone">): Record<string, string> {
  return zone ? { LOADSWARM_ZONE: zone } : {};
}

export interface LogLine {
  readonly level: "debug" | "info" | "warn" | "error";
  readonly text: string;
}

/** The engine limits the rate of log lines and masks secrets in them, so callers need not. */
export interface RunResources extends RunInputs {
  /** Shows a line to the user who follows the run. */
  log(line: LogLine): void;
  /** Stops the run in the whole swarm. */
  abort(reason: string, why: AbortKind): void;
}

export type { Phase };

export interface PhaseResult {
  readonly outcome: PhaseOutcome;
  /** This is the JSON text that setup returned, or null. */
  readonly data: string | null;
  /** The error message with secrets masked, or "" if the phase passed. */
  readonly error: string;
  readonly timedOut?: true;
  /** A promise of the script was rejected or could never settle, for which k6 has an exit code of its own. */
  readonly inPromise?: true;
  /** The requests, checks and custom metrics of the phase count in the run's results, as in k6. */
  readonly series: readonly Series[];
}
