// One run of a script on this agent. It has one sandbox at a time, and starts another if that dies under load.

import { isDeepStrictEqual } from "node:util";
import { LoadswarmError } from "../../common/errors.ts";
import { phaseTimeoutMs } from "../../plan/phase-limits.ts";
import { endMs } from "../../plan/schedule/duration.ts";
import { NOTHING_HELD } from "../../plan/schedule/moving-vus.ts";
import { type Assignment, losesPositions, mergeSegments } from "../../plan/schedule/schedule.ts";
import type { Pass } from "../../plan/schedule/vu-passing.ts";
import type { Plan } from "../../plan/types.ts";
import type { SharedClock } from "../../timing/clock.ts";
import type { RunBrowser } from "../browser/run-browser.ts";
import { Restarts } from "../child/supervision.ts";
import type { Measured } from "../recording/report.ts";
import type { BrowserIdentity, PhaseResult, RunInputs } from "../resources.ts";
import { interruptedText } from "../threads/crash-report.ts";
import type { EngineListener } from "../threads/listener.ts";
import type { PhaseJob } from "../threads/phase.ts";
import type { EngineSandbox } from "./engine-sandbox.ts";
import type { FromSandbox } from "./messages.ts";
import { RunResults } from "./run-results.ts";

export interface ScriptRunHost {
  readonly member: string;
  readonly clock: SharedClock;
  readonly listener: EngineListener;
  newSandbox(): EngineSandbox;
  newBrowser(plan: Plan, files: RunInputs["files"]): RunBrowser;
  /** Reports that the run needs no sandbox any more. */
  onIdle(run: string): void;
}

/** The load of the run, from its first assignment to its final report. */
interface Load {
  /**
   * `segments` also keeps this agent's past shares of the load. A restarted sandbox needs the share at each scenario's
   * start.
   */
  assignment: Assignment;
  inputs: RunInputs;
  readonly results: RunResults;
  isResumed: boolean;
  isAborted: boolean;
  readonly restarts: Restarts;
}

export class ScriptRun {
  readonly #run: string;
  readonly #host: ScriptRunHost;
  #sandbox: EngineSandbox | null = null;
  #browser: RunBrowser | null = null;
  #ofBrowser: { readonly browser?: BrowserIdentity } = {};
  #load: Load | null = null;
  #phases = 0;
  /** True from `prepare` to `release`. The sandbox then stays alive between the setup, the load and the teardown. */
  #isHeld = false;
  #isClosed = false;

  constructor(run: string, host: ScriptRunHost) {
    this.#run = run;
    this.#host = host;
  }

  async prepare(plan: Plan, { files, ...inputs }: RunInputs): Promise<void> {
    this.#isHeld = true;
    const sandbox = this.#running();
    if (plan.program === "browser") {
      this.#browser ??= this.#host.newBrowser(plan, files);
      this.#browser.onMessage = (message) => this.#sandbox?.process.send({ kind: "browser", message });
      this.#ofBrowser = { browser: await this.#browser.start() };
    }
    return sandbox.prepare({ run: this.#run, plan, inputs: { ...inputs, ...this.#ofBrowser } }, files);
  }

  followMemory(freeBytes: number): void {
    this.#browser?.send({ kind: "memory", freeBytes });
  }

  release(): void {
    this.#isHeld = false;
    this.#endIfIdle();
  }

  assign(assignment: Assignment, inputs: RunInputs): void {
    const load = (this.#load ??= {
      assignment,
      inputs,
      results: new RunResults(assignment, this.#host.member),
      isResumed: false,
      isAborted: false,
      restarts: new Restarts(),
    });
    // A run that has begun ignores a changed start time. The engine in the sandbox applies the same rule.
    const hasBegun = this.#host.clock.nowMs() >= load.assignment.startAtMs;
    const { startAtMs } = hasBegun ? load.assignment : assignment;
    const before = load.assignment;
    const segments = mergeSegments(before.segments, assignment.segments);
    load.assignment = { ...assignment, startAtMs, segments };
    load.inputs = inputs;
    if (load.restarts.isWaiting) return;
    this.#send(load, { ...assignment, startAtMs });
    // A stalled sandbox may use its old share for as long as the leases that were sent before this assignment last, so
    // peers must not hear of a loss within that time yet. A later loss is safe, because every later lease follows the
    // assignment to the sandbox, and from there to each load thread.
    const sandbox = this.#running();
    const isScaled = !isDeepStrictEqual(before.factors, assignment.factors);
    const untilMs = assignment.ignoresLease === true ? Number.POSITIVE_INFINITY : sandbox.leasedUntilMs;
    if (isScaled || losesPositions(before.segments, segments, this.#host.clock.nowMs(), untilMs))
      this.#host.listener.onReleasing?.(sandbox.catchUp(untilMs));
  }

  /** Is undefined while the run has no sandbox. */
  get usage(): EngineSandbox["process"]["usage"] | undefined {
    return this.#sandbox?.process.usage;
  }

  takePass(pass: Pass): void {
    this.#sandbox?.process.send({ kind: "pass", pass });
  }

  async runPhase(job: PhaseJob, signal: AbortSignal): Promise<PhaseResult> {
    this.#phases++;
    const result = await this.#running().runPhase(job, signal);
    this.#phases--;
    this.#endIfIdle();
    return result;
  }

  measure(): Measured[] {
    return this.#load === null ? [] : [this.#load.results.measure(this.#load.assignment)];
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#sandbox?.close();
    await this.#browser?.end();
    if (this.#load !== null) this.#giveUp(this.#load);
  }

  #running(): EngineSandbox {
    if (this.#sandbox !== null) return this.#sandbox;
    const sandbox = this.#host.newSandbox();
    sandbox.onMessage = (message) => this.#receive(message);
    void sandbox.process.ended.then((why) => this.#died(why));
    return (this.#sandbox = sandbox);
  }

  #send({ inputs: { files, ...inputs }, isResumed }: Load, assignment: Assignment): void {
    const all = { ...inputs, ...this.#ofBrowser };
    this.#running().process.send({ kind: "assign", assignment, inputs: all, isResumed }, files);
  }

  #receive(message: FromSandbox): void {
    const { listener } = this.#host;
    const load = this.#load;
    if (message.kind === "log") listener.onLog?.(this.#run, message.lines);
    else if (message.kind === "samples") listener.onSamples?.(this.#run, message.batch);
    else if (message.kind === "browser") this.#browser?.send(message.message);
    else if (message.kind === "holds") listener.onHolds?.(this.#run, message.holds);
    else if (message.kind === "vus") listener.onVuEvent?.(message.event);
    else if (message.kind === "error") listener.onError(new Error(message.message));
    else if (message.kind === "abort" && load !== null) {
      load.isAborted = true;
      listener.onAbort?.(this.#run, message.reason, message.why);
    } else if (message.kind === "report" && load !== null) {
      const snapshot = load.results.take(message);
      if (snapshot.done) this.#load = null;
      listener.onSnapshot(snapshot);
      if (snapshot.done) this.#finished(load);
    }
  }

  /** Handles the death of a sandbox. The summary counts the time from its last report until the restart as lost. */
  #died(why: string): void {
    this.#sandbox = null;
    void this.#browser?.end();
    const load = this.#load;
    if (load === null) return;
    const { clock, listener } = this.#host;
    listener.onHolds?.(this.#run, NOTHING_HELD);
    const interrupted = load.results.abandon();
    if (interrupted > 0 && !this.#isClosed) load.results.countCrash();
    const cost = interruptedText(interrupted);
    const text = `the process of the script has ended, which interrupted ${cost} and lost up to 1 s of results: ${why}`;
    listener.onLog?.(this.#run, [{ level: "error", text }]);
    listener.onError(new LoadswarmError("INTERNAL", text, "If this repeats, give the agent more memory."));
    const { startAtMs, endAtMs, plan } = load.assignment;
    const isOver = clock.nowMs() >= Math.min(endAtMs, startAtMs + endMs(plan));
    if (isOver || load.isAborted || this.#isClosed) return this.#giveUp(load);
    load.isResumed ||= clock.nowMs() >= startAtMs;
    if (!load.restarts.schedule(() => this.#send(load, load.assignment))) {
      listener.onAbort?.(this.#run, `the script's process kept ending (${why})`, "exception");
      return this.#giveUp(load);
    }
    listener.onSnapshot({ ...load.results.snapshot(clock.nowMs(), false), hasDied: true });
  }

  #giveUp(load: Load): void {
    load.restarts.cancel();
    this.#load = null;
    this.#host.listener.onSnapshot(load.results.snapshot(this.#host.clock.nowMs(), true));
    this.#finished(load);
  }

  #finished({ results, assignment }: Load): void {
    void this.#browser?.end();
    this.#host.listener.onFinished?.(results.measure(assignment));
    if (phaseTimeoutMs(assignment.plan, "teardown") === null) this.#isHeld = false;
    this.#endIfIdle();
  }

  #endIfIdle(): void {
    if (this.#isHeld || this.#load !== null || this.#phases > 0) return;
    void this.#sandbox?.process.kill("its run is over");
    this.#host.onIdle(this.#run);
  }
}
