// Packs the buckets of a series' sketch into bytes. Most buckets take one byte, which is half of what the two lists of
// a Sketch message take, and they are read several times faster.

import type { SketchData } from "../metrics/sketch.ts";
import { invalid } from "./check.ts";

const MORE = 0x80;
const HAS_GAP = 0x40;
/** A count takes at most eight bytes and a gap three. */
const MAX_BUCKET_BYTES = 11;

let scratch = Buffer.alloc(0);

/** Packs the buckets of a sketch whose lowest possible bucket is `first`. */
export function packBuckets({ index, count }: SketchData, first: number): Uint8Array {
  if (scratch.length < index.length * MAX_BUCKET_BYTES) scratch = Buffer.alloc(2 * index.length * MAX_BUCKET_BYTES);
  const bytes = scratch;
  let at = 0;
  let next = first;
  for (let i = 0; i < index.length; i++) {
    const gap = index[i]! - next;
    const times = count[i]!;
    next = index[i]! + 1;
    const flag = gap > 0 ? HAS_GAP : 0;
    if (times < HAS_GAP) bytes[at++] = times | flag;
    else {
      bytes[at++] = (times & (HAS_GAP - 1)) | flag | MORE;
      at = writeVarint(bytes, at, Math.floor(times / HAS_GAP));
    }
    if (gap > 0) at = writeVarint(bytes, at, gap);
  }
  const packed = Buffer.allocUnsafe(at);
  bytes.copy(packed, 0, 0, at);
  return packed;
}

function writeVarint(bytes: Uint8Array, from: number, value: number): number {
  let at = from;
  let rest = value;
  for (; rest >= MORE; rest = Math.floor(rest / MORE)) bytes[at++] = (rest & (MORE - 1)) | MORE;
  bytes[at++] = rest;
  return at;
}

/** Unpacks buckets, and throws unless all of them lie between `first` and `last` inclusive. */
export function unpackBuckets(bytes: Uint8Array, first: number, last: number): Pick<SketchData, "index" | "count"> {
  const capacity = Math.min(bytes.length, last - first + 1);
  const index = new Array<number>(capacity);
  const count = new Array<number>(capacity);
  let at = 0;
  const varint = (): number => {
    let value = 0;
    for (let scale = 1; at < bytes.length && scale < 2 ** 49; scale *= MORE) {
      const byte = bytes[at++]!;
      value += (byte & (MORE - 1)) * scale;
      if (byte < MORE) return value;
    }
    throw invalid("a sketch has a number that does not end");
  };
  let length = 0;
  let bucket = first;
  while (at < bytes.length) {
    const head = bytes[at++]!;
    const times = head < MORE ? head & (HAS_GAP - 1) : (head & (HAS_GAP - 1)) + varint() * HAS_GAP;
    if ((head & HAS_GAP) !== 0) bucket += varint();
    if (bucket > last || times > Number.MAX_SAFE_INTEGER) throw invalid("a sketch has impossible buckets");
    index[length] = bucket++;
    count[length++] = times;
  }
  index.length = length;
  count.length = length;
  return { index, count };
}
