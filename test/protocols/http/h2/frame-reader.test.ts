// Tests that HTTP/2 frames are parsed correctly wherever the input is split.

import assert from "node:assert/strict";
import { it } from "node:test";
import { FrameReader, type FrameSink } from "../../../../node/protocols/http/h2/frame-reader.ts";
import { Random } from "../../../support/random.ts";
import { DATA, frame, HEADERS, PING, SETTINGS } from "./servers.ts";

/** Records the frame reader's events as strings, with the pieces of each DATA payload joined. */
class EventRecorder implements FrameSink {
  readonly events: string[] = [];
  #body = "";

  onFrame(type: number, flags: number, stream: number, bytes: Buffer, from: number, to: number): boolean {
    this.events.push(`${type} ${flags} ${stream} ${bytes.toString("latin1", from, to)}`);
    return true;
  }

  onDataFrame(stream: number, flags: number, length: number): boolean {
    this.events.push(`data ${stream} ${flags} ${length}`);
    this.#body = "";
    return true;
  }

  onData(bytes: Buffer, from: number, to: number): boolean {
    this.#body += bytes.toString("latin1", from, to);
    return true;
  }

  onDataEnd(): boolean {
    this.events.push(this.#body);
    return true;
  }

  onConnectionError(code: number): false {
    this.events.push(`error ${code}`);
    return false;
  }
}

const PADDED = 8;
const FRAMES = Buffer.concat([
  frame(SETTINGS, 0, 0),
  frame(HEADERS, 4, 1, "block"),
  frame(DATA, 0, 1, "body"),
  frame(DATA, PADDED, 1, "\x03bodyxxx"),
  frame(DATA, PADDED, 1, "\x00"),
  frame(DATA, PADDED, 1, "\x03xxx"),
  frame(DATA, 1, 1),
  frame(PING, 0, 0, "12345678"),
  frame(HEADERS, 0, 0x8000_0001, "x".repeat(16_384)),
]);
const EXPECTED_EVENTS = [
  "4 0 0 ",
  "1 4 1 block",
  "data 1 0 4",
  "body",
  "data 1 8 8",
  "body",
  "data 1 8 1",
  "",
  "data 1 8 4",
  "",
  "data 1 1 0",
  "",
  "6 0 0 12345678",
  `1 0 1 ${"x".repeat(16_384)}`,
];

function read(bytes: Buffer, splitPoints: readonly number[]): string[] {
  const recorder = new EventRecorder();
  const reader = new FrameReader(recorder);
  // Every read reuses the same buffer, as on a real connection.
  const memory = Buffer.alloc(bytes.length);
  let from = 0;
  for (const to of [...splitPoints, bytes.length]) {
    bytes.copy(memory, 0, from, to);
    reader.read(memory, 0, to - from);
    from = to;
  }
  return recorder.events;
}

it("frames are parsed alike when they arrive at once, byte by byte, or split in two", () => {
  assert.deepEqual(read(FRAMES, []), EXPECTED_EVENTS);
  assert.deepEqual(
    read(
      FRAMES,
      Array.from({ length: FRAMES.length - 1 }, (_, i) => i + 1),
    ),
    EXPECTED_EVENTS,
  );
  for (let at = 1; at < 200; at++) assert.deepEqual(read(FRAMES, [at]), EXPECTED_EVENTS, `split at ${at}`);
});

it("frames are parsed alike when the input is split at random", () => {
  const random = new Random(7541);
  for (let round = 0; round < 500; round++) {
    const splitPoints = Array.from({ length: 20 }, () => random.integer(1, FRAMES.length - 1)).sort((a, b) => a - b);
    assert.deepEqual(read(FRAMES, splitPoints), EXPECTED_EVENTS, splitPoints.join());
  }
});

const INVALID: readonly (readonly [string, Buffer, string])[] = [
  ["a frame above the maximum size", frame(HEADERS, 0, 1, "x".repeat(16_385)), "error 6"],
  ["padding longer than the frame", frame(DATA, PADDED, 1, "\x04xxx"), "error 1"],
  ["a padded frame without a pad length", frame(DATA, PADDED, 1), "error 6"],
];

for (const [what, bytes, expected] of INVALID) {
  it(`${what} is rejected, and nothing after it is read`, () => {
    assert.deepEqual(read(Buffer.concat([bytes, FRAMES]), []).at(-1), expected);
  });
}
