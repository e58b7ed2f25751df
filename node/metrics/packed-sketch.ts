// Compresses the histograms (sketches) that are mostly stored or forwarded unread: those of time series and requests. A
// plain sketch takes at least 16 bytes per bucket, and a packed sketch takes about one byte.

import { BucketReader, BucketWriter } from "./packed-buckets.ts";
import { BUCKETS, EMPTY_SKETCH, mergeSketch, type SketchData } from "./sketch.ts";

const TEXT = Symbol("packed buckets");

interface Packed extends SketchData {
  readonly [TEXT]: string;
}

type Buckets = Pick<SketchData, "index" | "count">;

/** Caches the last two unpacked histograms, since callers read `index` and then `count`, often of two histograms. */
let newer = { text: "", buckets: EMPTY_SKETCH as Buckets };
let older = newer;

/** The getters are own enumerable properties, so code that copies, compares or posts a packed sketch sees plain lists. */
const INDEX: PropertyDescriptor = {
  enumerable: true,
  get(this: Packed) {
    return bucketsOf(this[TEXT]).index;
  },
};
const COUNT: PropertyDescriptor = {
  enumerable: true,
  get(this: Packed) {
    return bucketsOf(this[TEXT]).count;
  },
};

const writer = new BucketWriter();

/** Returns a sketch of durations that unpacks its buckets whenever they are read. */
export function packedSketch(text: string, sum: number, min: number, max: number): SketchData {
  if (text === "") return EMPTY_SKETCH;
  const sketch = {} as { -readonly [K in keyof SketchData]: SketchData[K] };
  Object.defineProperty(sketch, "index", INDEX);
  Object.defineProperty(sketch, "count", COUNT);
  Object.defineProperty(sketch, TEXT, { value: text });
  sketch.sum = sum;
  sketch.min = min;
  sketch.max = max;
  return sketch;
}

/** Returns an equal sketch that is packed. */
export function packed(sketch: SketchData): SketchData {
  if (TEXT in sketch || sketch.index.length === 0) return sketch;
  return packedSketch(textOf(sketch), sketch.sum, sketch.min, sketch.max);
}

/** Returns an equal time series point whose `duration` histogram is stored in packed form. */
export function packedPoint<P extends { readonly duration: SketchData }>(point: P): P {
  const duration = packed(point.duration);
  return duration === point.duration ? point : { ...point, duration };
}

/** Returns the packed buckets of a sketch, or undefined if it is a plain one. */
export function packedTextOf(sketch: SketchData): string | undefined {
  return (sketch as Partial<Packed>)[TEXT];
}

/** Returns the packed buckets of any sketch. `first` is its lowest possible bucket, which is 0 for durations. */
export function textOf(sketch: SketchData, first = 0): string {
  const text = packedTextOf(sketch);
  if (text !== undefined && first === 0) return text;
  const { index, count } = sketch;
  writer.begin(first, index.length);
  for (let i = 0; i < index.length; i++) writer.add(index[i]!, count[i]!);
  return writer.text();
}

/** Merges two sketches like `mergeSketch`. If both are packed, it does so without unpacking and returns a packed one. */
export function mergePacked(a: SketchData, b: SketchData): SketchData {
  const [leftText, rightText] = [packedTextOf(a), packedTextOf(b)];
  if (leftText === undefined || rightText === undefined) return mergeSketch(a, b);
  const [left, right] = [new BucketReader(leftText, 0), new BucketReader(rightText, 0)];
  writer.begin(0, BUCKETS);
  let hasLeft = left.next();
  let hasRight = right.next();
  while (hasLeft || hasRight) {
    const takesLeft = hasLeft && (!hasRight || left.bucket <= right.bucket);
    const takesRight: boolean = hasRight && (!hasLeft || right.bucket <= left.bucket);
    writer.add(takesLeft ? left.bucket : right.bucket, (takesLeft ? left.count : 0) + (takesRight ? right.count : 0));
    if (takesLeft) hasLeft = left.next();
    if (takesRight) hasRight = right.next();
  }
  return packedSketch(writer.text(), a.sum + b.sum, Math.min(a.min, b.min), Math.max(a.max, b.max));
}

function bucketsOf(text: string): Buckets {
  if (text === newer.text) return newer.buckets;
  if (text === older.text) return older.buckets;
  older = newer;
  newer = { text, buckets: unpack(text) };
  return newer.buckets;
}

/** Decodes the buckets that `BucketWriter` packed into `text`. `first` is the lowest possible bucket. */
export function unpack(text: string, first = 0): Buckets {
  // Each bucket takes at least one byte, so preallocate that many entries. Growing the arrays would create garbage.
  const index = new Array<number>(text.length);
  const count = new Array<number>(text.length);
  let length = 0;
  for (const reader = new BucketReader(text, first); reader.next(); length++) {
    index[length] = reader.bucket;
    count[length] = reader.count;
  }
  index.length = count.length = length;
  return { index, count };
}
