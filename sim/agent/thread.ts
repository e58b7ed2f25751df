// A load thread in virtual time. It runs the production scheduler and executors, and only stands in for Node's part.

import type { WorkerLoad } from "../../node/engine/executors/scenario.ts";
import type { MonitoredThread } from "../../node/engine/recording/diagnosis.ts";
import type { SessionContext } from "../../node/engine/session/context.ts";
import type { Runner } from "../../node/engine/session/runner.ts";
import type { FromWorker, StartMessage, ToWorker } from "../../node/engine/threads/messages.ts";
import { type RunDeps, RunLoad } from "../../node/engine/threads/run.ts";
import { SAMPLE_MS, saturationSampler } from "../../node/engine/threads/saturation.ts";
import { Scheduler } from "../../node/engine/threads/scheduler.ts";
import { PAUSE_SAMPLE_MS } from "../../node/metrics/series/series.ts";
import { SharedClock } from "../../node/timing/clock.ts";
import type { watchPauses } from "../../node/timing/stalls.ts";
import { KIND } from "../base/event-kinds.ts";
import type { EventQueue } from "../base/queue.ts";
import type { LocalClock } from "./clock.ts";
import { type Later, timersOf } from "./timers.ts";

export interface ThreadOptions {
  readonly queue: EventQueue;
  readonly clock: LocalClock;
  /** The memory of the agent's `SharedClock`. */
  readonly memory: SharedArrayBuffer;
  readonly watchesTarget?: boolean;
  notify(message: FromWorker): void;
  runnerOf(thread: Thread, start: StartMessage, context: SessionContext): Runner;
}

export class Thread {
  readonly clock: SharedClock;
  readonly notify: ThreadOptions["notify"];
  /** The virtual time until which the thread cannot run. It is Infinity once the process has ended. */
  pausedUntilMs = 0;
  readonly #options: ThreadOptions;
  readonly #inbox: ToWorker[] = [];
  readonly #worker: WorkerLoad = { inFlight: 0, starts: 0 };
  readonly #scheduler: Scheduler;
  readonly #deps: Omit<RunDeps, "runners">;
  #computesUntilMs = 0;
  #busyMs = 0;

  constructor(options: ThreadOptions) {
    const { memory, notify } = options;
    const clock = (this.clock = new SharedClock(0, memory, () => options.clock.at(this.nowMs)));
    const loop = {
      ...timersOf(this.later),
      busyMs: () => this.#busyMs,
      beforeWork: () => {},
      afterWork: (beganMs: number) => clock.monotonicMs() - beganMs,
    };
    const finish = (load: RunLoad): void => {
      const { run } = load;
      if (options.watchesTarget) load.close();
      this.#scheduler.runs.delete(run);
      notify({ kind: "finished", run });
    };
    this.#options = options;
    this.notify = notify;
    this.#scheduler = new Scheduler({ clock, loop, receiveNext: () => this.#receiveNext(), finish });
    // Only a runner would use the protocols, and the simulator's send nothing.
    this.#deps = { protocols: null as never, worker: this.#worker, clock, loop, wake: this.#scheduler.wake, notify };
  }

  /** The virtual time. While the thread computes, it is ahead of the rest of the world. */
  get nowMs(): number {
    return Math.max(this.#options.queue.nowMs, this.#computesUntilMs);
  }

  readonly later: Later = (call, delayMs) => {
    const { queue } = this.#options;
    const attempt = (): void => {
      const freeMs = Math.max(this.pausedUntilMs, this.#computesUntilMs);
      if (freeMs <= queue.nowMs) call();
      else if (freeMs < Number.POSITIVE_INFINITY) queue.push(freeMs, KIND.call, null, attempt);
    };
    queue.push(this.nowMs + delayMs, KIND.call, null, attempt);
  };

  readonly performance: MonitoredThread["performance"] = {
    eventLoopUtilization: (now = { idle: this.nowMs - this.#busyMs, active: this.#busyMs, utilization: 0 }, before) => {
      const [idle, active] = [now.idle - (before?.idle ?? 0), now.active - (before?.active ?? 0)];
      return { idle, active, utilization: active / (idle + active) || 0 };
    },
  };

  compute(forMs: number): void {
    if (this.#busyMs === 0) this.#watchSaturation(saturationSampler(this.#worker, this.#deps));
    this.#computesUntilMs = this.nowMs + forMs;
    this.#busyMs += forMs;
  }

  post(message: ToWorker): void {
    if (this.#inbox.push(message) === 1) this.later(this.#scheduler.turn, 0);
  }

  readonly #watchPauses: typeof watchPauses = (onSample) => {
    let isStopped = false;
    const sampleAfter = (sinceMs: number): void =>
      this.later(() => {
        if (isStopped) return;
        onSample(this.nowMs - sinceMs, Math.max(0, this.pausedUntilMs - sinceMs - PAUSE_SAMPLE_MS));
        sampleAfter(this.nowMs);
      }, PAUSE_SAMPLE_MS);
    sampleAfter(this.nowMs);
    return () => void (isStopped = true);
  };

  #watchSaturation(sample: () => void): void {
    this.later(() => {
      sample();
      this.#watchSaturation(sample);
    }, SAMPLE_MS);
  }

  #receiveNext(): boolean {
    const message = this.#inbox.shift();
    if (message?.kind === "start") {
      const runners = () => (context: SessionContext) => this.#options.runnerOf(this, message, context);
      const load = new RunLoad(message, { ...this.#deps, runners });
      this.#scheduler.runs.set(message.run, load);
      if (this.#options.watchesTarget) load.recordPauses(this.#watchPauses);
    } else if (message !== undefined) this.#scheduler.deliver(message);
    return message !== undefined;
  }
}
