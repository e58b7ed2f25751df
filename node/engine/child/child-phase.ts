// Runs setup or teardown in a process of the test, and records what that process reports meanwhile.

import { credentialsOfSetup } from "../../plan/credentials/sources.ts";
import { phaseTimeoutMs } from "../../plan/phase-limits.ts";
import { allocateArena, Arena } from "../recording/arena.ts";
import { SeriesReader } from "../recording/series-reader.ts";
import { shapeOf } from "../recording/shape.ts";
import { type PhaseResult, type RunInputs, withSetupText } from "../resources.ts";
import { Evidence } from "../session/evidence.ts";
import { cleanerOf } from "../threads/log.ts";
import { failedPhase, maskedAfterwards, type PhaseJob } from "../threads/phase.ts";
import type { ChildBatch, ChildTest, FromChild } from "./contract.ts";
import type { Worker } from "./worker.ts";

/** Returns the result of setup as the test's processes get it. */
export function setupDataOf({ setupResult, credentials }: ChildTest, inputs: RunInputs): string | null {
  const { setupData } = withSetupText(inputs);
  const data = setupData === null ? null : (setupResult?.unpack(setupData) ?? setupData);
  credentials?.addSetup(data);
  return data;
}

export class ChildPhase {
  /** This promise never rejects. It gives the metrics that the phase recorded, even if the phase failed. */
  readonly result: Promise<PhaseResult>;
  readonly #record: (batch: ChildBatch) => void;
  readonly #end = Promise.withResolvers<PhaseResult>();
  /** The credentials in the result of setup. */
  #credentials: readonly string[] = [];

  constructor({ phase, plan, inputs }: PhaseJob, test: ChildTest, worker: Worker, signal: AbortSignal) {
    const memory = allocateArena(shapeOf(plan));
    const arena = new Arena(shapeOf(plan), memory);
    if (test.credentials) arena.series.credentials = test.credentials;
    const evidence = Evidence.of(arena.series);
    evidence.keepsSamples = plan.samples !== false;
    evidence.swarmOf = (swarmMs) => swarmMs;
    const recorder = test.recorderOf(arena, phase);
    this.#record = (batch) => {
      recorder.record(batch, 0, Date.now());
      test.folder?.take(batch.uses, arena.series);
    };
    const stop = (result: PhaseResult): void => {
      worker.send({ kind: "cancel" });
      this.#end.resolve(result);
    };
    const cancel = (): void => stop(failedPhase(`${phase} was stopped`));
    const timeoutMs = phaseTimeoutMs(plan, phase)!;
    const late = { ...failedPhase(`${phase} timed out after ${timeoutMs / 1000} s`), timedOut: true } as const;
    const timer = setTimeout(stop, timeoutMs, late);
    signal.addEventListener("abort", cancel);
    void worker.process.ended.then((why) => this.#end.resolve(failedPhase(`${phase} crashed: ${why}`)));
    worker.send({ kind: "phase", phase, data: setupDataOf(test, inputs) });
    const packed = this.#end.promise
      .then((end) => ({ ...end, data: end.data && (test.setupResult?.pack(end.data) ?? end.data) }))
      .catch((error: Error) => failedPhase(error.message));
    this.result = packed.then((end) => {
      clearTimeout(timer);
      signal.removeEventListener("abort", cancel);
      evidence.flush();
      const reader = new SeriesReader();
      reader.add(memory.series);
      const series = maskedAfterwards(reader.bounded(true), this.#credentials);
      return { ...end, error: cleanerOf()(test.shown(end.error)), series };
    });
  }

  take(message: Extract<FromChild, { kind: "batch" | "phaseEnded" }>): void {
    if (message.kind === "batch") this.#record(message);
    else if (message.error !== null) this.#end.resolve(failedPhase(message.error));
    else {
      if (message.data !== null) this.#credentials = credentialsOfSetup(message.data);
      this.#end.resolve({ outcome: "passed", data: message.data, error: "", series: [] });
    }
  }
}
