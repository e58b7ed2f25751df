// Counts the requests that reach the demo target, independently of the load generator's own counters.

/** /stats shows this many seconds of history. */
const HISTORY_SECONDS = 120;
/**
 * At most this many distinct `k` values are stored, which keeps memory near 100 MB. Further ones count as untracked.
 */
const MAX_KEYS = 1_000_000;
/** A `k` value longer than this is not stored and counts as untracked. */
const MAX_KEY_LENGTH = 64;

export interface HitStats {
  total_hits: number;
  /** The time at which counting began, in RFC 3339 format. */
  since: string;
  /** Holds [epoch second, hits] pairs for the last 120 seconds, from the oldest to the current second. */
  perSecond: [number, number][];
  /** The number of hits whose `k` value had been seen before. */
  duplicates: number;
  /** The number of distinct `k` values. */
  distinct: number;
  /** The number of hits whose `k` value was too long or too many to store, so duplicates among them go unnoticed. */
  untracked: number;
}

/** Counts hits in total, per second and per key. */
export class HitCounter {
  readonly #nowMs: () => number;
  readonly #maxKeys: number;
  #total = 0;
  #sinceMs: number;
  #keys = new Set<string>();
  #duplicates = 0;
  #untracked = 0;
  /** A ring buffer of hits per second. `#second` records which second each slot currently counts. */
  #hits = new Uint32Array(HISTORY_SECONDS);
  #second = new Float64Array(HISTORY_SECONDS);

  constructor(nowMs: () => number = Date.now, maxKeys: number = MAX_KEYS) {
    this.#nowMs = nowMs;
    this.#maxKeys = maxKeys;
    this.#sinceMs = nowMs();
  }

  /** Counts one hit and returns the total. `key` is null when the request carried no `k`. */
  hit(key: string | null): number {
    const second = Math.floor(this.#nowMs() / 1000);
    const slot = second % HISTORY_SECONDS;
    if (this.#second[slot] !== second) {
      this.#second[slot] = second;
      this.#hits[slot] = 0;
    }
    this.#hits[slot]!++;
    if (key !== null) this.#remember(key);
    return ++this.#total;
  }

  reset(): void {
    this.#total = 0;
    this.#sinceMs = this.#nowMs();
    this.#keys.clear();
    this.#duplicates = 0;
    this.#untracked = 0;
    this.#second.fill(0);
  }

  stats(): HitStats {
    const now = Math.floor(this.#nowMs() / 1000);
    const first = Math.max(now - HISTORY_SECONDS + 1, Math.floor(this.#sinceMs / 1000));
    const perSecond: [number, number][] = [];
    for (let second = first; second <= now; second++) {
      const slot = second % HISTORY_SECONDS;
      perSecond.push([second, this.#second[slot] === second ? this.#hits[slot]! : 0]);
    }
    return {
      total_hits: this.#total,
      since: new Date(this.#sinceMs).toISOString(),
      perSecond,
      duplicates: this.#duplicates,
      distinct: this.#keys.size,
      untracked: this.#untracked,
    };
  }

  #remember(key: string): void {
    if (this.#keys.has(key)) this.#duplicates++;
    else if (this.#keys.size < this.#maxKeys && key.length <= MAX_KEY_LENGTH) this.#keys.add(key);
    else this.#untracked++;
  }
}
