// Keeps the arrivals of a load thread that wait for a VU or for the lease, in the order in which they were due.

import type { Arrival } from "../../plan/schedule/schedule.ts";

/** There is one queue if any VU will do. With `connections`, arrival k needs VU k mod `connections`, and each VU has a queue. */
export class WaitingArrivals<A extends Arrival> {
  readonly #connections: number;
  readonly #queues = new Map<number, A[]>();
  size = 0;

  constructor(connections = 1) {
    this.#connections = connections;
  }

  /** Returns when the oldest arrival was due, or Infinity. */
  oldestMs(): number {
    return this.#queues.values().reduce((oldestMs, queue) => Math.min(oldestMs, queue[0]!.atMs), Infinity);
  }

  /** Returns true if an earlier arrival waits for the VU that arrival `k` needs. */
  hasBefore(k: number): boolean {
    return this.size > 0 && this.#queues.has(k % this.#connections);
  }

  add(arrival: A): void {
    this.#queues.getOrInsert(arrival.k % this.#connections, []).push(arrival);
    this.size++;
  }

  /** Removes arrivals from the front of each queue, until `handle` returns false for one. */
  removeWhile(handle: (arrival: A) => boolean): void {
    for (const [connection, queue] of this.#queues) {
      let handled = 0;
      while (handled < queue.length && handle(queue[handled]!)) handled++;
      this.size -= handled;
      if (handled === queue.length) this.#queues.delete(connection);
      else queue.splice(0, handled);
    }
  }
}
