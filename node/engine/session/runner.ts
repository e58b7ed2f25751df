// The interface through which executors start iterations, whatever an iteration does.

import type { Bagged } from "../../common/bag.ts";
import type { VuPlacement } from "../../plan/schedule/vu-placement.ts";

/** Receives an iteration that has ended, and the monotonic time of its end. */
export type OnEnded = (iteration: Iteration, endMs: number) => void;

export interface Iteration extends Bagged {
  readonly vu: number;
  /** True if the iteration ended because this agent refused a target of the plan. */
  readonly isRefused: boolean;
  /** The executor keeps its own callback here, so that it needs no closure for each iteration. */
  onEnded: OnEnded | null;
  /** Counts the iteration as started and runs it. It may end before this method returns. Times are monotonic. */
  begin(intendedMs: number | null, startMs: number): void;
  /** Ends the iteration immediately, unless it has ended already. */
  interrupt(): void;
}

/** Runs the iterations of one scenario in one load thread, and holds what its VUs keep between their iterations. */
export interface Runner {
  /** If true, a VU that is ramped down keeps its state and its connections, because it may be ramped up again. */
  readonly keepsIdleVus?: boolean;
  /** Decides which thread runs each VU. It is set by a runner whose VUs are reused across scenarios. */
  readonly placement?: VuPlacement;
  /** Returns the memory that the state of one VU takes, if that depends on the user's code. It may take a while. */
  measureVu?(): number;
  /** Returns iteration `k` of the scenario, which reads the data row `row`. The VU must not be running another. */
  iterationOf(k: number, vu: number, row: number, onEnd: OnEnded): Iteration;
  /**
   * Discards the state and the connections of idle VUs that have left this thread. A VU that returns starts afresh. If
   * `haveMoved` is true, the VUs that had state are counted in the metric `vus_moved`.
   */
  release(vus: readonly number[], haveMoved: boolean): void;
  /** Closes the connections that the user's code has left open. It is called when the run has ended in this thread. */
  close?(): void;
}
