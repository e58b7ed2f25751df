// Tests that sets of positions round-trip, use the shorter of two encodings, and decode to a canonical length.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Bitset } from "../../node/core/frame.ts";
import { ascendingFromGaps, gapsOf, bitsetFromWire, bitsetToWire } from "../../node/wire/bitset.ts";
import { MAX_POSITIONS } from "../../node/wire/bounds.ts";
import { forSeeds } from "../support/random.ts";
import { allPositions, positions } from "./frames.ts";

const NONE = new Uint8Array();

function received(bits: Uint8Array = NONE, gaps: readonly number[] = []): Bitset {
  return bitsetFromWire({ set: bits, setGaps: gaps }, "set");
}

function roundtrip(set: Bitset): Bitset {
  const { bits, gaps } = bitsetToWire(set);
  return received(bits, gaps);
}

describe("a set of positions", () => {
  const cases: readonly [string, Bitset, bits: number | null, gaps: readonly number[] | null][] = [
    ["the empty set", positions(), null, null],
    ["the first position", positions(0), 1, null],
    ["the eighth position", positions(7), 1, null],
    ["only the ninth position", positions(8), null, [8]],
    ["two distant positions", positions(3, 300), null, [3, 296]],
    ["the highest valid position", positions(MAX_POSITIONS - 1), null, [MAX_POSITIONS - 1]],
    ["all of 200 positions", allPositions(200), 25, null],
    ["all of 3,000 positions", allPositions(3000), 375, null],
    ["all valid positions", allPositions(MAX_POSITIONS), 2048, null],
    ["the sign bit of a word", positions(31, 63), null, [31, 31]],
  ];
  for (const [name, set, bits, gaps] of cases) {
    it(`round-trips in the shorter encoding: ${name}`, () => {
      const wire = bitsetToWire(set);
      assert.equal(wire.bits?.length ?? null, bits);
      assert.deepEqual(wire.gaps ?? null, gaps);
      assert.deepEqual(roundtrip(set), set);
    });
  }

  it("round-trips at any density", () => {
    forSeeds(300, (random) => {
      const size = random.integer(1, MAX_POSITIONS);
      const share = random.pick([0.001, 0.02, 0.1, 0.5, 1]);
      const members = Array.from({ length: size }, (_, i) => i).filter(() => random.next() < share);
      const set = positions(...members);
      assert.deepEqual(roundtrip(set), set);
      const { bits, gaps } = bitsetToWire(set);
      const bitsBytes = Math.ceil(((members.at(-1) ?? -1) + 1) / 8);
      const gapsBytes = gapsOf(members).reduce((sum, gap) => sum + (gap < 128 ? 1 : gap < 16_384 ? 2 : 3), 0);
      assert.equal(gaps === undefined ? (bits?.length ?? 0) : gapsBytes, Math.min(bitsBytes, gapsBytes));
    });
  });

  it("decodes without words after its highest position, however it was encoded", () => {
    assert.deepEqual(roundtrip(new Uint32Array([1, 0, 0])), new Uint32Array([1]));
    assert.deepEqual(roundtrip(new Uint32Array(9)), new Uint32Array());
    assert.deepEqual(received(Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0)), new Uint32Array([1]));
    assert.deepEqual(received(NONE, [0, 31]), new Uint32Array([1, 1]));
  });

  it("is rejected if it exceeds MAX_POSITIONS or has both encodings", () => {
    const refused = (bits: Uint8Array, gaps: readonly number[]) =>
      assert.throws(() => received(bits, gaps), { code: "WIRE_INVALID" });
    refused(new Uint8Array(MAX_POSITIONS / 8 + 1), []);
    refused(NONE, [MAX_POSITIONS]);
    refused(NONE, [0xffffffff]);
    refused(NONE, [MAX_POSITIONS - 1, 0]);
    refused(NONE, new Array(MAX_POSITIONS).fill(1));
    refused(Uint8Array.of(1), [1]);
  });
});

describe("gaps", () => {
  it("give the number of positions skipped before each position", () => {
    assert.deepEqual(gapsOf([0, 1, 5]), [0, 0, 3]);
    assert.deepEqual(ascendingFromGaps([0, 0, 3], "x"), [0, 1, 5]);
  });
});
