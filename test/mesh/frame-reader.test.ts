// Tests reading frames from a stream, including malformed length prefixes.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { streamPair } from "@libp2p/utils";
import { MalformedStream, readFrames, takeLength } from "../../node/mesh/frame-reader.ts";
import "../../node/tools/table.ts";
import { MAX_FRAME_BYTES } from "../../node/wire/codec.ts";
import { Random } from "../support/random.ts";

const bytes = (...values: number[]) => ({
  byteLength: values.length,
  get: (index: number) => values[index]!,
  take() {},
});

describe("frames from a stream", () => {
  it("are read in order, and a large one only after it is admitted", async () => {
    const [theirs, ours] = await streamPair();
    const [asked, read]: [number[], string[]] = [[], []];
    const requested = Promise.withResolvers<void>();
    const [admitted, third] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    let inside = 0;
    const reading = readFrames(ours, {
      enter(sizeBytes) {
        asked.push(sizeBytes);
        if (sizeBytes < 1000) return null;
        requested.resolve();
        return admitted.promise.then(() => {
          inside++;
          return () => void inside--;
        });
      },
      waitMs: () => 0,
      async frame(bytes) {
        read.push(`${bytes.length} of ${bytes[0]}, ${inside} inside`);
        if (read.length === 3) third.resolve();
      },
    });
    theirs.send(Uint8Array.of(2, 7, 7, 0x88, 0x0e, ...new Uint8Array(1800).fill(8), 1, 9));
    await requested.promise;
    await nextTurn();
    assert.deepEqual([asked, read], [[2, 1800], ["2 of 7, 0 inside"]]);
    admitted.resolve();
    await third.promise;
    assert.deepEqual(read, ["2 of 7, 0 inside", "1800 of 8, 1 inside", "1 of 9, 0 inside"]);
    ours.abort(new Error("done"));
    await assert.rejects(reading);
  });

  it("arrive whole however their bytes are divided, also if the stream ends right after them", async () => {
    const random = new Random(5);
    const [theirs, ours] = await streamPair({ delay: 0 });
    const sizes = Array.from({ length: 60 }, () => random.pick([0, 1, 127, 128, 3000]));
    const frames = sizes.map((size) => Array.from({ length: size }, () => random.integer(0, 255)));
    const all = frames.flatMap((frame) => {
      const { length } = frame;
      return [...(length < 128 ? [length] : [(length & 127) | 128, length >> 7]), ...frame];
    });
    const read: number[][] = [];
    const reading = readFrames(ours, {
      enter: () => null,
      waitMs: () => 0,
      frame: async (one) => void read.push([...one]),
    });
    while (all.length > 0) {
      theirs.send(Uint8Array.from(all.splice(0, random.pick([1, 2, 100, 2000]))));
      await nextTurn();
    }
    await Promise.all([theirs.close(), assert.rejects(reading, /ended/)]);
    assert.deepEqual(read, frames);
  });
});

describe("the length of a frame", () => {
  for (const [data, length] of [
    [bytes(0), 0],
    [bytes(127), 127],
    [bytes(0x80, 0x01), 128],
    [bytes(0xff, 0xff, 0xff, 0x03), 2 ** 23 - 1],
  ] as const) {
    it(`of ${data.byteLength} bytes is ${length}`, () => assert.equal(takeLength(data), length));
  }

  it("is null while it is incomplete", () => {
    for (const data of [bytes(), bytes(0x80), bytes(0xff, 0xff, 0xff)]) {
      assert.equal(takeLength(data), null);
    }
  });

  it("that does not end within four bytes is rejected immediately", () => {
    assert.throws(() => takeLength(bytes(0x80, 0x80, 0x80, 0x80)), MalformedStream);
  });

  it("above the maximum is rejected before the frame is read", () => {
    assert.equal(takeLength(bytes(0x80, 0x80, 0x80, 0x04)), MAX_FRAME_BYTES);
    assert.throws(() => takeLength(bytes(0x81, 0x80, 0x80, 0x04)), MalformedStream);
  });

  it("is valid, incomplete or rejected for any bytes", () => {
    const random = new Random(4);
    const seen = { length: 0, incomplete: 0, refused: 0 };
    for (let i = 0; i < 2000; i++) {
      const byte = (): number => random.pick([random.integer(0, 255), 0x80, 0xff]);
      const data = Array.from({ length: random.integer(0, 6) }, byte);
      try {
        const length = takeLength(bytes(...data));
        assert.ok(
          length === null || (Number.isInteger(length) && length >= 0 && length <= MAX_FRAME_BYTES),
          `${length} of ${data.join()}`,
        );
        seen[length === null ? "incomplete" : "length"]++;
      } catch (error) {
        if (error instanceof MalformedStream) seen.refused++;
        else throw error;
      }
    }
    assert.ok(
      Object.values(seen).every((times) => times > 20),
      JSON.stringify(seen),
    );
  });
});
