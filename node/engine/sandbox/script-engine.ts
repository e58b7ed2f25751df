// The part of the load engine that runs scripts. It gives each run a sandbox, and adds up what the sandboxes use.

import { createRequire } from "node:module";
import type { Assignment } from "../../plan/schedule/schedule.ts";
import type { Pass } from "../../plan/schedule/vu-passing.ts";
import type { Plan } from "../../plan/types.ts";
import type { SharedClock } from "../../timing/clock.ts";
import type { Measured } from "../recording/report.ts";
import type { PhaseResult, RunInputs } from "../resources.ts";
import type { EngineListener } from "../threads/listener.ts";
import { failedPhase, type PhaseJob } from "../threads/phase.ts";
import type { AgentMemory, ProcessEngine, ToolEngineOptions, Usage } from "../threads/process-engine.ts";
import { EngineSandbox } from "./engine-sandbox.ts";
import type { EngineSettings } from "./messages.ts";
import { MAX_MEMORY_PER_THREAD_BYTES, NO_USAGE } from "./sandbox.ts";
import { ScriptRun } from "./script-run.ts";

const require = createRequire(import.meta.url);

export interface ScriptEngineOptions
  extends EngineSettings, EngineListener, Pick<ToolEngineOptions, "programs" | "mailboxOf"> {
  readonly clock: SharedClock;
  readonly scriptMemoryBytes?: number | undefined;
}

export class ScriptEngine implements ProcessEngine {
  readonly #options: ScriptEngineOptions;
  readonly #runs = new Map<string, ScriptRun>();
  readonly #sandboxes = new Set<EngineSandbox>();
  /** This sandbox was started before its run was known. */
  #spare: EngineSandbox | null = null;
  /** The cumulative counts of the sandboxes that have ended. */
  #past = NO_USAGE;

  constructor(options: ScriptEngineOptions) {
    this.#options = options;
  }

  prepareSpare(): Promise<void> {
    return (this.#spare ??= this.#start()).prepare();
  }

  prepare(run: string, plan: Plan, inputs: RunInputs): Promise<void> {
    return this.#runOf(run).prepare(plan, inputs);
  }

  release(run: string): void {
    this.#runs.get(run)?.release();
  }

  takePass(pass: Pass): void {
    this.#runs.get(pass.run)?.takePass(pass);
  }

  assign(assignment: Assignment, inputs: RunInputs): void {
    this.#runOf(assignment.run).assign(assignment, inputs);
  }

  async runPhase(job: PhaseJob, signal: AbortSignal): Promise<PhaseResult> {
    return signal.aborted ? failedPhase(`${job.phase} was stopped`) : this.#runOf(job.run).runPhase(job, signal);
  }

  /** Passes the agent's lease and swarm time on to all sandboxes. */
  sendClock(): void {
    for (const sandbox of this.#sandboxes) sandbox.sendClock();
  }

  get hasRuns(): boolean {
    return this.#runs.size > 0;
  }

  followMemory(memory: AgentMemory): void {
    for (const { process } of this.#sandboxes) process.send({ kind: "memory", ...memory });
    for (const run of this.#runs.values()) run.followMemory(memory.freeBytes);
  }

  measure(): Measured[] {
    return [...this.#runs.values()].flatMap((run) => run.measure());
  }

  usage(): Usage {
    return [...this.#sandboxes].reduce((sum, { process }) => added(sum, process.usage), this.#past);
  }

  usageByRun(): Map<string, Usage> {
    return new Map(this.#runs.entries().map(([id, run]) => [id, run.usage ?? NO_USAGE]));
  }

  async close(): Promise<void> {
    await Promise.all([...this.#runs.values()].map((run) => run.close()));
    await Promise.all([...this.#sandboxes].map(({ process }) => process.kill("the agent has closed it")));
  }

  #runOf(id: string): ScriptRun {
    const known = this.#runs.get(id);
    if (known !== undefined) return known;
    const run = new ScriptRun(id, {
      member: this.#options.member,
      clock: this.#options.clock,
      listener: this.#options,
      newSandbox: () => {
        const spare = this.#spare;
        this.#spare = null;
        return spare === null || spare.hasEnded ? this.#start() : spare;
      },
      newBrowser: (plan, files) => {
        const { RunBrowser } = require("../browser/run-browser.ts") as typeof import("../browser/run-browser.ts");
        const { programs, guard, mailboxOf } = this.#options;
        return new RunBrowser(plan, files, {
          path: programs!["browser"]!.path,
          guard,
          mailbox: () => mailboxOf?.(id) ?? null,
        });
      },
      onIdle: () => this.#runs.get(id) === run && this.#runs.delete(id),
    });
    this.#runs.set(id, run);
    return run;
  }

  #start(): EngineSandbox {
    const { member, workers, clockBaseMs, guard, clock, limits, scriptMemoryBytes } = this.#options;
    const memoryBytes = scriptMemoryBytes ?? workers * MAX_MEMORY_PER_THREAD_BYTES;
    const sandbox = new EngineSandbox({ member, workers, clockBaseMs, guard, limits }, clock, memoryBytes);
    this.#sandboxes.add(sandbox);
    void sandbox.process.ended.then(() => {
      this.#sandboxes.delete(sandbox);
      const { cpuSeconds, mainCpuSeconds = 0, made } = sandbox.process.usage;
      this.#past = added(this.#past, { ...NO_USAGE, cpuSeconds, mainCpuSeconds, made });
    });
    return sandbox;
  }
}

function added(a: Usage, b: Usage): Usage {
  return {
    cpuSeconds: a.cpuSeconds + b.cpuSeconds,
    mainCpuSeconds: (a.mainCpuSeconds ?? 0) + (b.mainCpuSeconds ?? 0),
    residentBytes: a.residentBytes + b.residentBytes,
    open: a.open + b.open,
    made: a.made + b.made,
    requests: a.requests + b.requests,
  };
}
