// Shrinks the sketches that are kept for a whole run, which are those of its time series. A plain sketch takes at least
// 16 bytes for each bucket, and a packed one takes about one.

import type { Point } from "./results.ts";
import type { SketchData } from "./sketch.ts";

const TEXT = Symbol("packed buckets");
/** In the text, this number comes before the distance to the next bucket. Any other number is a count plus one. */
const GAP = 0;
/** Numbers are written as varints, so each character carries seven bits. */
const BASE = 128;

interface Packed extends SketchData {
  readonly [TEXT]: string;
}

interface Buckets extends Pick<SketchData, "index" | "count"> {
  readonly text: string;
}

/** The last two unpacked sketches are kept, because a merge reads the buckets of two sketches in turn. */
let newer: Buckets = { text: "", index: [], count: [] };
let older = newer;

/** The getters are own enumerable properties, so that copying, comparing and posting a packed sketch see plain lists. */
const GETTERS: PropertyDescriptorMap = {
  index: {
    enumerable: true,
    get(this: Packed) {
      return bucketsOf(this[TEXT]).index;
    },
  },
  count: {
    enumerable: true,
    get(this: Packed) {
      return bucketsOf(this[TEXT]).count;
    },
  },
};

/** Returns an equal sketch that unpacks its buckets whenever they are read. */
export function packed(sketch: SketchData): SketchData {
  if (TEXT in sketch || sketch.index.length === 0) return sketch;
  const buckets = Object.defineProperties({}, { ...GETTERS, [TEXT]: { value: textOf(sketch) } }) as Packed;
  return Object.assign(buckets, { sum: sketch.sum, min: sketch.min, max: sketch.max });
}

/** Returns an equal point whose sketch is packed. */
export function packedPoint<P extends Point>(point: P): P {
  const duration = packed(point.duration);
  return duration === point.duration ? point : { ...point, duration };
}

function textOf({ index, count }: SketchData): string {
  const codes: number[] = [];
  const write = (number: number): void => {
    let rest = number;
    for (; rest >= BASE; rest = Math.floor(rest / BASE)) codes.push(BASE + (rest % BASE));
    codes.push(rest);
  };
  index.forEach((bucket, i) => {
    const gap = bucket - (index[i - 1] ?? -1);
    if (gap !== 1) [GAP, gap].forEach(write);
    write(count[i]! + 1);
  });
  return String.fromCharCode(...codes);
}

function bucketsOf(text: string): Buckets {
  if (text === newer.text) return newer;
  if (text === older.text) return older;
  older = newer;
  return (newer = unpack(text));
}

function unpack(text: string): Buckets {
  const index: number[] = [];
  const count: number[] = [];
  let at = 0;
  const read = (): number => {
    let number = 0;
    for (let weight = 1; ; weight *= BASE) {
      const code = text.charCodeAt(at++);
      number += (code % BASE) * weight;
      if (code < BASE) return number;
    }
  };
  for (let bucket = 0; at < text.length;) {
    const number = read();
    if (number === GAP) bucket += read() - 1;
    else {
      index.push(bucket++);
      count.push(number - 1);
    }
  }
  return { text, index, count };
}
