// Implements the event queue that drives virtual time. Events due at the same instant are taken in insertion order.

import { enlarged, Heap } from "./heap.ts";

const FIRST_CAPACITY = 1024;
/**
 * Narrow buckets keep the heap that sorts one bucket small. The width is a power of two so that arithmetic is exact.
 */
const BUCKET_MS = 1 / 16;
/** The buckets cover the next quarter of a second, within which nearly all frames arrive. */
const BUCKETS = 4096;
const HORIZON_MS = BUCKETS * BUCKET_MS;
const NONE = -1;

/**
 * A calendar queue (Brown 1988). Events that are due soon lie unsorted in narrow time buckets, so inserting one takes
 * constant time. Only the current bucket is sorted, and events beyond the last bucket wait in a heap. An event consists
 * of a kind, a subject and a payload. These are stored in reusable slots, so a frame in flight allocates no object.
 */
export class EventQueue {
  nowMs = 0;
  /** `kind`, `subject` and `payload` describe the event that `take` returned last. */
  kind = 0;
  subject: unknown = null;
  payload: unknown = null;
  /** The number of events taken so far. */
  taken = 0;
  #pushed = 0;
  /** This heap holds the events that are due before `#nearEndMs`. */
  readonly #near = new Heap();
  /** The first slot of each bucket's linked list. The buckets hold events from `#nearEndMs` up to the horizon. */
  readonly #buckets = new Int32Array(BUCKETS).fill(NONE);
  /**
   * One bit per bucket, set if the bucket has events. Small swarms leave most buckets empty, so 32 are skipped at a
   * time.
   */
  readonly #filled = new Int32Array(BUCKETS / 32);
  #bucketed = 0;
  #nearEndMs = 0;
  /** This heap holds the events that are due beyond the horizon of the buckets. */
  readonly #far = new Heap();
  // The following arrays are indexed by an event's slot.
  #time = new Float64Array(FIRST_CAPACITY);
  #order = new Float64Array(FIRST_CAPACITY);
  #kinds = new Uint8Array(FIRST_CAPACITY);
  /** For each slot, the next slot in the same bucket's list or in the list of free slots. */
  #next = Int32Array.from({ length: FIRST_CAPACITY }, (_, i) => (i + 1 < FIRST_CAPACITY ? i + 1 : NONE));
  #free = 0;
  readonly #subjects: unknown[] = [];
  readonly #payloads: unknown[] = [];

  /** Schedules an event. A time in the past is treated as the current time. */
  push(atMs: number, kind: number, subject: unknown, payload: unknown): void {
    if (this.#free === NONE) this.#grow();
    const slot = this.#free;
    this.#free = this.#next[slot]!;
    const due = atMs > this.nowMs ? atMs : this.nowMs;
    const order = this.#pushed++;
    this.#time[slot] = due;
    this.#order[slot] = order;
    this.#kinds[slot] = kind;
    this.#subjects[slot] = subject;
    this.#payloads[slot] = payload;
    if (due < this.#nearEndMs) this.#near.push(due, order, slot);
    else if (due < this.#nearEndMs + HORIZON_MS) this.#file(due, slot);
    else this.#far.push(due, order, slot);
  }

  /**
   * Takes the next event due at or before `untilMs`. If there is none, advances the time to `untilMs` and returns
   * false.
   */
  take(untilMs: number): boolean {
    while (this.#near.size === 0 && this.#nearEndMs <= untilMs && this.#advance()) {}
    if (this.#near.firstTime > untilMs || this.#near.size === 0) {
      if (untilMs > this.nowMs && untilMs !== Number.POSITIVE_INFINITY) this.nowMs = untilMs;
      return false;
    }
    this.nowMs = this.#near.firstTime;
    this.taken++;
    const slot = this.#near.pop();
    this.kind = this.#kinds[slot]!;
    this.subject = this.#subjects[slot];
    this.payload = this.#payloads[slot];
    this.#subjects[slot] = null;
    this.#payloads[slot] = null;
    this.#next[slot] = this.#free;
    this.#free = slot;
    return true;
  }

  /** Moves the events of the next non-empty bucket into the near heap. Returns false if no events are left. */
  #advance(): boolean {
    if (this.#bucketed > 0) this.#nearEndMs += BUCKET_MS * this.#emptyFrom((this.#nearEndMs / BUCKET_MS) % BUCKETS);
    else if (this.#far.size === 0) return false;
    else this.#nearEndMs = Math.max(this.#nearEndMs, Math.floor(this.#far.firstTime / BUCKET_MS) * BUCKET_MS);
    const bucket = (this.#nearEndMs / BUCKET_MS) % BUCKETS;
    this.#nearEndMs += BUCKET_MS;
    for (let slot = this.#buckets[bucket]!; slot !== NONE; slot = this.#next[slot]!) {
      this.#near.push(this.#time[slot]!, this.#order[slot]!, slot);
      this.#bucketed--;
    }
    this.#buckets[bucket] = NONE;
    this.#filled[bucket >>> 5]! &= ~(1 << (bucket & 31));
    const horizonMs = this.#nearEndMs + HORIZON_MS;
    while (this.#far.firstTime < horizonMs) {
      const slot = this.#far.pop();
      const due = this.#time[slot]!;
      if (due < this.#nearEndMs) this.#near.push(due, this.#order[slot]!, slot);
      else this.#file(due, slot);
    }
    return true;
  }

  /** Counts the consecutive empty buckets starting at `bucket`. At least one bucket must hold an event. */
  #emptyFrom(bucket: number): number {
    let word = bucket >>> 5;
    let bits = this.#filled[word]! & (-1 << (bucket & 31));
    let passed = -(bucket & 31);
    while (bits === 0) {
      word = (word + 1) % this.#filled.length;
      bits = this.#filled[word]!;
      passed += 32;
    }
    return passed + 31 - Math.clz32(bits & -bits);
  }

  #file(due: number, slot: number): void {
    const bucket = Math.floor(due / BUCKET_MS) % BUCKETS;
    this.#filled[bucket >>> 5]! |= 1 << (bucket & 31);
    this.#next[slot] = this.#buckets[bucket]!;
    this.#buckets[bucket] = slot;
    this.#bucketed++;
  }

  #grow(): void {
    const before = this.#time.length;
    const capacity = 2 * before;
    this.#time = enlarged(this.#time, new Float64Array(capacity));
    this.#order = enlarged(this.#order, new Float64Array(capacity));
    this.#kinds = enlarged(this.#kinds, new Uint8Array(capacity));
    this.#next = enlarged(this.#next, new Int32Array(capacity));
    for (let slot = before; slot < capacity; slot++) this.#next[slot] = slot + 1 < capacity ? slot + 1 : NONE;
    this.#free = before;
  }
}
