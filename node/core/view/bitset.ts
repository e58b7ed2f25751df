// Sets of positions in a view, as bits: who is present, who voted, who is excluded.

import type { Bitset } from "../frame.ts";

export const EMPTY_BITSET: Bitset = new Uint32Array(0);

export function emptyBitset(size: number): Bitset {
  return new Uint32Array((size + 31) >>> 5);
}

export function has(set: Bitset, position: number): boolean {
  return (((set[position >>> 5] ?? 0) >>> (position & 31)) & 1) === 1;
}

/** Only ever on a set of one's own, made by `emptyPositions`. */
export function insert(set: Bitset, position: number): void {
  set[position >>> 5]! |= 1 << (position & 31);
}

/** Adds to a set of one's own what it has room for. Returns whether anything was new. */
export function insertAll(set: Bitset, from: Bitset): boolean {
  const words = Math.min(set.length, from.length);
  let changed = 0;
  for (let i = 0; i < words; i++) {
    changed |= from[i]! & ~set[i]!;
    set[i]! |= from[i]!;
  }
  return changed !== 0;
}

export function count(set: Bitset): number {
  let total = 0;
  for (let i = 0; i < set.length; i++) total += bitsOf(set[i]!);
  return total;
}

/** How many of the 32 bits of a word are set. */
export function bitsOf(word: number): number {
  const pairs = word - ((word >>> 1) & 0x55555555);
  const fours = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((fours + (fours >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

export function isEmpty(set: Bitset): boolean {
  for (let i = 0; i < set.length; i++) if (set[i] !== 0) return false;
  return true;
}

/** Sets that are the same have the same; trailing zeros do not matter. */
export function hashOf(set: Bitset): number {
  let hash = 0;
  for (let i = 0; i < set.length; i++) hash = (hash + Math.imul(set[i]! ^ (set[i]! >>> 15), 0x9e3779b1 + 2 * i)) | 0;
  return hash;
}

/** Equal as sets: trailing zeros do not matter. */
export function isSame(a: Bitset, b: Bitset): boolean {
  const words = Math.max(a.length, b.length);
  for (let i = 0; i < words; i++) if ((a[i] ?? 0) !== (b[i] ?? 0)) return false;
  return true;
}

/** True if no position is `size` or more. */
export function fits(set: Bitset, size: number): boolean {
  const last = size >>> 5;
  for (let i = last; i < set.length; i++) {
    const allowed = i === last ? 2 ** (size & 31) - 1 : 0;
    if ((set[i]! & ~allowed) !== 0) return false;
  }
  return true;
}

/** Ascending. */
export function listed(set: Bitset): number[] {
  const positions: number[] = [];
  for (let i = 0; i < set.length; i++) {
    for (let word = set[i]!; word !== 0; word &= word - 1) positions.push(i * 32 + (31 - Math.clz32(word & -word)));
  }
  return positions;
}

export function positionsOf(positions: Iterable<number>, size: number): Bitset {
  const set = emptyBitset(size);
  for (const position of positions) insert(set, position);
  return set;
}

/** A copy of one's own, with room for a view of this size. */
export function copyOf(set: Bitset, size: number): Bitset {
  const copy = emptyBitset(size);
  insertAll(copy, set);
  return copy;
}

/** All positions below `size` but those; in a set of one's own of that size, whatever it held before. */
export function complement(those: Bitset, size: number, set = emptyBitset(size)): Uint32Array {
  for (let i = 0; i < set.length; i++) {
    const all = i === size >>> 5 ? 2 ** (size & 31) - 1 : 0xffffffff;
    set[i] = ~(those[i] ?? 0) & all;
  }
  return set;
}

/** Takes these out of a set of one's own. */
export function removeAll(set: Bitset, those: Bitset): void {
  for (let i = 0; i < set.length; i++) set[i]! &= ~(those[i] ?? 0);
}

/** Takes one out of a set of one's own. */
export function remove(set: Bitset, position: number): void {
  set[position >>> 5]! &= ~(1 << (position & 31));
}

export function isWithin(set: Bitset, other: Bitset): boolean {
  for (let i = 0; i < set.length; i++) if ((set[i]! & ~(other[i] ?? 0)) !== 0) return false;
  return true;
}

export function isDisjoint(set: Bitset, other: Bitset): boolean {
  for (let i = 0; i < set.length; i++) if ((set[i]! & (other[i] ?? 0)) !== 0) return false;
  return true;
}
