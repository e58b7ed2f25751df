// Tests that a stream of HTTP/2 frames is cut after each frame, however it arrives.

import assert from "node:assert/strict";
import { it } from "node:test";
import { FrameCutter } from "../../../node/engine/javascript/http2-frames.ts";
import { forSeeds } from "../../support/random.ts";

it("cuts exactly at the ends of frames and of chunks, and loses no byte", () =>
  forSeeds(200, (random) => {
    const frames = Array.from({ length: random.integer(1, 8) }, () => {
      const frame = Buffer.alloc(9 + random.pick([0, 1, 9, 255, 256, 70_000]), random.integer(0, 255));
      frame.writeUIntBE(frame.length - 9, 0, 3);
      return frame;
    });
    const endsOf = (parts) => parts.map((_, i) => parts.slice(0, i + 1).reduce((sum, { length }) => sum + length, 0));
    const bytes = Buffer.concat(frames);
    const chunks = [];
    for (let at = 0; at < bytes.length; at += chunks.at(-1).length)
      chunks.push(bytes.subarray(at, at + random.pick([1, 2, 5, 9, 300, 65_536])));
    const cutter = new FrameCutter();
    const pieces = chunks.flatMap((chunk) => [...cutter.piecesOf(chunk)]);
    assert.ok(Buffer.concat(pieces).equals(bytes));
    assert.deepEqual(new Set(endsOf(pieces)), new Set([...endsOf(frames), ...endsOf(chunks)]));
  }));
