// The part of the load engine that runs the tests of an external tool, such as Locust, in child processes.

import type { Assignment } from "../../plan/schedule/schedule.ts";
import type { Plan } from "../../plan/types.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { Measured } from "../recording/report.ts";
import type { PhaseResult, RunInputs } from "../resources.ts";
import { failedPhase, type PhaseJob } from "../threads/phase.ts";
import type { ProcessEngine, Usage } from "../threads/process-engine.ts";
import { type ChildOptions, ChildRun } from "./child-run.ts";
import type { ChildTest } from "./contract.ts";

/** A failed `prepare` is not retried for this long, because each attempt costs 1 s of CPU time and callers retry often. */
const RETRY_MS = 30_000;

type TestOf = (run: string, plan: Plan, inputs: RunInputs) => ChildTest;

export class ChildEngine implements ProcessEngine {
  readonly #options: ChildOptions;
  readonly #testOf: TestOf;
  readonly #runs = new Map<string, ChildRun>();
  readonly #failures = new Map<string, { readonly error: unknown; readonly untilMs: number }>();
  #pastCpuSeconds = 0;

  constructor(options: ChildOptions, testOf: TestOf) {
    this.#testOf = testOf;
    this.#options = options;
  }

  async prepare(run: string, plan: Plan, inputs: RunInputs): Promise<void> {
    const failure = this.#failures.get(run);
    if (failure !== undefined && monotonicMs() < failure.untilMs) throw failure.error;
    const started = this.#runOf(run, plan, inputs);
    await started.ready.catch(async (error: unknown) => {
      await started.ended;
      this.#failures.set(run, { error, untilMs: monotonicMs() + RETRY_MS });
      throw error;
    });
  }

  release(run: string): void {
    this.#failures.delete(run);
    this.#runs.get(run)?.release();
  }

  assign(assignment: Assignment, inputs: RunInputs): void {
    // The run is known here, because an agent is assigned load only after it has prepared the run.
    this.#runs.get(assignment.run)?.assign(assignment, inputs);
  }

  /** Runs setup or teardown. Teardown gets a new process if the process that ran the load had to be killed. */
  async runPhase(job: PhaseJob, signal: AbortSignal): Promise<PhaseResult> {
    try {
      signal.throwIfAborted();
      return await this.#runOf(job.run, job.plan, job.inputs).runPhase(job, signal);
    } catch (error) {
      return failedPhase(`${job.phase} could not begin: ${(error as Error).message}`);
    }
  }

  sendClock(): void {
    for (const run of this.#runs.values()) run.sendClock();
  }

  get hasRuns(): boolean {
    return this.#runs.size > 0;
  }

  followMemory(_memory: unknown, whyEnded: string | null): void {
    if (whyEnded !== null) for (const run of this.#runs.values()) run.killProcesses(whyEnded);
  }

  measure(): Measured[] {
    return [...this.#runs.values()].flatMap((run) => run.measure());
  }

  /** Returns the CPU time and memory of the child processes. Their connections and requests are not counted. */
  usage(): Usage {
    const usage = { cpuSeconds: this.#pastCpuSeconds, residentBytes: 0, open: 0, made: 0, requests: 0 };
    for (const run of this.#runs.values()) {
      const { cpuSeconds, residentBytes } = run.usage();
      usage.cpuSeconds += cpuSeconds;
      usage.residentBytes += residentBytes;
    }
    return usage;
  }

  usageByRun(): ReturnType<ProcessEngine["usageByRun"]> {
    return new Map(this.#runs.entries().map(([id, run]) => [id, run.usage()]));
  }

  async close(): Promise<void> {
    await Promise.all([...this.#runs.values()].map((run) => run.close()));
  }

  #runOf(id: string, plan: Plan, inputs: RunInputs): ChildRun {
    const known = this.#runs.get(id);
    if (known !== undefined) return known;
    const run = new ChildRun(id, this.#testOf(id, plan, inputs), this.#options);
    this.#runs.set(id, run);
    void run.ended.then(() => {
      this.#pastCpuSeconds += run.usage().cpuSeconds;
      this.#runs.delete(id);
    });
    return run;
  }
}
