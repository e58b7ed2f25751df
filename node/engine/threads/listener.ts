// What an engine tells its agent, whether the threads are in the agent's process or in a sandbox.

import type { Snapshot } from "../../metrics/results.ts";
import type { SampleBatch } from "../../metrics/samples/batch.ts";
import type { Holds } from "../../plan/schedule/moving-vus.ts";
import type { WithRanges } from "../../plan/schedule/pools.ts";
import type { VuEvent } from "../../plan/schedule/vu-passing.ts";
import type { AbortKind } from "../../plan/types.ts";
import type { Measured } from "../recording/report.ts";
import type { LogLine } from "../resources.ts";

export interface EngineListener {
  onSnapshot(s: Snapshot & WithRanges): void;
  /** Receives the final measurements of a run when it has finished. */
  onFinished?(measured: Measured): void;
  /** Reports the VUs that still run here although they have left this agent's stripe. */
  onHolds?(run: string, holds: Holds): void;
  onVuEvent?(event: VuEvent): void;
  /** Reports once that the code of a run has aborted it. This agent has already stopped sending. */
  onAbort?(run: string, reason: string, why: AbortKind): void;
  /** Reports that a locustfile has ended its run as planned. This agent is already stopping its users. */
  onQuit?(run: string): void;
  /** Receives a run's log lines, including those of setup and teardown, with secrets masked and at a limited rate. */
  onLog?(run: string, lines: readonly LogLine[]): void;
  /** Receives the samples of a run whose inputs ask for them, before its final report or the result of its phase. */
  onSamples?(run: string, batch: SampleBatch): void;
  /** Reports that until `released` resolves, a sandbox may still send load that is no longer assigned to this agent. */
  onReleasing?(released: Promise<unknown>): void;
  /** Reports that a thread crashed or that a plan cannot be executed in full. The engine keeps running. */
  onError(error: Error): void;
}
