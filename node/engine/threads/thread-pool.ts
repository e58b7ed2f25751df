// Starts and watches the load threads of an agent, and replaces a thread that crashes or hangs.

import type { Worker } from "node:worker_threads";
import { Budget } from "../../budget/budget.ts";
import { OpenCount, type OpenCounts } from "../../budget/open-count.ts";
import { LoadswarmError } from "../../common/errors.ts";
import { monotonicMs } from "../../timing/clock.ts";
import type { MonitoredThread } from "../recording/diagnosis.ts";
import { lowerHelperThreads } from "./helper-threads.ts";
import type { FromWorker, ToWorker, WorkerSettings } from "./messages.ts";
import { spawnThread, type SpawnWorker } from "./spawn.ts";
import { PULSE_BYTES, RUN_MARK, Watchdog, type Watched } from "./watchdog.ts";

/** A thread is replaced no sooner than this after it was spawned, which prevents a tight crash loop. */
const RESPAWN_INTERVAL_MS = 1000;
/** `prepare` rejects if a thread and its replacements crash this many times before any of them becomes ready. */
const MAX_STARTUP_CRASHES = 3;

const FLOW_HUNG = "it hung; check whether the regular expression of a capture backtracks endlessly";
const SCRIPT_HUNG = "the script ran for 5 s or more without waiting for anything; look for an endless loop";

/** A position in the pool. The slot persists when its thread is replaced. */
interface Slot {
  readonly index: number;
  worker: Worker | null;
  readonly posted: Int32Array;
  spawnedAtMs: number;
  respawn: NodeJS.Timeout | null;
  /** Resolves when the first thread in this slot becomes ready. */
  readonly ready: PromiseWithResolvers<void>;
  /** Why the current thread is ending, if that is known. */
  failure: Error | null;
  /** True if the current thread is ending for a reason that has nothing to do with what it was doing. */
  isDismissed: boolean;
  /** Holds the mark of the run that the current thread has last worked for (session/pulse.ts). */
  runMark: Int32Array;
  /** The number of threads that have crashed in this slot. */
  crashes: number;
  isRetired: boolean;
  /** The connection and request counters, which accumulate over all threads that have run in this slot. */
  readonly connections: OpenCount;
}

export interface ThreadPoolOptions {
  readonly workers: number;
  readonly settings: Omit<WorkerSettings, "pulse" | "posted" | "connections" | "index">;
  onMessage(index: number, message: FromWorker): void;
  /** Reports that a thread has exited, which has ended all of its connections and iterations. `mark` is that of the run to blame. */
  onCrash(index: number, why: string, mark: number | null): void;
  /** Reports that a replacement thread has been spawned. The new thread knows of no runs yet. */
  onReplaced(index: number): void;
  onError(error: Error): void;
}

/** The simulator has threads of its own. */
export type LoadThreads = Pick<ThreadPool, keyof ThreadPool>;

export class ThreadPool {
  /** The number of threads, whether or not they have started. It may not fall below the number that have. */
  count: number;
  readonly #options: ThreadPoolOptions;
  readonly #spawn: SpawnWorker;
  readonly #watchdog = new Watchdog();
  #slots: readonly Slot[] = [];
  /** The connections that were made by threads that `stop` has ended. */
  #madeBefore = 0;
  #closed = false;

  /** No thread is spawned until `start` is called. */
  constructor(options: ThreadPoolOptions, spawn: SpawnWorker = spawnThread) {
    this.#spawn = spawn;
    this.#options = options;
    this.count = options.workers;
  }

  /** Spawns the threads that are not running yet. */
  start(): void {
    if (this.#slots.length >= this.count || this.#closed) return;
    // Skip this in a sandbox, which may not read /proc. The agent lowers the priority of a sandbox's threads instead.
    if (!this.#options.settings.runsScripts) lowerHelperThreads();
    this.#slots = Array.from({ length: this.count }, (_, index) => this.#slots[index] ?? this.#slot(index));
  }

  /** Starts the threads and resolves when all are ready. Rejects if one cannot be started. */
  async prepare(): Promise<void> {
    this.start();
    await Promise.all(this.#slots.map((slot) => slot.ready.promise));
  }

  /** Sends a message to a thread. The message is discarded if the thread is being replaced. */
  post(index: number, message: ToWorker): void {
    const slot = this.#slots[index];
    if (!slot?.worker) return;
    Atomics.add(slot.posted, 0, 1);
    slot.worker.postMessage(message, []);
  }

  /** Returns the thread in a slot, or null while it is being replaced. */
  at(index: number): Worker | null {
    return this.#slots[index]?.worker ?? null;
  }

  runMarkOf(index: number): number {
    return this.#slots[index]?.runMark[0] ?? 0;
  }

  monitorOf(index: number): MonitoredThread | null {
    return this.at(index);
  }

  /** Returns the numbers of open connections, of connections made since the start, and of requests in flight. */
  openCounts(): OpenCounts {
    const sum = (of: (count: OpenCount) => number) =>
      this.#slots.reduce((total, slot) => total + of(slot.connections), 0);
    return {
      open: sum((count) => count.open),
      made: this.#madeBefore + sum((count) => count.made),
      requests: sum((count) => count.requests),
    };
  }

  /** Ends a thread for good. That does not count as a crash. */
  async retire(index: number): Promise<void> {
    const slot = this.#slots[index]!;
    slot.isRetired = true;
    await slot.worker?.terminate();
    slot.worker = null;
  }

  replaceAll(why: string): void {
    for (const slot of this.#slots) {
      slot.isDismissed ||= slot.failure === null;
      end(slot, why);
    }
  }

  /** Ends all threads, until `start` is called again. */
  async stop(): Promise<void> {
    const slots = this.#slots;
    this.#madeBefore = this.openCounts().made;
    this.#slots = [];
    for (const slot of slots) {
      slot.isRetired = true;
      slot.ready.resolve();
      if (slot.respawn !== null) clearTimeout(slot.respawn);
    }
    await Promise.all(slots.map(async ({ worker }) => worker?.terminate()));
  }

  close(): Promise<void> {
    this.#closed = true;
    this.#watchdog.stop();
    return this.stop();
  }

  #slot(index: number): Slot {
    const slot: Slot = {
      index,
      worker: null,
      posted: new Int32Array(new SharedArrayBuffer(4)),
      spawnedAtMs: 0,
      respawn: null,
      ready: Promise.withResolvers(),
      failure: null,
      isDismissed: false,
      runMark: new Int32Array(1),
      crashes: 0,
      isRetired: false,
      connections: new OpenCount(),
    };
    // Suppress an unhandled rejection, because crashes are also reported through `onError`.
    slot.ready.promise.catch(() => {});
    this.#populate(slot);
    return slot;
  }

  #populate(slot: Slot): void {
    const { settings, onMessage } = this.#options;
    const pulse = new SharedArrayBuffer(PULSE_BYTES);
    const { index, posted, connections } = slot;
    posted[0] = 0;
    const worker = this.#spawn({ ...settings, index, pulse, posted, connections: connections.memory });
    slot.worker = worker;
    slot.spawnedAtMs = monotonicMs();
    slot.failure = null;
    slot.isDismissed = false;
    slot.runMark = new Int32Array(pulse).subarray(RUN_MARK);
    const watched: Watched = {
      pulse,
      isUp: false,
      cpuMs: () => worker.cpuUsage().then(({ user, system }) => (user + system) / 1000),
      hung: () => end(slot, settings.runsScripts ? SCRIPT_HUNG : FLOW_HUNG),
    };
    this.#watchdog.watch(watched);
    worker.on("message", (message: FromWorker) => {
      if (message.kind !== "ready") return onMessage(slot.index, message);
      watched.isUp = true;
      slot.ready.resolve();
    });
    worker.on("error", (error) => {
      slot.failure ??= error instanceof Error ? error : new Error(String(error));
    });
    worker.on("exit", (code) => {
      this.#watchdog.unwatch(watched);
      this.#crashed(slot, slot.failure ?? new Error(`load thread exited with code ${code}`));
    });
  }

  #crashed(slot: Slot, error: Error): void {
    slot.connections.endAll();
    new Budget(this.#options.settings.budget).setConnections(slot.index, 0);
    if (slot.isRetired) return;
    slot.worker = null;
    if (++slot.crashes >= MAX_STARTUP_CRASHES) slot.ready.reject(error);
    this.#options.onCrash(slot.index, error.message, slot.isDismissed ? null : slot.runMark[0]!);
    const message = `load thread ${slot.index + 1} crashed and is replaced: ${error.message}`;
    const hint = "If this repeats, run the agent with fewer --workers or a smaller plan.";
    const waitMs = slot.spawnedAtMs + RESPAWN_INTERVAL_MS - monotonicMs();
    slot.respawn = setTimeout(() => this.#respawn(slot), Math.max(0, waitMs));
    this.#options.onError(new LoadswarmError("INTERNAL", message, hint, error));
  }

  #respawn(slot: Slot): void {
    slot.respawn = null;
    this.#populate(slot);
    this.#options.onReplaced(slot.index);
  }
}

function end(slot: Slot, why: string): void {
  slot.failure ??= new Error(why);
  void slot.worker?.terminate();
}
