// This file implements sets of view positions as bitmaps, for example the members that have voted or are excluded.
// Bitsets in frames are shared, so the functions that change a set may only be used on one that the caller allocated.

import type { Bitset } from "../frame.ts";

export const EMPTY_BITSET: Bitset = new Uint32Array(0);

export function emptyBitset(size: number): Bitset {
  return new Uint32Array((size + 31) >>> 5);
}

export function positionsOf(positions: Iterable<number>, size: number): Bitset {
  const set = emptyBitset(size);
  for (const position of positions) insert(set, position);
  return set;
}

/** Returns a writable copy of the set with room for a view of `size` members. */
export function copyOf(set: Bitset, size: number): Bitset {
  const copy = emptyBitset(size);
  insertAll(copy, set);
  return copy;
}

export function has(set: Bitset, position: number): boolean {
  return (((set[position >>> 5] ?? 0) >>> (position & 31)) & 1) === 1;
}

/** Adds a position in place. The caller must own the set, which means that it came from `emptyBitset` or `copyOf`. */
export function insert(set: Bitset, position: number): void {
  set[position >>> 5]! |= 1 << (position & 31);
}

/** Adds the positions of `from` in place, ignoring those beyond the length of `set`. Returns true if `set` changed. */
export function insertAll(set: Bitset, from: Bitset): boolean {
  const words = Math.min(set.length, from.length);
  let changed = 0;
  for (let i = 0; i < words; i++) {
    changed |= from[i]! & ~set[i]!;
    set[i]! |= from[i]!;
  }
  return changed !== 0;
}

/** Removes one position from the set in place. */
export function remove(set: Bitset, position: number): void {
  set[position >>> 5]! &= ~(1 << (position & 31));
}

/** Removes the positions in `omitted` from `set` in place. */
export function removeAll(set: Bitset, omitted: Bitset): void {
  for (let i = 0; i < set.length; i++) set[i]! &= ~(omitted[i] ?? 0);
}

export function count(set: Bitset): number {
  let total = 0;
  for (let i = 0; i < set.length; i++) total += bitsOf(set[i]!);
  return total;
}

/** Counts the set bits of a 32-bit word by divide and conquer (Warren, Hacker's Delight, 5-1). */
export function bitsOf(word: number): number {
  const pairs = word - ((word >>> 1) & 0x55555555);
  const fours = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((fours + (fours >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

export function isEmpty(set: Bitset): boolean {
  for (let i = 0; i < set.length; i++) if (set[i] !== 0) return false;
  return true;
}

/** Returns a hash that is the same for equal sets, regardless of trailing zero words. */
export function hashOf(set: Bitset): number {
  let hash = 0;
  for (let i = 0; i < set.length; i++) hash = (hash + Math.imul(set[i]! ^ (set[i]! >>> 15), 0x9e3779b1 + 2 * i)) | 0;
  return hash;
}

/** Returns true if both sets hold the same positions, regardless of trailing zero words. */
export function isSame(a: Bitset, b: Bitset): boolean {
  const words = Math.max(a.length, b.length);
  for (let i = 0; i < words; i++) if ((a[i] ?? 0) !== (b[i] ?? 0)) return false;
  return true;
}

export function isWithin(set: Bitset, other: Bitset): boolean {
  for (let i = 0; i < set.length; i++) if ((set[i]! & ~(other[i] ?? 0)) !== 0) return false;
  return true;
}

export function isDisjoint(set: Bitset, other: Bitset): boolean {
  for (let i = 0; i < set.length; i++) if ((set[i]! & (other[i] ?? 0)) !== 0) return false;
  return true;
}

/** Returns true if every position in the set is below `size`. */
export function fits(set: Bitset, size: number): boolean {
  const last = size >>> 5;
  for (let i = last; i < set.length; i++) {
    const allowed = i === last ? 2 ** (size & 31) - 1 : 0;
    if ((set[i]! & ~allowed) !== 0) return false;
  }
  return true;
}

/** Returns the positions in the set in ascending order. */
export function listed(set: Bitset): number[] {
  const positions: number[] = [];
  for (let i = 0; i < set.length; i++) {
    for (let word = set[i]!; word !== 0; word &= word - 1) positions.push(i * 32 + (31 - Math.clz32(word & -word)));
  }
  return positions;
}

/**
 * Returns all positions below `size` that are not in `omitted`. If `set` is given, it is overwritten with the result.
 */
export function complement(omitted: Bitset, size: number, set = emptyBitset(size)): Uint32Array {
  for (let i = 0; i < set.length; i++) {
    const all = i === size >>> 5 ? 2 ** (size & 31) - 1 : 0xffffffff;
    set[i] = ~(omitted[i] ?? 0) & all;
  }
  return set;
}
