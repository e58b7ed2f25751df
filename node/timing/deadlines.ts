// Runs the timeouts of many requests on one timer. Requests with equal timeouts expire in the order in which they
// started, so each timeout value needs only a FIFO queue.

import { monotonicMs } from "./clock.ts";

/** An item that can time out. `before` and `after` are managed by the queue that holds the item. */
export interface Expiring {
  readonly startMs: number;
  before: Expiring | null;
  after: Expiring | null;
  expire(): void;
}

/** Empty queues are discarded once there are this many queues. That happens only in tests with many different timeouts. */
const MAX_QUEUES = 32;

/** A doubly linked list of the items that have the same timeout, oldest first. */
export class Queue {
  readonly timeoutMs: number;
  first: Expiring | null = null;
  last: Expiring | null = null;

  constructor(timeoutMs: number) {
    this.timeoutMs = timeoutMs;
  }

  get dueMs(): number {
    return this.first === null ? Number.POSITIVE_INFINITY : this.first.startMs + this.timeoutMs;
  }

  /** Removes the item. Does nothing if the item has already expired or been removed. */
  remove(item: Expiring): void {
    if (item.before !== null) item.before.after = item.after;
    else if (this.first === item) this.first = item.after;
    else return;
    if (item.after !== null) item.after.before = item.before;
    else this.last = item.before;
    item.before = item.after = null;
  }
}

export class Deadlines {
  readonly #queues = new Map<number, Queue>();
  #timer: NodeJS.Timeout | null = null;
  #timerMs = Number.POSITIVE_INFINITY;

  /** Schedules the item to expire `timeoutMs` after its start. To cancel, remove the item from the returned queue. */
  add(item: Expiring, timeoutMs: number): Queue {
    const queue = this.#queues.get(timeoutMs) ?? this.#addQueue(timeoutMs);
    if (queue.last === null) {
      queue.first = queue.last = item;
      if (queue.dueMs < this.#timerMs) this.#arm(queue.dueMs);
    } else {
      item.before = queue.last;
      queue.last = queue.last.after = item;
    }
    return queue;
  }

  #addQueue(timeoutMs: number): Queue {
    if (this.#queues.size >= MAX_QUEUES) {
      for (const [key, { first }] of this.#queues) if (first === null) this.#queues.delete(key);
    }
    const queue = new Queue(timeoutMs);
    this.#queues.set(timeoutMs, queue);
    return queue;
  }

  /** The timer need not keep the process alive, because the request's connection or DNS lookup already does. */
  #arm(dueMs: number): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timerMs = dueMs;
    this.#timer = setTimeout(() => this.#onTimer(), Math.max(1, Math.ceil(dueMs - monotonicMs()))).unref();
  }

  /** Node runs timers before it reads sockets, so after a stall a response that arrived in time may still be unread. */
  #onTimer(): void {
    this.#timer = null;
    setImmediate((nowMs) => this.#expireDue(nowMs), monotonicMs());
  }

  #expireDue(nowMs: number): void {
    this.#timerMs = Number.POSITIVE_INFINITY;
    for (const queue of this.#queues.values()) {
      while (queue.dueMs <= nowMs) {
        const item = queue.first!;
        queue.remove(item);
        item.expire();
      }
    }
    let nextMs = Number.POSITIVE_INFINITY;
    for (const queue of this.#queues.values()) nextMs = Math.min(nextMs, queue.dueMs);
    if (nextMs < this.#timerMs) this.#arm(nextMs);
  }
}
