// Writes one load thread's series to shared memory, where they outlive the thread.

import { MAX_FOLDED_SERIES } from "../../budget/limits.ts";
import { ENDPOINT } from "../../metrics/series/endpoints.ts";
import { MAX_EXAMPLES } from "../../metrics/series/examples.ts";
import { foldedKey, isEvictable, keyOf, rowKey } from "../../metrics/series/merge.ts";
import {
  GROUP_DURATION,
  INTERNAL_PREFIX,
  MAX_REASONS,
  MAX_REASONS_PER_STEP,
  MAX_SAMPLE_BYTES,
  MAX_SERIES,
  type SeriesKey,
  type SeriesType,
} from "../../metrics/series/series.ts";
import { TagValues } from "../../metrics/series/tag-values.ts";
import type { TracedRequest } from "../../metrics/series/traces.ts";
import { trendBucketOf } from "../../metrics/series/trend.ts";
import { warmUpKeyOf } from "../../metrics/series/warm-up.ts";
import { bucketOf } from "../../metrics/sketch.ts";
import type { Exchange } from "../../protocols/contract/driver.ts";
import { Credentials } from "./credentials.ts";
import type { Sampler } from "./sampler.ts";
import { parseKey, spellKey } from "./series-key.ts";
import * as layout from "./series-layout.ts";
import { SeriesView } from "./series-view.ts";
import { placeAmongSlowest, placeInWindow, writeEntry } from "./trace-entries.ts";
import type { WarmUp } from "./warm-up.ts";

// V8 folds local constants into the optimized code, but loads imported ones on every use.
const { DURATION, LATENCY, MAX, MIN, MISSES, OVERALL, PAGE_BITS, PAGE_BUCKETS, PAGES } = layout;
const { RECEIVED, SAMPLE, SENT, SET_AT, SUM, UNANSWERED, VALUE, VERSION, WAITING } = layout;
const { ENTRY_NEXT, ENTRY_NUMBER, ENTRY_PAGE, FIRST, KEY, NEXT, PAGE_FIELDS, RECORDS, TOP } = layout;

/**
 * Beyond `MAX_SERIES`, a thread has room for this many series without the values of the tags that have too many, and
 * then for as many rows of the summary. Each takes memory in every thread.
 */
const SPARE_SERIES = 2500;

/** The values of these trends say when the thing that they measure began. */
const DURATIONS: ReadonlySet<string> = new Set([
  GROUP_DURATION,
  `${INTERNAL_PREFIX}iteration_duration`,
  "sse_time_to_first_event",
  "ws_session_duration",
]);

/**
 * Records values into series. A slot is the handle that `intern` returns for a series, and may be passed only to the
 * methods for that series' type. Those methods allocate no objects. There is one writer, so plain stores suffice.
 */
export class Recorder {
  /** Receives every individual value. Null unless an output needs the run's individual samples (sampling-arena.ts). */
  readonly sampler: Sampler | null = null;
  /** Set in a run with a warm-up. What it covers is recorded in series of their own. */
  warmUp: WarmUp | null = null;
  /** These are masked in every tag and sample. */
  credentials = new Credentials();
  /** Maps the slot of a series to the slot that it has during the warm-up. */
  readonly #twins = new Map<number, number>();
  readonly #durationSlots = new Set<number>();
  readonly #memory: SharedArrayBuffer;
  /** Fixed-length views of `#memory`. Length-tracking views are slower, because V8 calls its runtime for the length. */
  #numbers: Float64Array;
  #words: Uint32Array;
  readonly #slots = new Map<string, number>();
  /** The index in `#words` at which the position of the next series' record will be stored. */
  #link = 2 * FIRST;
  /** These count series for the limits on their number. Series whose tags are all fixed by the plan are not counted. */
  #others = 0;
  #reasons = 0;
  readonly #reasonsByStep = new Map<string, number>();
  #folded = 0;
  readonly #values = new TagValues();

  constructor(memory: SharedArrayBuffer) {
    this.#memory = memory;
    this.#numbers = new Float64Array(memory, 0, memory.byteLength / 8);
    this.#words = new Uint32Array(memory, 0, 2 * this.#numbers.length);
  }

  /** A function that masks the run's credentials. Callers must apply it before they truncate a text. */
  get mask(): Credentials["mask"] {
    return this.credentials.mask;
  }

  /**
   * Returns the slot (position in memory) of a series, and creates the series if needed. This takes a few microseconds.
   * Once the thread has too many series, a new key gets the slot of a shared overflow series (`#admitted`).
   */
  intern(key: SeriesKey, type: SeriesType): number {
    return this.#intern({ metric: key.metric, tags: this.credentials.maskTags(key.tags) }, type);
  }

  /** Returns the slot in which a value for `slot` is recorded now. `value` is given for a trend. */
  placed(slot: number, value = 0): number {
    const { warmUp } = this;
    if (warmUp === null) return slot;
    if (!(this.#durationSlots.has(slot) ? warmUp.covers(value) : warmUp.coversNow())) return slot;
    return this.#twins.get(slot) ?? this.#addTwin(slot);
  }

  #addTwin(slot: number): number {
    const key = parseKey(new SeriesView(this.#memory).text(2 * slot + KEY));
    const twin = this.#intern(warmUpKeyOf(key), key.type);
    this.#twins.set(slot, twin);
    return twin;
  }

  #intern(wanted: SeriesKey, type: SeriesType): number {
    this.#adoptRecords();
    const { key, text } = this.#admitted(wanted, type);
    const known = this.#slots.get(text);
    if (known !== undefined) return known;
    if (this.#folded >= MAX_FOLDED_SERIES && isFolded(key, type))
      return this.#intern({ metric: key.metric, tags: key.tags.filter(({ isReserved }) => isReserved) }, type);
    const { fields, extremes } = RECORDS[type];
    const keyAt = this.#store(text);
    const slot = this.#allocate(fields);
    this.#words[2 * slot + KEY] = keyAt;
    for (const at of extremes) {
      this.#numbers[slot + at + MIN] = Number.POSITIVE_INFINITY;
      this.#numbers[slot + at + MAX] = Number.NEGATIVE_INFINITY;
    }
    Atomics.store(this.#words, this.#link, slot);
    this.#remember(text, key, type, slot);
    return slot;
  }

  /** Adds to a counter. As in `set` and `observe`, NaN and Infinity are ignored, because they would ruin the total. */
  add(given: number, n: number): void {
    if (!Number.isFinite(n)) return;
    const slot = this.placed(given);
    this.#numbers[slot + VALUE]! += n;
    this.#words[2 * slot + VERSION]!++;
  }

  /** Sets a gauge at the swarm time `atMs`. */
  set(given: number, value: number, atMs: number): void {
    if (!Number.isFinite(value)) return;
    const slot = this.placed(given);
    const numbers = this.#numbers;
    if (value < numbers[slot + VALUE + MIN]!) numbers[slot + VALUE + MIN] = value;
    if (value > numbers[slot + VALUE + MAX]!) numbers[slot + VALUE + MAX] = value;
    numbers[slot + VALUE] = value;
    numbers[slot + SET_AT] = atMs;
    this.#words[2 * slot + VERSION]!++;
  }

  /** Counts one outcome of a rate, such as a check. */
  hit(given: number, passed: boolean): void {
    const slot = this.placed(given);
    this.#numbers[slot + (passed ? VALUE : MISSES)]!++;
    this.#words[2 * slot + VERSION]!++;
  }

  /** Adds a value to a trend. */
  observe(given: number, value: number, times = 1): void {
    if (!Number.isFinite(value)) return;
    const slot = this.placed(given, value);
    const bucket = trendBucketOf(value);
    const page = this.#trendPage(slot, bucket >> PAGE_BITS);
    include(this.#numbers, slot + VALUE, value);
    if (times > 1) this.#numbers[slot + VALUE + SUM]! += (times - 1) * value;
    this.#words[2 * page + (bucket & (PAGE_BUCKETS - 1))]! += times;
    this.#words[2 * slot + VERSION]!++;
  }

  /** Counts a request that has ended with a response or an error. */
  request(given: number, bytesSent: number, bytesReceived: number): void {
    const slot = this.placed(given);
    const numbers = this.#numbers;
    numbers[slot + VALUE]!++;
    numbers[slot + SENT]! += bytesSent;
    numbers[slot + RECEIVED]! += bytesReceived;
    this.#words[2 * slot + VERSION]!++;
  }

  /** Counts a request that was interrupted, or that the target never read. */
  unanswered(given: number, bytesSent: number, bytesReceived: number): void {
    const slot = this.placed(given);
    const numbers = this.#numbers;
    numbers[slot + UNANSWERED]!++;
    numbers[slot + SENT]! += bytesSent;
    numbers[slot + RECEIVED]! += bytesReceived;
    this.#words[2 * slot + VERSION]!++;
  }

  /** Adds bytes that belong to no request, such as those of pushed messages. */
  traffic(given: number, bytesSent: number, bytesReceived: number): void {
    const slot = this.placed(given);
    this.#numbers[slot + SENT]! += bytesSent;
    this.#numbers[slot + RECEIVED]! += bytesReceived;
    this.#words[2 * slot + VERSION]!++;
  }

  /**
   * Records the timings of a request. `waitingMs` is negative if no byte of a response arrived. `isTimed` is false for a
   * series with the tag `UNTIMED`, whose durations stay out of the time series.
   */
  timings(given: number, durationMs: number, latencyMs: number, waitingMs: number, isTimed = true): void {
    const slot = this.placed(given);
    // Clock rounding can make a duration slightly negative.
    const tookMs = durationMs > 0 ? durationMs : 0;
    const sinceDueMs = latencyMs > 0 ? latencyMs : 0;
    const bucket = bucketOf(tookMs);
    // Latency equals duration in the closed model, so the bucket need not be computed twice.
    const latencyBucket = sinceDueMs === tookMs ? bucket : bucketOf(sinceDueMs);
    const waitingBucket = bucketOf(waitingMs);
    // Locate all buckets before writing to any. This measured faster than alternating between locating and writing.
    const duration = this.#locate(slot + DURATION, bucket);
    // `OVERALL` holds the durations of all series, so the main thread need not merge them for the per-interval results.
    const overall = this.#locate(OVERALL, bucket);
    const latency = this.#locate(slot + LATENCY, latencyBucket);
    const waiting = waitingMs >= 0 ? this.#locate(slot + WAITING, waitingBucket) : 0;
    const numbers = this.#numbers;
    const words = this.#words;
    // Update min and max before the buckets, so that a reader never sees a counted value outside min and max.
    include(numbers, slot + DURATION, tookMs);
    if (isTimed) include(numbers, OVERALL, tookMs);
    include(numbers, slot + LATENCY, sinceDueMs);
    if (waiting !== 0) {
      include(numbers, slot + WAITING, waitingMs);
      words[waiting]!++;
    }
    words[duration]!++;
    if (isTimed) words[overall]!++;
    words[latency]!++;
    words[2 * slot + VERSION]!++;
  }

  /** Passes a request of a step to the sampler, if there is one. `exchange` is null if it was never sent. */
  sampleRequest(_slot: number, _exchange: Exchange | null, _isFailed: boolean): void {}

  /** Passes a measured call to the sampler, if there is one. `durationMs` is null if it was not timed. */
  sampleCall(_slot: number, _durationMs: number | null, _isFailed: boolean): void {}

  /** Counts a failure, and returns true if `setSample` has not been called for its series yet. */
  failure(given: number): boolean {
    const slot = this.placed(given);
    this.#numbers[slot + VALUE]!++;
    this.#words[2 * slot + VERSION]!++;
    return this.#words[2 * slot + SAMPLE] === 0;
  }

  /** Stores the first example text of a failure series, even if empty. It keeps whole characters up to MAX_SAMPLE_BYTES. */
  setSample(given: number, text: string): void {
    const slot = this.placed(given);
    if (this.#words[2 * slot + SAMPLE] !== 0) return;
    const at = this.#store(text, MAX_SAMPLE_BYTES);
    Atomics.store(this.#words, 2 * slot + SAMPLE, at);
    this.#words[2 * slot + VERSION]!++;
  }

  /** Keeps the first trace id that a failure is given. */
  setTraceId(given: number, traceId: string): void {
    const slot = this.placed(given);
    if (this.#words[2 * slot + layout.TRACE_ID_AT] !== 0) return;
    const at = this.#store(traceId);
    Atomics.store(this.#words, 2 * slot + layout.TRACE_ID_AT, at);
    this.#words[2 * slot + VERSION]!++;
  }

  /** Adds the text of an example to a failure that has room for one. `slot` is a result of `placed`. */
  addExample(slot: number, text: string): void {
    const first = 2 * slot + layout.EXAMPLES_AT;
    const free = this.#words.subarray(first, first + MAX_EXAMPLES).indexOf(0);
    if (free < 0) return;
    const at = this.#store(text);
    Atomics.store(this.#words, first + free, at);
    this.#words[2 * slot + VERSION]!++;
  }

  /** Replaces the text that `REWRITTEN_AT` describes. `slot` is a result of `placed`. */
  rewrite(slot: number, text: string): void {
    const { BUFFER, REWRITTEN_AT } = layout;
    const bytes = Buffer.byteLength(text);
    const current = this.#words[2 * slot + REWRITTEN_AT]!;
    let at = current && this.#words[2 * current + BUFFER.other]!;
    if (at === 0 || this.#numbers[at + BUFFER.capacity]! < bytes) {
      at = this.#allocate(BUFFER.text + 1 + Math.ceil(bytes / 4));
      this.#numbers[at + BUFFER.capacity] = 2 * bytes;
    }
    const words = this.#words;
    Atomics.store(words, 2 * at + BUFFER.stamp, 0);
    this.#numbers[at + BUFFER.text] = Buffer.from(this.#memory, (at + BUFFER.text + 1) * 8, bytes).write(text);
    words[2 * at + BUFFER.other] = current;
    Atomics.store(words, 2 * at + BUFFER.stamp, (current && words[2 * current + BUFFER.stamp]!) + 1);
    Atomics.store(words, 2 * slot + REWRITTEN_AT, at);
    words[2 * slot + VERSION]!++;
  }

  /** Returns what `rewrite` has last been given, or "". */
  rewritten(slot: number): string {
    return new SeriesView(this.#memory).rewritten(slot);
  }

  /** Keeps a traced request if it is among the slowest of the run, or the slowest of its time window. */
  trace(given: number, request: TracedRequest): void {
    const slot = this.placed(given);
    const ofRun = placeAmongSlowest(this.#numbers, slot, request.durationMs);
    const ofWindow = placeInWindow(this.#numbers, slot, request.durationMs, request.endMs);
    if (ofRun === 0 && ofWindow === 0) return;
    const masked = { ...request, name: this.credentials.maskTag(request.name) };
    if (ofRun !== 0) writeEntry(this.#numbers, this.#words, ofRun, masked);
    if (ofWindow !== 0) writeEntry(this.#numbers, this.#words, ofWindow, masked);
    this.#words[2 * slot + VERSION]!++;
  }

  /** Returns the index in `#words` of a histogram bucket. Buckets are allocated in pages, when first needed. */
  #locate(sketch: number, bucket: number): number {
    const link = 2 * (sketch + PAGES) + (bucket >> PAGE_BITS);
    const page = this.#words[link]! || this.#addPage(link);
    return 2 * page + (bucket & (PAGE_BUCKETS - 1));
  }

  #addPage(link: number): number {
    const page = this.#allocate(PAGE_FIELDS);
    Atomics.store(this.#words, link, page);
    return page;
  }

  /** Finds a page (a block of histogram buckets) in a trend's sorted linked list, and inserts it if it is missing. */
  #trendPage(slot: number, number: number): number {
    let link = 2 * (slot + VALUE + PAGES);
    let next = this.#words[link]!;
    while (next !== 0 && this.#numbers[next + ENTRY_NUMBER]! < number) {
      link = 2 * (next + ENTRY_NEXT);
      next = this.#words[link]!;
    }
    if (next !== 0 && this.#numbers[next + ENTRY_NUMBER] === number) return next + ENTRY_PAGE;
    const entry = this.#allocate(ENTRY_PAGE + PAGE_FIELDS);
    this.#words[2 * (entry + ENTRY_NEXT)] = next;
    this.#numbers[entry + ENTRY_NUMBER] = number;
    Atomics.store(this.#words, link, entry);
    return entry + ENTRY_PAGE;
  }

  /** Indexes the series that are already in the memory, if this thread replaces one that crashed. */
  #adoptRecords(): void {
    if (this.#words[this.#link] === 0) return;
    this.#refreshViews();
    const view = new SeriesView(this.#memory);
    for (let slot = this.#words[this.#link]!; slot !== 0; slot = this.#words[this.#link]!) {
      const text = view.text(2 * slot + KEY);
      const key = parseKey(text);
      this.#remember(text, key, key.type, slot);
    }
  }

  /** Returns the key that loses the fewest values among those that exist or have room. */
  #admitted(wanted: SeriesKey, type: SeriesType): { key: SeriesKey; text: string } {
    // An endpoint without its name would count as a single URL.
    const hasTooMany = (name: string): boolean => this.#values.hasTooMany(name === ENDPOINT ? "name" : name);
    for (let key = wanted, folds = 0; ; folds++) {
      const text = spellKey(key, type);
      if (this.#slots.has(text) || !isEvictable(key) || this.#hasRoom(key, type, folds)) return { key, text };
      if (type === "failures" || folds === 2) key = foldedKey(key);
      else key = folds === 0 ? foldedKey(key, hasTooMany) : rowKey(key);
    }
  }

  #hasRoom(key: SeriesKey, type: SeriesType, folds: number): boolean {
    if (type !== "failures") return this.#others < MAX_SERIES + folds * SPARE_SERIES;
    return this.#reasons < MAX_REASONS && (this.#reasonsByStep.get(stepOf(key)) ?? 0) < MAX_REASONS_PER_STEP;
  }

  #remember(text: string, key: SeriesKey, type: SeriesType, slot: number): void {
    this.#slots.set(text, slot);
    this.#link = 2 * slot + NEXT;
    if (DURATIONS.has(key.metric)) this.#durationSlots.add(slot);
    if (isFolded(key, type)) this.#folded++;
    if (!isEvictable(key)) return;
    if (type === "failures") {
      const step = stepOf(key);
      this.#reasonsByStep.set(step, (this.#reasonsByStep.get(step) ?? 0) + 1);
      this.#reasons++;
    } else {
      this.#others++;
      for (const { name, value, isReserved } of key.tags) if (!isReserved) this.#values.add(name, value);
    }
  }

  #store(text: string, maxBytes = Number.POSITIVE_INFINITY): number {
    const bytes = Math.min(Buffer.byteLength(text), maxBytes);
    const at = this.#allocate(1 + Math.ceil(bytes / 8));
    this.#numbers[at] = Buffer.from(this.#memory, (at + 1) * 8, bytes).write(text);
    return at;
  }

  /** Allocates zeroed fields and returns their position. This may replace `#numbers` and `#words`, so read them again. */
  #allocate(fields: number): number {
    const at = this.#numbers[TOP]! | 0;
    while ((at + fields) * 8 > this.#memory.byteLength) this.#memory.grow(2 * this.#memory.byteLength);
    this.#refreshViews();
    this.#numbers[TOP] = at + fields;
    return at;
  }

  #refreshViews(): void {
    const { byteLength } = this.#memory;
    if (byteLength === this.#numbers.byteLength) return;
    this.#numbers = new Float64Array(this.#memory, 0, byteLength / 8);
    this.#words = new Uint32Array(this.#memory, 0, byteLength / 4);
  }
}

/** Returns the same key for failures that differ only in `reason`, so that reasons can be limited per step. */
function stepOf({ metric, tags }: SeriesKey): string {
  return keyOf({ metric, tags: tags.filter(({ name }) => name !== "reason") });
}

/** Returns true if the series counts toward MAX_FOLDED_SERIES. Failure series do not, as the plan bounds their number. */
function isFolded(key: SeriesKey, type: SeriesType): boolean {
  return type !== "failures" && !isEvictable(key) && key.tags.some(({ isReserved }) => !isReserved);
}

/** Adds a value to the sum, minimum and maximum of the histogram at position `sketch`. */
function include(numbers: Float64Array, sketch: number, value: number): void {
  numbers[sketch + SUM]! += value;
  if (value < numbers[sketch + MIN]!) numbers[sketch + MIN] = value;
  if (value > numbers[sketch + MAX]!) numbers[sketch + MAX] = value;
}
