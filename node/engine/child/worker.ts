// One process of a run, from its start to its end. It is killed if it hangs.

import type { EventLoopUtilization } from "node:perf_hooks";
import { monotonicMs } from "../../timing/clock.ts";
import type { MonitoredThread } from "../recording/diagnosis.ts";
import type { ChildBatch, FromChild } from "./contract.ts";
import { type Command, MessageProcess, type OnOutput } from "./process.ts";

/** A process that runs users counts as hung after this much silence. The limit allows for tasks that block briefly. */
const MAX_SILENT_SECONDS = 10;
/** A longer limit applies while a test loads, starts or ends, because that code often blocks, e.g. to fill a database. */
const MAX_SILENT_SECONDS_WITHOUT_USERS = 300;
/** After sending its last results, a process has this long to close its files and run its exit handlers. */
const EXIT_MS = 2000;

export class Worker implements MonitoredThread {
  /** Resolves to the hosts of the test when it has loaded, and rejects with the reason if it cannot. */
  readonly ready: Promise<readonly string[]>;
  readonly process: MessageProcess<FromChild>;
  isReady = false;
  isEnding = false;
  /** The latest report of results from the process, or null. */
  last: ChildBatch | null = null;
  /** A lower bound on how far the child's clock is ahead of this process's monotonic clock. */
  #aheadMs = Number.NEGATIVE_INFINITY;
  #isStarting = false;
  #time = { idle: 0, active: 0, utilization: 0 };

  readonly performance = {
    eventLoopUtilization: (now = this.#time, before?: EventLoopUtilization): EventLoopUtilization => {
      if (before === undefined) return now;
      const [idle, active] = [now.idle - before.idle, now.active - before.active];
      // If the process sent no results, it counts as fully busy, unless its users have yet to start or are ending.
      const whenSilent = this.#hasUsers() || (this.#isStarting && !this.isEnding) ? 1 : 0;
      return { idle, active, utilization: idle + active === 0 ? whenSilent : active / (idle + active) };
    },
  };

  constructor(command: Command, onOutput: OnOutput, onMessage: (message: FromChild) => void) {
    const ready = Promise.withResolvers<readonly string[]>();
    this.process = new MessageProcess(command, onOutput, (message: FromChild) => {
      if ("atMs" in message) this.#aheadMs = Math.max(this.#aheadMs, message.atMs - monotonicMs());
      if (message.kind === "failed") {
        const place = message.file === null ? "" : ` (${[message.file, message.line ?? []].flat().join(":")})`;
        return void this.process.kill(message.message + place);
      }
      if (message.kind === "ready") {
        this.isReady = true;
        return ready.resolve(message.hosts);
      }
      if (message.kind === "batch") this.#took(message);
      if (message.kind === "starting") this.#isStarting = true;
      else if (message.kind !== "alive") onMessage(message);
    });
    this.process.killIfSilent(() => (this.#hasUsers() ? MAX_SILENT_SECONDS : MAX_SILENT_SECONDS_WITHOUT_USERS));
    void this.process.ended.then((why) => ready.reject(new Error(why)));
    this.ready = ready.promise;
  }

  /** Sends a message. It replaces any queued message of the same `kind`, because only the latest one matters. */
  send<M extends { readonly kind: string }>(message: M): void {
    this.isEnding ||= message.kind === "end";
    this.process.send(message, message.kind);
  }

  expectExit(): void {
    setTimeout(() => void this.process.kill("it has finished"), EXIT_MS).unref();
  }

  /** Converts a monotonic instant to the child's clock. The result may be slightly early, but is never late. */
  childMs(monotonic: number): number {
    return monotonic + this.#aheadMs;
  }

  monotonicOf(childMs: number): number {
    return childMs - this.#aheadMs;
  }

  #hasUsers(): boolean {
    return this.last?.hasStarted === true && !this.isEnding;
  }

  #took(batch: ChildBatch): void {
    this.last = batch;
    const { idle, active } = this.#time;
    this.#time = { idle: idle + batch.elapsedMs - batch.busyMs, active: active + batch.busyMs, utilization: 0 };
  }
}
