// Executes one history and checks its guarantees.

import { drawHistory, type Kind } from "./history.ts";
import { type Finding, checkHistory } from "./invariants.ts";
import { execute, type Execution } from "./run.ts";

/** Identifies a history. The same trial always produces the same findings. */
export interface Trial {
  readonly kind: Kind;
  readonly seed: number;
  /** The numbers of the actions to omit. */
  readonly without: readonly number[];
}

export interface TrialResult {
  readonly findings: readonly Finding[];
  /** The execution is null if the simulation threw an error. */
  readonly execution: Execution | null;
}

export function runTrial({ kind, seed, without }: Trial): TrialResult {
  try {
    const execution = execute(drawHistory(kind, seed, new Set(without)));
    return { findings: checkHistory(execution), execution };
  } catch (cause) {
    return {
      findings: [{ guarantee: "no errors", detail: cause instanceof Error ? cause.message : String(cause) }],
      execution: null,
    };
  }
}

/** Returns the command that replays a trial and prints its timeline. */
export function replay({ kind, seed, without }: Trial): string {
  const left = without.length === 0 ? "" : ` --without ${without.join(",")}`;
  return `npm run -s sim:histories -- --kind ${kind} --from ${seed} --seeds 1${left}`;
}
