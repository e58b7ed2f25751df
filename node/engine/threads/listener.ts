// What an engine tells its agent, whether the threads are in the agent's process or in a sandbox.

import type { Snapshot } from "../../metrics/results.ts";
import type { SampleBatch } from "../../metrics/samples/batch.ts";
import type { LogLine } from "../base/resources.ts";
import type { Measured } from "../recording/report.ts";

export interface EngineListener {
  onSnapshot(s: Snapshot): void;
  /** Receives the final measurements of a run when it has finished. */
  onFinished?(measured: Measured): void;
  /** Reports once that the code of a run has aborted it. This agent has already stopped sending. */
  onAbort?(run: string, reason: string, isException?: boolean): void;
  /** Reports that a locustfile has ended its run as planned. This agent is already stopping its users. */
  onQuit?(run: string): void;
  /** Receives masked lines of a run and of its phases, at a limited rate. */
  onLog?(run: string, lines: readonly LogLine[]): void;
  /** Receives the samples of a run whose inputs ask for them, before its final report or the result of its phase. */
  onSamples?(run: string, batch: SampleBatch): void;
  /** Reports that a sandbox may still send load for a share that this agent has lost, until `released` resolves. */
  onReleasing?(released: Promise<unknown>): void;
  /** Reports that a thread crashed or that a plan cannot be executed in full. The engine keeps running. */
  onError(error: Error): void;
}
