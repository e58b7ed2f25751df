// The agent's interface to the load engine, which takes run assignments and reports results once a second. A plan's
// steps run in threads of this process, each script runs in its own sandbox process, and a tool may supply an engine.

import { createRequire } from "node:module";
import { Budget, type Resource } from "../budget/budget.ts";
import { ARRIVALS_LEAD_MS, IDLE_THREADS_MS, PROTOS_LEAD_MS } from "../budget/limits.ts";
import { Machine } from "../budget/machine.ts";
import type { OpenCounts } from "../budget/open-count.ts";
import { connectionsWithin, reserveBytesOf } from "../budget/sizes.ts";
import { residentBytes } from "../common/own-memory.ts";
import type { GuardPolicy } from "../net/guard.ts";
import type { Assignment } from "../plan/schedule/schedule.ts";
import type { Pass } from "../plan/schedule/vu-passing.ts";
import type { Plan } from "../plan/types.ts";
import { SharedClock } from "../timing/clock.ts";
import { Contention } from "./contention.ts";
import { MemoryWatch } from "./memory-watch.ts";
import type { Measured } from "./recording/report.ts";
import { NO_INPUTS, type Phase, type PhaseResult, type RunInputs } from "./resources.ts";
import type { ScriptEngine } from "./sandbox/script-engine.ts";
import type { EngineListener } from "./threads/listener.ts";
import { runPhaseInThread } from "./threads/phase.ts";
import { precompileLeadMs } from "./threads/precompile/precompile-plan.ts";
import type { ProcessEngine, ToolEngineOptions, Usage } from "./threads/process-engine.ts";
import { type SpawnWorker, spawnThread } from "./threads/spawn.ts";
import { ThreadEngine } from "./threads/thread-engine.ts";
import { ThreadPool } from "./threads/thread-pool.ts";
import { ENGINE_TOOLS, runtimeOf } from "./threads/tools.ts";
import { connectionsWarning, memoryWarning, tlsKiBOf } from "./threads/vu-limit.ts";

export interface EngineOptions
  extends EngineListener, Pick<ToolEngineOptions, "programs" | "gather" | "share" | "mailboxOf"> {
  /** The id of this agent, which is put into its snapshots. */
  member: string;
  /** The number of load threads. */
  workers: number;
  /** If true, file descriptors are kept for the links to other agents. */
  hasMesh?: boolean;
  /** Local time is monotonic milliseconds plus this base (clock.ts). */
  clockBaseMs: number;
  guard: GuardPolicy;
  /** The resident memory that the sandbox of one script may use. By default, that is what the agent has left. */
  scriptMemoryBytes?: number | undefined;
  /** Called once per run, at its first assignment, for the run's inputs. The assignment's `setupData` takes precedence. */
  inputsOf?(run: string, plan: Plan): RunInputs;
  /** If it returns true, the samples of the run go to `onSamples`. */
  wantsSamples?(plan: Plan): boolean;
}

/** The engine remembers this many finished runs, so that a late assignment does not restart one. */
const MAX_FINISHED_RUNS = 1000;

const require = createRequire(import.meta.url);

/** A plan is checked when it is preloaded and again when it is assigned, but it is compiled only the first time. */
const checkedPlans = new WeakSet<Plan>();

/** Throws if a plan does not compile. */
function checkPlan(plan: Plan): void {
  if (checkedPlans.has(plan)) return;
  runtimeOf(plan).check?.(plan);
  checkedPlans.add(plan);
}

export class LoadEngine {
  readonly #options: EngineOptions;
  readonly #clock: SharedClock;
  readonly #machine = new Machine();
  readonly #budget: Budget;
  readonly #memory: MemoryWatch;
  readonly #contention: Contention;
  readonly #flows: ThreadEngine;
  #scripts: ScriptEngine | null = null;
  /** The engines that tools provide, by `Plan.kind`. */
  readonly #toolEngines = new Map<string, ProcessEngine>();
  /** The inputs of the runs that have been assigned and have not finished. */
  readonly #inputs = new Map<string, RunInputs>();
  readonly #finished = new Set<string>();
  /** True from the preloading of a plan until its run is assigned. Its threads must stay, however long that takes. */
  #expectsFlows = false;
  #idleTimer: NodeJS.Timeout | undefined;
  readonly #closing = new AbortController();

  /** No thread starts until a run is assigned, and no load is sent until `setLease` permits it. */
  constructor(options: EngineOptions, spawn: SpawnWorker = spawnThread) {
    this.#clock = new SharedClock(options.clockBaseMs);
    this.#options = {
      ...options,
      onSnapshot: (snapshot) => {
        if (snapshot.done) this.#onDone(snapshot.run);
        options.onSnapshot(this.#contention.addTo(snapshot));
      },
    };
    const { workers, hasMesh = false } = options;
    const { memoryBytes, files } = this.#machine;
    const maxConnections = connectionsWithin(files, workers, hasMesh);
    this.#budget = Budget.allocate(workers, reserveBytesOf(memoryBytes, workers), maxConnections);
    const holderOf = (resource: Resource): string | null =>
      resource === "memory" ? this.#contention.holderOfMemory() : this.#contention.holderOfConnections();
    this.#flows = new ThreadEngine(
      { ...this.#options, clock: this.#clock, budget: this.#budget, runsScripts: false, compile: checkPlan, holderOf },
      (pool) => new ThreadPool(pool, spawn),
    );
    const users = { flows: this.#flows, processEngines: () => this.#processEngines() };
    this.#contention = new Contention(users, this.#budget, () => this.#clock.nowMs());
    this.#memory = new MemoryWatch(this.#machine, this.#budget, { ...users, holder: () => holderOf("memory") });
  }

  /** Starts the threads before the first run. Resolves when all are ready, and rejects if one cannot be started. */
  prepare(expected: "flows" | "script" = "flows"): Promise<void> {
    return expected === "flows" ? this.#flows.prepare() : this.#scriptEngine().prepareSpare();
  }

  /**
   * Resolves when a run could start at once. For a test with code, this starts its processes, which last until
   * `release`. It rejects if they cannot be started.
   */
  async prepareRun(run: string, plan: Plan, inputs: RunInputs): Promise<void> {
    if (this.#closing.signal.aborted) return;
    const engine = this.#processEngineOf(plan);
    if (engine === null) return this.preloadFlows(plan);
    const prepared = Promise.all([this.#stopIdleThreads(), engine.prepare(run, plan, inputs)]);
    this.#memory.measure();
    await prepared;
  }

  /**
   * Resolves when every thread has loaded the code that the plan's steps need. That takes between a millisecond and
   * seconds, depending on the protocols and the compile cache, so a fixed delay would not work.
   */
  async preloadFlows(plan: Plan): Promise<void> {
    if (plan.hasCode || this.#closing.signal.aborted) return;
    this.#expectsFlows = true;
    // Ignore errors here. The run itself will hit the same error and report it.
    await this.#flows.preload("", plan, NO_INPUTS).catch(() => {});
  }

  /** Frees what `prepareRun` has started, as soon as the run's load and phases have ended. */
  release(run: string): void {
    for (const engine of this.#processEngines()) engine.release(run);
  }

  /**
   * Returns how many milliseconds before its start the engine must receive a run that it executes alone. Arrival-rate
   * scenarios need this time or their first iterations would be late, and .proto files take time to read.
   */
  leadMs(plan: Plan): number {
    if (plan.hasCode) return 0;
    const protosLeadMs = plan.protos === undefined ? 0 : PROTOS_LEAD_MS;
    const arrivalsLeadMs = plan.scenarios.some(({ executor }) => "curve" in executor) ? ARRIVALS_LEAD_MS : 0;
    return Math.max(arrivalsLeadMs, protosLeadMs, precompileLeadMs(plan, this.#options.workers));
  }

  /** Starts a run. For a run that is already known, updates the rate, the end and this agent's part of the load. */
  assign(assignment: Assignment): void {
    const { run, plan, setupData } = assignment;
    if (this.#closing.signal.aborted || this.#finished.has(run)) return;
    const known = this.#inputs.get(run) ?? this.#options.inputsOf?.(run, plan) ?? NO_INPUTS;
    const hasSamples = this.#options.wantsSamples?.(plan) ?? false;
    const inputs = { ...known, setupData: setupData ?? known.setupData, hasSamples };
    const isNew = !this.#inputs.has(run);
    this.#inputs.set(run, inputs);
    if (isNew) this.#contention.begin(run, assignment.startAtMs);
    const engine = this.#processEngineOf(plan);
    if (engine === null) this.#flows.assign(assignment, { inputs, isResumed: false });
    else engine.assign(assignment, inputs);
    if (engine === null) this.#expectsFlows &&= !isNew;
    if (isNew) this.#checkVus(assignment);
  }

  /** Takes arrivals for which another agent had no free VU. An engine ignores those of a run that it does not have. */
  takePass(pass: Pass): void {
    this.#flows.takePass(pass);
    this.#scripts?.takePass(pass);
  }

  /**
   * Runs the setup or teardown of a plan, even while the agent may not send load. Never rejects. A timeout, a crash or
   * `cancel` gives a failed result. If the script aborts the test, the result says so and `onAbort` is not called.
   */
  runPhase(phase: Phase, run: string, plan: Plan, inputs: RunInputs, cancel?: AbortSignal): Promise<PhaseResult> {
    const job = { phase, run, plan, inputs: { ...inputs, hasSamples: this.#options.wantsSamples?.(plan) ?? false } };
    const signal = AbortSignal.any([this.#closing.signal, ...(cancel === undefined ? [] : [cancel])]);
    const engine = this.#processEngineOf(plan);
    if (engine !== null) return engine.runPhase(job, signal);
    const { guard, onLog, onSamples } = this.#options;
    return runPhaseInThread(job, {
      guard,
      signal,
      onLog: (lines) => onLog?.(run, lines),
      onSamples: (batch) => onSamples?.(run, batch),
    });
  }

  /**
   * Sets the local time after which no load is sent, except by runs that ignore leases. Infinity means no limit.
   *
   * Each thread checks the lease before every batch and before every later request of an iteration. Arrivals wait a
   * second for a lapsed lease, and are skipped if other agents may own them. Iterations in progress wait for the renewal.
   */
  setLease(untilMs: number, shareKeptSinceMs?: number): void {
    this.#clock.setLease(untilMs, shareKeptSinceMs);
    for (const engine of this.#processEngines()) engine.sendClock();
  }

  /** Sets the offset of swarm time from local time for all threads. The offset is initially 0. */
  setClockOffset(offsetMs: number): void {
    this.#clock.setOffset(offsetMs);
    this.#flows.wake();
    for (const engine of this.#processEngines()) engine.sendClock();
  }

  /** Returns the measurements of every run that is running or about to start. Those of a script are up to 1 s old. */
  measure(): Measured[] {
    return [...this.#flows.measure(), ...this.#processEngines().flatMap((engine) => engine.measure())];
  }

  openCounts(): OpenCounts {
    const own = this.#flows.openCounts();
    if (this.#scripts === null) return own;
    const { open, made, requests } = this.#scripts.usage();
    return { open: own.open + open, made: own.made + made, requests: own.requests + requests };
  }

  /** Returns the memory that child processes use now, and the total CPU time of all child processes, even ended ones. */
  sandboxUsage(): Pick<Usage, "cpuSeconds" | "mainCpuSeconds" | "residentBytes"> {
    const usages = this.#processEngines().map((engine) => engine.usage());
    const sum = (key: keyof Usage): number => usages.reduce((total, usage) => total + (usage[key] ?? 0), 0);
    return {
      cpuSeconds: sum("cpuSeconds"),
      mainCpuSeconds: sum("mainCpuSeconds"),
      residentBytes: sum("residentBytes"),
    };
  }

  /**
   * Stops all threads immediately. Each unfinished run gets a final report, in which in-flight iterations count as
   * interrupted.
   */
  async close(): Promise<void> {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort();
    await Promise.all([this.#flows.close(), ...this.#processEngines().map((engine) => engine.close())]);
  }

  /** Warns if the VUs will not fit, going by what a simple VU of the tool needs. A sandbox measures its own VUs. */
  #checkVus(assignment: Assignment): void {
    const { run, plan } = assignment;
    const { cost, engine } = ENGINE_TOOLS.of(plan);
    const vuBytes = 1024 * ((cost?.vuKiB ?? 0) + tlsKiBOf(plan));
    const { workers, hasMesh = false } = this.#options;
    // A sandbox is a process of its own, so the mesh takes none of its descriptors.
    const maxConnections = connectionsWithin(this.#machine.files, workers, hasMesh && !plan.runsInSandbox);
    this.#memory.measure();
    const texts = [
      plan.runsInSandbox ? null : memoryWarning(assignment, vuBytes, this.#budget.spareBytes),
      engine === undefined ? connectionsWarning(assignment, maxConnections) : null,
    ];
    // Log in a microtask, because the caller may be the core, which is not re-entrant.
    for (const text of texts)
      if (text !== null) queueMicrotask(() => this.#options.onLog?.(run, [{ level: "warn", text }]));
  }

  async #stopIdleThreads(): Promise<void> {
    if (!this.#expectsFlows) await this.#flows.stopIfIdle();
  }

  #processEngines(): ProcessEngine[] {
    return [this.#scripts, ...this.#toolEngines.values()].filter((engine) => engine !== null);
  }

  /** Returns null for a plan that runs in the threads of this process. */
  #processEngineOf(plan: Plan): ProcessEngine | null {
    const { engine } = ENGINE_TOOLS.of(plan);
    if (engine === undefined) return plan.runsInSandbox ? this.#scriptEngine() : null;
    return this.#toolEngines.getOrInsertComputed(plan.kind, () => engine()({ ...this.#options, clock: this.#clock }));
  }

  #scriptEngine(): ScriptEngine {
    const sandbox = require("./sandbox/script-engine.ts") as typeof import("./sandbox/script-engine.ts");
    return (this.#scripts ??= new sandbox.ScriptEngine({
      ...this.#options,
      clock: this.#clock,
      limits: this.#machine,
    }));
  }

  #onDone(run: string): void {
    // Threads that have filled much of the memory would leave the next run short of it.
    const isFilled = residentBytes() > this.#budget.spareBytes;
    clearTimeout(this.#idleTimer);
    this.#idleTimer = setTimeout(() => void this.#stopIdleThreads(), isFilled ? 0 : IDLE_THREADS_MS).unref();
    this.#inputs.delete(run);
    this.#finished.add(run);
    if (this.#finished.size > MAX_FINISHED_RUNS) this.#finished.delete(this.#finished.values().next().value!);
  }
}
