// Checks the frames that the client writes, and how it reads them through a buffer that is reused.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Receiver, Sender } from "ws";
import { deflated } from "../../../node/protocols/ws/deflate.ts";
import { BINARY, frameOf, FrameReader, PING, PONG, TEXT } from "../../../node/protocols/ws/frames.ts";
import { MAX_MESSAGE_BYTES, MAX_MESSAGE_PIECES } from "../../../node/protocols/ws/limits.ts";
import { forSeeds } from "../../support/random.ts";

const bytesOf = (random, length) => Buffer.alloc(length, String(random.next()));
const lengthOf = (random) => random.pick([0, 1, 2, 3, 125, 126, 127, 65_535, 65_536, random.integer(0, 400)]);
const frame = (opcode, data, fin = true) => Buffer.concat(Sender.frame(data, { opcode, fin, mask: false }));
const compressed = (data, fin = true) => Buffer.concat(Sender.frame(data, { opcode: BINARY, fin, rsv1: true }));
const codesOf = (seen) => seen.map(([code]) => code);

/** Feeds the stream in random pieces through one buffer, as a socket does. */
function read(stream, random, isCompressed = false) {
  const seen = [];
  const reader = new FrameReader(
    {
      onMessage: (bytes, from, to, isBinary) =>
        seen.push([isBinary ? BINARY : TEXT, Buffer.from(bytes.subarray(from, to))]),
      onControl: (isPing, payload) => seen.push([isPing ? PING : PONG, payload]),
      onViolation: (code, flaw) => seen.push([code, flaw]),
    },
    isCompressed,
  );
  const buffer = Buffer.alloc(40_000);
  for (let at = 0; at < stream.length;) {
    const length = stream.copy(buffer, 0, at, at + random.pick([1, 2, 7, 300, 40_000]));
    reader.read(buffer, 0, length);
    buffer.fill(0xee, 0, length);
    at += length;
  }
  return seen;
}

it("a server reads each frame of the client as it was given", () => {
  forSeeds(100, (random) => {
    const payload = bytesOf(random, lengthOf(random));
    const seen = [];
    new Receiver({ isServer: true }).on("message", (data) => seen.push(data)).write(frameOf(BINARY, payload));
    assert.deepEqual(seen, [payload]);
  });
});

it("messages are read whole, however they are fragmented, mixed with pings and split", () => {
  forSeeds(100, (random) => {
    const [frames, expected] = [[], []];
    for (let messages = random.integer(1, 5); messages > 0; messages--) {
      const opcode = random.integer(1, 2);
      const parts = Array.from({ length: random.integer(1, 3) }, () => bytesOf(random, lengthOf(random)));
      for (const [i, part] of parts.entries()) {
        if (random.next() < 0.3) {
          expected.push([PING, bytesOf(random, random.integer(0, 125))]);
          frames.push(frame(PING, expected.at(-1)[1]));
        }
        frames.push(frame(i === 0 ? opcode : 0, part, i === parts.length - 1));
      }
      expected.push([opcode, Buffer.concat(parts)]);
    }
    assert.deepEqual(read(Buffer.concat(frames), random), expected);
  });
});

it("an invalid frame is reported once, and nothing after it", async () => {
  const flawed = ["8181", "c100", "8300", "0900", "897e0080", "8000", "01000100", "827f0000000100000000"];
  const results = [];
  forSeeds(40, (random, seed) => {
    const hex = flawed[seed % flawed.length];
    results.push([hex, read(Buffer.from(`810161${hex}810162`, "hex"), random)]);
  });
  await setImmediate();
  for (const [hex, seen] of results) assert.deepEqual(codesOf(seen), [1, hex.startsWith("827f") ? 1009 : 1002], hex);
});

it("compressed messages are read whole and in order, however they are fragmented and split", async () => {
  const results = [];
  forSeeds(50, (random) => {
    const messages = Array.from({ length: 3 }, () => bytesOf(random, lengthOf(random)));
    const frames = messages.flatMap((message) => {
      const bytes = deflated(message);
      const cut = random.integer(0, bytes.length);
      return [compressed(bytes.subarray(0, cut), false), frame(0, bytes.subarray(cut)), frame(BINARY, message)];
    });
    results.push([
      read(Buffer.concat(frames), random, true),
      messages.flatMap((each) => Array(2).fill([BINARY, each])),
    ]);
  });
  await setImmediate();
  for (const [seen, expected] of results) assert.deepEqual(seen, expected);
});

it("a message is refused if it cannot be decompressed, grows beyond the limit or has too many fragments", async () => {
  const streams = [
    compressed(Buffer.from("ffff", "hex")),
    compressed(deflated(Buffer.alloc(MAX_MESSAGE_BYTES + 1))),
    Buffer.from(`0200${"0000".repeat(MAX_MESSAGE_PIECES)}`, "hex"),
  ];
  const results = [];
  forSeeds(1, (random) => results.push(...streams.map((stream) => read(stream, random, true))));
  await setImmediate();
  assert.deepEqual(results.map(codesOf), [[1007], [1009], [1009]]);
});
