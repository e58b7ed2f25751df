// Implements the latency sketch, a histogram with the exponential buckets of a Prometheus native histogram at schema 6.
//
// Bucket i holds the values in (bound(i - 1), bound(i)], where bound(i) = 2^(LOWEST_EXPONENT + (i + 1) / 64)
// milliseconds. Adjacent bounds differ by a factor of 2^(1/64), so a value read back from its bucket is at most 0.54 %
// off. Merging adds the counts and loses nothing. Bucket i has the index i + PROMETHEUS_OFFSET in Prometheus.

/**
 * A sparse latency sketch in milliseconds, with exponential buckets of schema 6. `index` is ascending,
 * and `count[i]` observations fell into bucket `index[i]`. Both lists may be getters (packed-sketch.ts), so a loop should
 * fetch them only once.
 */
export interface SketchData {
  readonly index: readonly number[];
  readonly count: readonly number[];
  /** The sum is a multiple of 2^-10, so that adding sums is exact. */
  readonly sum: number;
  readonly min: number;
  readonly max: number;
}

/** The number of buckets per doubling of the value. This is 2^6, as in schema 6 of Prometheus native histograms. */
const PER_OCTAVE = 64;
/** The buckets start at 2^-10 ms (about 1 us). Smaller values are counted in the first bucket. */
const LOWEST_EXPONENT = -10;
/** The buckets span this many doublings, up to 2^26 ms (18.6 hours). Larger values are counted in the last bucket. */
const OCTAVES = 36;

/** The number of buckets in a sketch. Every index in a SketchData is less than this. */
export const BUCKETS = PER_OCTAVE * OCTAVES;
/**
 * Adding this offset to a bucket number gives its index in a Prometheus native histogram of schema 6 in milliseconds.
 */
export const PROMETHEUS_OFFSET = LOWEST_EXPONENT * PER_OCTAVE + 1;

export const EMPTY_SKETCH: SketchData = { index: [], count: [], sum: 0, min: 0, max: 0 };

/** Holds the inclusive upper bound of each bucket, in milliseconds. */
export const BOUNDS = Float64Array.from({ length: BUCKETS }, (_, i) => 2 ** (LOWEST_EXPONENT + (i + 1) / PER_OCTAVE));

/**
 * The lookup table `CELLS` divides each doubling into 2^7 cells. A cell (1/128) is narrower than the narrowest bucket
 * (1.09 %), so it contains at most one bucket bound.
 */
const CELL_BITS = 7;
/** Shifting the upper 32 bits of a double by this amount leaves the sign, the exponent and the top mantissa bits. */
const CELL_SHIFT = 20 - CELL_BITS;
const FIRST_CELL = (1023 + LOWEST_EXPONENT) << CELL_BITS;

const float = new Float64Array(1);
const halves = new Uint32Array(float.buffer);
/** The index of the 32-bit half of a double that holds the exponent depends on the machine's byte order. */
const HIGH = new Uint8Array(new Uint16Array([1]).buffer)[0] === 1 ? 1 : 0;

/** A lookup table from a value's exponent and top mantissa bits (its cell) to the lowest bucket that it can fall in. */
const CELLS = new Uint16Array(OCTAVES << CELL_BITS);
for (let cell = 0, bucket = 0; cell < CELLS.length; cell++) {
  const octave = cell >> CELL_BITS;
  const fraction = (cell & ((1 << CELL_BITS) - 1)) / (1 << CELL_BITS);
  const lowest = 2 ** (LOWEST_EXPONENT + octave) * (1 + fraction);
  while (BOUNDS[bucket]! < lowest) bucket++;
  CELLS[cell] = bucket;
}

/**
 * Returns the bucket for a value in milliseconds. Out-of-range values go into the end buckets, and NaN into the first.
 */
export function bucketOf(valueMs: number): number {
  if (!(valueMs > BOUNDS[0]!)) return 0;
  if (valueMs > BOUNDS[BUCKETS - 1]!) return BUCKETS - 1;
  float[0] = valueMs;
  const cell = (halves[HIGH]! >>> CELL_SHIFT) - FIRST_CELL;
  if (cell >= CELLS.length) return BUCKETS - 1;
  const bucket = CELLS[cell]!;
  return valueMs > BOUNDS[bucket]! ? bucket + 1 : bucket;
}

/**
 * Rounds a sum to a multiple of 2^-10 ms (about a microsecond). Such sums add exactly up to 2^43 ms (278 years of
 * latency), so every agent gets the same total in any order of addition.
 */
export function onGrid(sumMs: number): number {
  return Math.round(sumMs * 1024) / 1024;
}

/**
 * A sketch stores four Float64 values beside its counts: the sum, the minimum, the maximum and the number of
 * observations.
 */
export const STATS = 4;

/**
 * A mutable sketch that another thread may read at any time. It is a view of a SharedArrayBuffer with a single writer
 * and no atomics. A bucket's count wraps after 2^32 observations, which takes twenty hours at 60,000 per second.
 */
export class Sketch {
  readonly #counts: Uint32Array;
  readonly #stats: Float64Array;

  /** `counts` must have BUCKETS elements and `stats` must have STATS elements. Both are all zero for a new sketch. */
  constructor(counts: Uint32Array, stats: Float64Array) {
    this.#counts = counts;
    this.#stats = stats;
  }

  /** Creates a sketch in newly allocated, unshared memory. */
  static create(): Sketch {
    return new Sketch(new Uint32Array(BUCKETS), new Float64Array(STATS));
  }

  /** Records a duration in milliseconds. A negative value, which clock rounding can produce, counts as zero. */
  record(valueMs: number): void {
    const value = valueMs > 0 ? valueMs : 0;
    const bucket = bucketOf(value);
    const stats = this.#stats;
    stats[0]! += value;
    if (stats[3]!++ === 0 || value < stats[1]!) stats[1] = value;
    if (value > stats[2]!) stats[2] = value;
    this.#counts[bucket]!++;
  }

  /** Returns a sparse copy of the sketch. Only the buckets between the minimum and the maximum need to be scanned. */
  extract(): SketchData {
    const counts = this.#counts;
    const stats = this.#stats;
    if (stats[3] === 0) return EMPTY_SKETCH;
    const index: number[] = [];
    const count: number[] = [];
    const last = bucketOf(stats[2]!);
    for (let i = bucketOf(stats[1]!); i <= last; i++) {
      const n = counts[i]!;
      if (n === 0) continue;
      index.push(i);
      count.push(n);
    }
    if (index.length === 0) return EMPTY_SKETCH;
    return { index, count, sum: onGrid(stats[0]!), min: stats[1]!, max: stats[2]! };
  }
}

/** Returns the number of observations in a sketch. */
export function sketchCount({ count }: SketchData): number {
  let total = 0;
  for (let i = 0; i < count.length; i++) total += count[i]!;
  return total;
}

/** Merges two sketches. The result is exact and does not depend on the order in which sketches are merged. */
export function mergeSketch(a: SketchData, b: SketchData): SketchData {
  if (a.index.length === 0) return b;
  if (b.index.length === 0) return a;
  const { index: aIndex, count: aCount } = a;
  const { index: bIndex, count: bCount } = b;
  const maxLength = aIndex.length + bIndex.length;
  const index = new Array<number>(maxLength);
  const count = new Array<number>(maxLength);
  let n = 0;
  let i = 0;
  let j = 0;
  while (i < aIndex.length && j < bIndex.length) {
    const left = aIndex[i]!;
    const right = bIndex[j]!;
    index[n] = left < right ? left : right;
    count[n++] = (left <= right ? aCount[i++]! : 0) + (right <= left ? bCount[j++]! : 0);
  }
  for (; i < aIndex.length; i++) {
    index[n] = aIndex[i]!;
    count[n++] = aCount[i]!;
  }
  for (; j < bIndex.length; j++) {
    index[n] = bIndex[j]!;
    count[n++] = bCount[j]!;
  }
  index.length = n;
  count.length = n;
  return { index, count, sum: a.sum + b.sum, min: Math.min(a.min, b.min), max: Math.max(a.max, b.max) };
}

/**
 * Returns the observations made between two states of the same sketch. Their exact extremes are unknown, so min and max
 * are the bounds of the outer buckets, clamped to the extremes of `later`.
 */
export function differenceOf(later: SketchData, earlier: SketchData): SketchData {
  const index: number[] = [];
  const count: number[] = [];
  const { index: laterIndex, count: laterCount } = later;
  const { index: earlierIndex, count: earlierCount } = earlier;
  let j = 0;
  for (let i = 0; i < laterIndex.length; i++) {
    const bucket = laterIndex[i]!;
    while (j < earlierIndex.length && earlierIndex[j]! < bucket) j++;
    const before = j < earlierIndex.length && earlierIndex[j] === bucket ? earlierCount[j]! : 0;
    if (laterCount[i]! <= before) continue;
    index.push(bucket);
    count.push(laterCount[i]! - before);
  }
  if (index.length === 0) return EMPTY_SKETCH;
  const min = Math.max(later.min, lowerBound(index[0]!));
  const max = Math.min(later.max, upperBound(index.at(-1)!));
  return { index, count, sum: Math.max(0, later.sum - earlier.sum), min, max };
}

/**
 * Returns the q-quantile (0 <= q <= 1) in milliseconds by nearest rank, or 0 for an empty sketch. The error is at most
 * 0.54 % for values between 1 us and 18.6 hours.
 */
export function quantile(data: SketchData, q: number, total = sketchCount(data)): number {
  if (total === 0) return 0;
  if (q <= 0) return data.min;
  const position = positionOfQuantile(data, q, total);
  if (position < 0) return data.max;
  // The first bucket extends down to 0, so the minimum represents it. This is exact for phases that took no time.
  if (data.index[position] === 0) return data.min;
  return Math.min(data.max, Math.max(data.min, middle(data.index[position]!)));
}

/** Returns the position in `index` of the bucket that holds the q-quantile, or -1 if the quantile is the maximum. */
export function positionOfQuantile(data: SketchData, q: number, total = sketchCount(data)): number {
  // The product is reduced slightly because 99.9 / 100 is a little more than 0.999, which would give the next rank.
  const rank = Math.max(1, Math.ceil(q * total * (1 - 1e-12)));
  let seen = 0;
  if (rank >= total) return -1;
  const { count } = data;
  let position = 0;
  while ((seen += count[position]!) < rank) position++;
  return position;
}

export function isSameSketch(a: SketchData, b: SketchData): boolean {
  if (a === b) return true;
  if (a.sum !== b.sum || a.min !== b.min || a.max !== b.max) return false;
  return isSameList(a.index, b.index) && isSameList(a.count, b.count);
}

function isSameList(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((number, i) => number === b[i]);
}

/** Returns the value with the same relative distance to both bounds of a bucket (DDSketch, Masson et al. 2019). */
function middle(bucket: number): number {
  const low = BOUNDS[bucket]! / 2 ** (1 / PER_OCTAVE);
  return (2 * low * BOUNDS[bucket]!) / (low + BOUNDS[bucket]!);
}

function lowerBound(bucket: number): number {
  return bucket === 0 ? 0 : BOUNDS[bucket - 1]!;
}

function upperBound(bucket: number): number {
  return bucket >= BUCKETS - 1 ? Number.POSITIVE_INFINITY : BOUNDS[bucket]!;
}
