// The instructions that a plan's steps are compiled to. They form a flat list, so an iteration only tracks an index.

import type { ThinkStep } from "../../../plan/types.ts";
import type { Variables } from "./values/variables.ts";

/** What a control instruction can do with the iteration that runs it. */
export interface Controlled extends Variables {
  /** Ends the iteration as failed. `step` is the name under which the summary lists the reason. */
  fail(step: string, reason: string): void;
  /** Records that the VU has completed `vuSetup`. */
  markReady(): void;
  recordGroup(name: string, durationMs: number): void;
}

/** `run` returns the position of the next instruction. */
export interface Control {
  readonly kind: "control";
  run(iteration: Controlled): number;
}

/** Jumps back to the start of a loop. It is the only instruction that jumps backwards. */
export interface Repeat {
  readonly kind: "repeat";
  readonly to: number;
}

/**
 * Runs ranges of instructions in parallel. Range `i` goes from `bounds[i]` to `bounds[i + 1]`. When all have ended,
 * execution continues at the last bound.
 */
export interface Fork {
  readonly kind: "fork";
  readonly bounds: readonly number[];
}

/** If `slot` is set, the previous instruction has stored the length of the pause in `Variables.slots[slot]`. */
export interface Pause extends ThinkStep {
  readonly slot?: number;
}

export type Instruction<Request> = Request | Pause | Control | Repeat | Fork;

/** The instructions of `vuSetup` come first, and those of the flow begin at `start`. */
export interface Program<Request> {
  readonly instructions: readonly Instruction<Request>[];
  readonly start: number;
}
