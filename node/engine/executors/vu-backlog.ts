// Queues the arrivals (scheduled iterations) that find no free VU only because earlier iterations started late.
//
// Timers and pauses make arrivals start in batches. If two arrivals of a batch need the same VU, the second would be
// dropped however fast the target is. So if the iteration that occupies a VU started 5 ms late, the next arrival may
// wait 5 ms for that VU. If the VU is still busy then, it would also have been busy in a punctual run. The whole queue
// is then dropped and the recorded lateness is reset, so a slow target causes no lasting pacing error.

import type { Arrival } from "../../plan/schedule/schedule.ts";
import type { ArrivalRateExecutor } from "../../plan/types.ts";
import { MAX_IN_FLIGHT_PER_WORKER } from "../limits.ts";

export interface BacklogHost {
  /** Returns the number of VUs that this thread may use. */
  slots(): number;
  hasVuFor(k: number): boolean;
  start(k: number, atMs: number): void;
  /** Receives an arrival that may wait no longer. */
  giveUp(arrival: Arrival): void;
  drop(reason: "stopped", atMs: number): void;
}

/** All times are swarm times. */
export class VuBacklog {
  readonly #host: BacklogHost;
  readonly #connections: number | undefined;
  /** How late recent iterations started: one entry per connection if `connections` is set, and otherwise a ring buffer. */
  readonly #lateMs: Float32Array;
  #starts = 0;
  /** One queue of waiting iterations per connection. If `connections` is unset, any VU will do, so there is one queue. */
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

  /** Queues or drops a due iteration for which no VU is free. */
  add(arrival: Arrival, nowMs: number): void {
    const key = arrival.k % (this.#connections ?? 1);
    const queue = this.#queues.get(key);
    if (queue !== undefined) queue.push(arrival);
    else if (this.#mayWait(arrival, nowMs)) this.#queues.set(key, [arrival]);
    else this.#host.giveUp(arrival);
  }

  /** Starts at most `limit` arrivals whose VUs are free again. Returns true if more could start. */
  turn(nowMs: number, limit: number): boolean {
    let starts = 0;
    for (const [key, queue] of this.#queues) {
      if (!this.#mayWait(queue[0]!, nowMs)) {
        for (const arrival of queue.splice(0)) this.#host.giveUp(arrival);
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
    for (const queue of this.#queues.values()) for (const { atMs } of queue) this.#host.drop("stopped", atMs);
    this.#queues.clear();
  }

  /** Returns true if the arrival may wait for a VU. The VU that started first is assumed to become free first. */
  #mayWait({ k, atMs }: Arrival, nowMs: number): boolean {
    const holder = this.#connections === undefined ? this.#starts - this.#host.slots() : k;
    return holder >= 0 && nowMs - atMs < this.#lateMs[holder % this.#lateMs.length]!;
  }
}
