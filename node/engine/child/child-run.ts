// Manages one run of a test on this agent. It starts the child processes, and replaces any that dies during the load.

import { LoadswarmError } from "../../common/errors.ts";
import { type GuardPolicy, TargetGuard } from "../../net/guard.ts";
import type { Assignment } from "../../plan/schedule/schedule.ts";
import type { AbortKind } from "../../plan/types.ts";
import { monotonicMs, type SharedClock } from "../../timing/clock.ts";
import type { Mailbox } from "../mailbox/mailbox.ts";
import type { Measured } from "../recording/report.ts";
import { listedReason, unsentReason } from "../recording/unsent.ts";
import { type LogLine, type PhaseResult, type RunInputs } from "../resources.ts";
import type { EngineListener } from "../threads/listener.ts";
import { cleanerOf, RunLog } from "../threads/log.ts";
import type { PhaseJob } from "../threads/phase.ts";
import type { ToolEngineOptions } from "../threads/process-engine.ts";
import { ChildLoad } from "./child-load.ts";
import { ChildPhase, setupDataOf } from "./child-phase.ts";
import { isAboutNumbers } from "./child-ranges.ts";
import type { ChildBatch, ChildTest, RunControl } from "./contract.ts";
import { Restarts } from "./supervision.ts";
import { Worker } from "./worker.ts";

/** Even when a run is interrupted, its processes get this long to stop their users and send their last results. */
const MIN_GRACE_MS = 2000;

export interface ChildOptions extends EngineListener, Pick<ToolEngineOptions, "share"> {
  readonly member: string;
  readonly clock: SharedClock;
  readonly guard: GuardPolicy;
  mailboxOf?(run: string): Mailbox | null;
}

export class ChildRun implements RunControl {
  /** Resolves when all processes have loaded the test, and rejects if this agent cannot run it. */
  readonly ready: Promise<void>;
  /** Resolves when no process is left and the final report, if any, has been made. */
  readonly ended: Promise<void>;
  isEnding = false;
  readonly #run: string;
  readonly #options: ChildOptions;
  readonly #test: ChildTest;
  readonly #workers: (Worker | null)[];
  readonly #log: RunLog;
  readonly #clean = cleanerOf();
  readonly #refused = new Set<string>();
  readonly #end = Promise.withResolvers<void>();
  readonly #restarts: Restarts[];
  readonly #mailbox: Mailbox | null;
  #isFollowed = true;
  #killTimer: NodeJS.Timeout | undefined;
  #killAtMs = Number.POSITIVE_INFINITY;
  /** The processes that were killed because the run had ended, which is no failure of the test. */
  readonly #killedAtEnd = new Set<Worker>();
  #load: ChildLoad | null = null;
  #phase: ChildPhase | null = null;
  #settled: Promise<void> | undefined;
  #isReleased = false;
  #pastCpuSeconds = 0;

  constructor(run: string, test: ChildTest, options: ChildOptions) {
    this.#run = run;
    this.#options = options;
    this.#test = test;
    this.#log = new RunLog((lines) => options.onLog?.(run, lines));
    this.ended = this.#end.promise;
    this.#mailbox = options.mailboxOf?.(run) ?? null;
    if (this.#mailbox !== null) this.#connect(this.#mailbox);
    this.#restarts = Array.from({ length: test.processes }, () => new Restarts());
    const workers = this.#restarts.map((_, index) => this.#start(index));
    this.#workers = [...workers];
    this.ready = Promise.all(workers.map(({ ready }) => ready)).then(
      async ([hosts]) => {
        await checkHosts(test, hosts!, options.guard);
        await test.settle?.("loaded");
      },
      (error: Error) => Promise.reject(new Error(test.shown(error.message))),
    );
    this.ready.catch(() => this.release());
  }

  assign(assignment: Assignment, inputs: RunInputs): void {
    const { member, clock } = this.#options;
    // The start time can change if two agents published the plan at once. A run that has begun ignores the change.
    const known = this.#load;
    if (known !== null && (assignment.startAtMs === known.startAtMs || clock.nowMs() >= known.startAtMs))
      return known.assign(assignment);
    known?.cancel();
    const onEnding = (graceMs: number): void => this.#endWithin(Math.max(MIN_GRACE_MS, graceMs));
    let setupData: string | null;
    try {
      setupData = setupDataOf(this.#test, inputs);
    } catch (error) {
      return queueMicrotask(() => this.#abort(`the result of setup cannot be used: ${(error as Error).message}`));
    }
    const load = new ChildLoad(assignment, this.#test, { member, clock, listener: this.#options, setupData, onEnding });
    this.#load = load;
    for (const [index, worker] of this.#workers.entries()) if (worker?.isReady) load.attach(index, worker);
    load.assign(assignment);
  }

  /** Runs setup or teardown in the first process. Rejects if that process has ended or fails to start. */
  async runPhase(job: PhaseJob, signal: AbortSignal): Promise<PhaseResult> {
    await this.ready;
    const [worker = null] = this.#workers;
    if (worker === null) throw new Error(`${this.#test.subject}'s process has ended`);
    await worker.ready;
    signal.throwIfAborted();
    const phase = (this.#phase = new ChildPhase(job, this.#test, worker, signal));
    const result = await phase.result;
    if (this.#phase === phase) this.#phase = null;
    this.#log.flush();
    return result;
  }

  /** Ends the processes now if no load is assigned. Otherwise they end when the load does. */
  release(): void {
    this.#isReleased = true;
    if (this.#load !== null) return;
    if (this.#test.hasTeardown) this.broadcast({ kind: "exit" });
    this.#endWithin(this.#test.hasTeardown ? MIN_GRACE_MS : 0);
  }

  sendClock(): void {
    this.#load?.sendLease();
  }

  measure(): Measured[] {
    return this.#load === null ? [] : [this.#load.measure()];
  }

  usage(): { cpuSeconds: number; residentBytes: number } {
    const sum = (key: "cpuSeconds" | "residentBytes"): number =>
      this.#workers.reduce((total, worker) => total + (worker?.last?.[key] ?? 0), 0);
    return { cpuSeconds: this.#pastCpuSeconds + sum("cpuSeconds"), residentBytes: sum("residentBytes") };
  }

  /** Kills the run's processes, which are then started again as after a crash. */
  killProcesses(why: string): void {
    for (const worker of this.#workers) void worker?.process.kill(why);
  }

  close(): Promise<void> {
    this.release();
    this.#load?.end(false, MIN_GRACE_MS);
    this.#endWithin(MIN_GRACE_MS);
    return this.ended;
  }

  broadcast<M extends { readonly kind: string }>(message: M): void {
    for (const worker of this.#workers) if (worker?.isReady) worker.send(message);
  }

  retarget(change: (elapsedMs: number, isLate: boolean) => void): void {
    this.#load?.retarget(change);
  }

  #connect(mailbox: Mailbox): void {
    mailbox.onLetter = (letter) => {
      if (this.#test.onLetter?.(letter, this)) return;
      this.#workers[letter.process]?.process.send({ kind: "letter", data: letter.data });
    };
    if (this.#test.needsNoCommand) return;
    const timer = setInterval(() => {
      const isPresent = mailbox.isFollowed;
      if (isPresent === this.#isFollowed) return;
      this.#isFollowed = isPresent;
      for (const worker of this.#workers) worker?.send({ kind: "follower", isPresent });
      const text = `No command follows the run, so nobody gets the messages of ${this.#test.subject}.`;
      if (!isPresent) this.#log.say({ level: "warn", text });
    }, 1000).unref();
    void this.ended.then(() => clearInterval(timer));
  }

  #start(index: number): Worker {
    const { command, onOutput = (text: string) => this.#add(this.#test.lineOf?.(text) ?? { level: "info", text }) } =
      this.#test;
    const worker: Worker = new Worker(command, onOutput, (message) => {
      if (message.kind === "batch") this.#take(index, worker, message);
      else if (message.kind === "holds")
        this.#load?.hold(index, { sinceMs: message.sinceMs ?? Number.POSITIVE_INFINITY, vus: message.vus });
      else if (isAboutNumbers(message)) this.#load?.takeNumbers(message);
      else if (message.kind === "quit") this.#quit();
      else if (message.kind === "abort") this.#abort(message.reason);
      else if (message.kind === "unsent") this.#abort(unsentReason(message.name), "unsent");
      else if (message.kind === "listed") this.#abort(listedReason(message.names), "unsent");
      else if (message.kind === "phaseEnded") this.#phase?.take(message);
      else if (message.kind === "post") this.#mailbox?.post({ process: index, data: message.data }, message.isUrgent);
      else if (message.kind === "share")
        void this.#options.share?.(this.#run, message).then((values) => worker.send({ kind: "shared", ...values }));
      else this.#test.onMessage(message, index, this);
    });
    const setUp = (): void => {
      worker.send({ kind: "setup", ...this.#test.setup(index) });
      if (!this.#isFollowed) worker.send({ kind: "follower", isPresent: false });
    };
    if (this.#test.folder) this.#test.folder.ready.then(setUp, (error: Error) => worker.process.kill(error.message));
    else setUp();
    worker.ready.then(
      () => this.#load?.attach(index, worker),
      () => {},
    );
    void worker.process.ended.then((why) => this.#exited(index, worker, why));
    return worker;
  }

  #add({ level, text }: LogLine): void {
    this.#log.add({ level, text: this.#clean(this.#test.shown(text)) });
  }

  #take(index: number, worker: Worker, batch: ChildBatch): void {
    for (const line of batch.lines) this.#add(line);
    if (batch.leftOut > 0) this.#log.leaveOut(batch.leftOut);
    for (const host of batch.refused) {
      if (!this.#refused.has(host)) this.#add({ level: "error", text: notAllowed(this.#test, host) });
      this.#refused.add(host);
    }
    if (this.#phase !== null) this.#phase.take(batch);
    else if (this.#load) this.#load.take(index, worker, batch);
    // The first batch has what the test missed while it was loading, and can come while other agents still prepare.
    else this.#test.folder?.take(batch.uses, null);
    if (!batch.isLast) return;
    if (!this.#test.hasTeardown) return worker.expectExit();
    // Keep the process alive, because the teardown may need state that the load left in it.
    this.#finishLoad();
    if (this.#isReleased) this.release();
  }

  #abort(reason: string, why: AbortKind = "exception"): void {
    this.#options.onAbort?.(this.#run, this.#clean(this.#test.shown(reason)), why);
    this.#load?.end(false, MIN_GRACE_MS);
  }

  #quit(): void {
    this.#options.onQuit?.(this.#run);
    this.#load?.end(true);
  }

  #exited(index: number, worker: Worker, why: string): void {
    this.#workers[index] = null;
    this.#pastCpuSeconds += worker.last?.cpuSeconds ?? 0;
    const hasCrashed = worker.last?.isLast !== true && (this.#load !== null || (worker.isReady && !this.isEnding));
    const [name, cause] = [`${this.#test.subject}'s process`, this.#clean(this.#test.shown(worker.process.cause))];
    this.#load?.detach(index, hasCrashed && !this.#killedAtEnd.has(worker) ? cause : null);
    const restart = (): void => void (this.#workers[index] = this.#start(index));
    const isReplaced = !this.isEnding && this.#restarts[index]!.schedule(restart);
    if (hasCrashed) {
      const next = isReplaced ? " It is started again, and its users count as lost meanwhile." : "";
      const text = `${name} has ended: ${this.#test.shown(why)}.${next}`;
      this.#log.say({ level: "error", text });
      this.#options.onError(new LoadswarmError("SCRIPT_FAILED", text, "See the log of the run."));
    }
    if (this.isEnding) return this.#finishIfIdle();
    if (isReplaced) return;
    void this.close();
    this.#options.onAbort?.(this.#run, `${name} kept ending (${cause})`, "exception");
  }

  /** Kills the processes after `graceMs`, or sooner if an earlier call has set an earlier deadline. */
  #endWithin(graceMs: number): void {
    this.isEnding = true;
    for (const restarts of this.#restarts) restarts.cancel();
    for (const worker of this.#workers) if (worker?.isReady === false) this.#killAtEnd(worker, "its run is over");
    const kill = (): void => {
      for (const worker of this.#workers)
        if (worker !== null) this.#killAtEnd(worker, "its users did not stop in time");
    };
    this.#killAtMs = Math.min(this.#killAtMs, monotonicMs() + graceMs);
    clearTimeout(this.#killTimer);
    this.#killTimer = setTimeout(kill, Math.max(0, this.#killAtMs - monotonicMs())).unref();
    setImmediate(() => this.#finishIfIdle());
  }

  #killAtEnd(worker: Worker, why: string): void {
    this.#killedAtEnd.add(worker);
    void worker.process.kill(why);
  }

  #finishIfIdle(): void {
    if (this.#workers.some((worker) => worker !== null)) return;
    const finish = (): void => {
      this.#test.remove();
      this.#finishLoad();
      this.#end.resolve();
    };
    // A process may write the rest of its files only when it exits.
    this.#settled ??= this.#load === null ? undefined : this.#test.settle?.("ended");
    if (this.#settled === undefined) finish();
    else void this.#settled.then(finish);
  }

  #finishLoad(): void {
    clearTimeout(this.#killTimer);
    this.#killAtMs = Number.POSITIVE_INFINITY;
    const load = this.#load;
    this.#load = null;
    this.#log.flush();
    load?.finish();
  }
}

function notAllowed({ subject }: ChildTest, host: string): string {
  return `${subject.replace("the", "The")} connects to ${host}, which is not allowed. If you may test that host, allow it with --allow-target ${host}`;
}

/** Throws if the guard refuses a host. A name that does not resolve passes, and its requests fail later instead. */
async function checkHosts(test: ChildTest, hosts: readonly string[], policy: GuardPolicy): Promise<void> {
  const guard = new TargetGuard(policy);
  for (const host of hosts) {
    const name = URL.parse(host.includes("://") ? host : `tcp://${host}`)?.hostname.replace(/^\[(.*)\]$/, "$1");
    if (!name) continue;
    const error = await new Promise((done) => guard.lookup(name, { all: true }, done));
    if ((error as { kind?: string } | null)?.kind === "blocked") throw new Error(notAllowed(test, name));
  }
}
