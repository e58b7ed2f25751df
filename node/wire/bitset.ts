// Encodes sets of view positions for the wire, as a bit field or as the gaps between positions, whichever is shorter.

import type { Bitset } from "../core/frame.ts";
import { count, listed, positionsOf } from "../core/view/bitset.ts";
import { MAX_POSITIONS } from "./bounds.ts";
import { bytes, invalid, list, type Loose } from "./check.ts";

/** An encoded set of positions. Either `bits` or `gaps` is present, or neither for the empty set. */
export interface WireBitset {
  readonly bits: Uint8Array | undefined;
  readonly gaps: readonly number[] | undefined;
}

const EMPTY: WireBitset = { bits: undefined, gaps: undefined };

export function bitsetToWire(set: Bitset): WireBitset {
  const bitsBytes = Math.ceil(lengthOf(set) / 8);
  if (bitsBytes === 0) return EMPTY;
  const gaps = gapsWithin(set, bitsBytes);
  return gaps === null ? { bits: bitsOf(set, bitsBytes), gaps: undefined } : { bits: undefined, gaps };
}

/** Encodes each set into its two wire fields: `NAME` for the bits and `NAMEGaps` for the gaps. */
export function bitsetsToWire(sets: Readonly<Record<string, Bitset>>): Loose {
  const wire: Record<string, unknown> = {};
  for (const field in sets) {
    const { bits, gaps } = bitsetToWire(sets[field]!);
    wire[field] = bits;
    wire[`${field}Gaps`] = gaps;
  }
  return wire;
}

/**
 * Decodes a set from its two wire fields. The result has a canonical length, with no words after the highest position.
 */
export function bitsetFromWire(wire: Loose, bitsField: string): Bitset {
  const gapsField = `${bitsField}Gaps`;
  const bits = bytes(wire, bitsField);
  const gaps = list(wire, gapsField) as readonly number[];
  if (gaps.length === 0) return setOfBits(bits, bitsField);
  if (bits.length > 0) throw invalid(`${bitsField} has both bits and gaps`);
  const positions = ascendingFromGaps(gaps, gapsField);
  return positionsOf(positions, positions.at(-1)! + 1);
}

/** Encodes ascending positions as the number of positions skipped before each one. */
export function gapsOf(positions: readonly number[]): number[] {
  return positions.map((position, i) => position - (i === 0 ? -1 : positions[i - 1]!) - 1);
}

export function ascendingFromGaps(gaps: readonly number[], field: string): number[] {
  let position = -1;
  return gaps.map((gap) => {
    position += gap + 1;
    if (position >= MAX_POSITIONS) throw invalid(`${field} exceeds position ${MAX_POSITIONS - 1}`);
    return position;
  });
}

/** Returns the highest position in the set plus one, or 0 for the empty set. */
function lengthOf(set: Bitset): number {
  let payload = set.length;
  while (payload > 0 && set[payload - 1] === 0) payload--;
  return payload === 0 ? 0 : 32 * payload - Math.clz32(set[payload - 1]!);
}

/** Returns the set's gaps if they take fewer than `limitBytes` as varints, and null otherwise. */
function gapsWithin(set: Bitset, limitBytes: number): number[] | null {
  // Each gap takes at least one byte, so counting the bits quickly rules out the common case of a full set.
  if (count(set) >= limitBytes) return null;
  const gaps = gapsOf(listed(set));
  const sizeBytes = gaps.reduce((sum, gap) => sum + (gap < 128 ? 1 : gap < 16_384 ? 2 : 3), 0);
  return sizeBytes < limitBytes ? gaps : null;
}

function bitsOf(set: Bitset, sizeBytes: number): Uint8Array {
  const bits = new Uint8Array(sizeBytes);
  for (let i = 0; i < sizeBytes; i++) bits[i] = set[i >> 2]! >>> (8 * (i & 3));
  return bits;
}

function setOfBits(bits: Uint8Array, field: string): Bitset {
  if (8 * bits.length > MAX_POSITIONS) throw invalid(`${field} has more than ${MAX_POSITIONS} bits`);
  let used = bits.length;
  while (used > 0 && bits[used - 1] === 0) used--;
  const set = new Uint32Array(Math.ceil(used / 4));
  for (let i = 0; i < used; i++) set[i >> 2]! |= bits[i]! << (8 * (i & 3));
  return set;
}
