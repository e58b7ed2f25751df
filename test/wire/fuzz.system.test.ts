// Tests that decodeFrame returns a frame or throws WIRE_INVALID for any bytes, and that every valid frame round-trips.
// The cost of decoding is tested in bounds.system.test.ts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LoadswarmError } from "../../node/common/errors.ts";
import { decodeFrame, encodeFrame } from "../../node/wire/codec.ts";
import { forSeeds, Random } from "../support/random.ts";
import { FRAMES } from "./frames.ts";
import { flipped, mutated, spliced, truncated } from "./mutations.ts";
import { randomFrame } from "./random-frame.ts";

const CASES = 5000;
const VALID = Object.values(FRAMES).map((frame) => encodeFrame(frame));
forSeeds(40, (random) => VALID.push(encodeFrame(randomFrame(random))));

/** Returns true if the bytes decode to a frame. Any error other than WIRE_INVALID fails the test. */
function survives(bytes: Uint8Array): boolean {
  try {
    const frame = decodeFrame(bytes);
    // An accepted frame must round-trip, so that it can be forwarded.
    assert.deepEqual(decodeFrame(encodeFrame(frame)), frame);
    return true;
  } catch (error) {
    if (error instanceof LoadswarmError && error.code === "WIRE_INVALID") return false;
    throw new Error(`${Buffer.from(bytes).toString("hex").slice(0, 400)}: ${String(error)}`, { cause: error });
  }
}

function fuzz(seed: number, make: (random: Random, valid: readonly Uint8Array[]) => Uint8Array) {
  const random = new Random(seed);
  let taken = 0;
  for (let i = 0; i < CASES; i++) if (survives(make(random, VALID))) taken++;
  return { taken, refused: CASES - taken };
}

describe("decodeFrame survives", () => {
  it("random bytes", () => {
    const { refused } = fuzz(1, (random) =>
      Uint8Array.from({ length: random.integer(0, 200) }, () => random.integer(0, 255)),
    );
    assert.ok(refused > CASES / 2);
  });

  const kinds: readonly [string, typeof mutated, number][] = [
    ["frames with a few bits flipped", flipped, 100],
    ["truncated frames", truncated, 100],
    // Few spliced frames are valid, because few pieces start at a field boundary.
    ["spliced pieces of frames", spliced, 1],
    ["frames with any mutation", mutated, 100],
  ];
  for (const [index, [name, make, minCount]] of kinds.entries()) {
    it(name, () => {
      const { taken, refused } = fuzz(2 + index, make);
      assert.ok(
        taken >= minCount && refused > 100,
        `${taken} accepted, ${refused} refused: the cases must cover both outcomes`,
      );
    });
  }
});

describe("a random frame", () => {
  it("round-trips", () => {
    forSeeds(1000, (random) => {
      const frame = randomFrame(random);
      assert.deepEqual(decodeFrame(encodeFrame(frame)), frame);
    });
  });
});
