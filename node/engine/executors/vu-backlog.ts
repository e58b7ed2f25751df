// Keeps the arrivals that find no free VU only because the thread started earlier iterations late.
//
// Timers and pauses make arrivals start in batches. If a batch needs a VU twice, its second arrival would be dropped
// however fast the target is. An arrival may therefore wait until it is as late as the iteration that holds its VU was.
// If the VU is not free by then, it would not have been free in a punctual run either. The whole queue is then dropped
// and the lateness is forgotten, so a slow target causes no lasting pacing error.

import type { Arrival } from "../../plan/schedule/schedule.ts";
import type { ArrivalRateExecutor } from "../../plan/types.ts";
import { MAX_IN_FLIGHT_PER_WORKER } from "../limits.ts";

export interface BacklogHost {
  /** Returns the number of VUs that this thread may use. */
  slots(): number;
  hasVuFor(k: number): boolean;
  start(k: number, atMs: number): void;
  drop(reason: "max_vus" | "stopped", atMs: number): void;
}

/** All times are swarm times. */
export class VuBacklog {
  readonly #host: BacklogHost;
  readonly #connections: number | undefined;
  /** How late the latest iterations started: one for each connection, or else a ring in the order of their starts. */
  readonly #lateMs: Float32Array;
  #starts = 0;
  /** Each connection has its own queue. Without `connections`, any VU will do, so there is only one. */
  readonly #queues = new Map<number, Arrival[]>();

  constructor({ connections, maxVUs, stageVUs = [] }: ArrivalRateExecutor, host: BacklogHost) {
    this.#host = host;
    this.#connections = connections;
    const most = maxVUs ?? Math.max(0, ...stageVUs.map((stage) => stage.maxVUs ?? 0));
    this.#lateMs = new Float32Array(connections ?? Math.min(most || 1, MAX_IN_FLIGHT_PER_WORKER));
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  onStart(k: number, lateMs: number): void {
    this.#lateMs[(this.#connections === undefined ? this.#starts++ : k) % this.#lateMs.length] = lateMs;
  }

  /** Takes an arrival for which no VU is free. */
  add(arrival: Arrival, nowMs: number): void {
    const key = arrival.k % (this.#connections ?? 1);
    const queue = this.#queues.get(key);
    if (queue !== undefined) queue.push(arrival);
    else if (this.#mayWait(arrival, nowMs)) this.#queues.set(key, [arrival]);
    else this.#host.drop("max_vus", arrival.atMs);
  }

  /** Starts at most `limit` arrivals whose VUs are free again. Returns true if more could start. */
  turn(nowMs: number, limit: number): boolean {
    let starts = 0;
    for (const [key, queue] of this.#queues) {
      if (!this.#mayWait(queue[0]!, nowMs)) {
        this.#drop(queue, "max_vus");
        if (this.#connections === undefined) this.#lateMs.fill(0);
        else this.#lateMs[key] = 0;
      }
      while (queue.length > 0 && this.#host.hasVuFor(queue[0]!.k)) {
        if (starts++ >= limit) return true;
        const { k, atMs } = queue.shift()!;
        this.#host.start(k, atMs);
      }
      if (queue.length === 0) this.#queues.delete(key);
    }
    return false;
  }

  stop(): void {
    for (const queue of this.#queues.values()) this.#drop(queue, "stopped");
    this.#queues.clear();
  }

  /** Among several VUs, the one that started first is taken to become free first. */
  #mayWait({ k, atMs }: Arrival, nowMs: number): boolean {
    const holder = this.#connections === undefined ? this.#starts - this.#host.slots() : k;
    return holder >= 0 && nowMs - atMs < this.#lateMs[holder % this.#lateMs.length]!;
  }

  #drop(queue: Arrival[], reason: "max_vus" | "stopped"): void {
    for (const { atMs } of queue.splice(0)) this.#host.drop(reason, atMs);
  }
}
