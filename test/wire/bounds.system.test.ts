// Tests that the bounds scan counts exactly what would be decoded, and that an oversized frame is rejected before
// decoding.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getHeapStatistics } from "node:v8";
import protobuf from "protobufjs";
import { checkBounds, shapeOf, type Tally } from "../../node/wire/bounds-scan.ts";
import { LIMITS, MAX_MESSAGES, MAX_NUMBERS } from "../../node/wire/bounds.ts";
import { decodeFrame, encodeFrame, MAX_FRAME_BYTES } from "../../node/wire/codec.ts";
import { frameSchema } from "../../node/wire/schema.ts";
import { Random } from "../support/random.ts";
import { FRAMES } from "./frames.ts";
import { mutated } from "./mutations.ts";
import { randomFrame } from "./random-frame.ts";

const NOTHING = new Uint8Array();

/** Encodes a length-delimited field, the wire type of messages, strings and packed lists. */
function field(id: number, ...parts: Uint8Array[]): Uint8Array {
  return protobuf.Writer.create()
    .uint32((id << 3) | 2)
    .bytes(Buffer.concat(parts))
    .finish();
}

function times(count: number, part: Uint8Array): Uint8Array {
  const all = new Uint8Array(count * part.length);
  for (let i = 0; i < count; i++) all.set(part, i * part.length);
  return all;
}

/** Encodes bytes as the nested field with the given dot-separated path of field names. */
function at(path: string, ...parts: Uint8Array[]): Uint8Array {
  let type = frameSchema().type;
  const ids: number[] = [];
  for (const name of path.split(".")) {
    const next = type.fields[name]!.resolve();
    ids.push(next.id);
    if (next.resolvedType instanceof protobuf.Type) type = next.resolvedType;
  }
  return ids.reduceRight((inner, id) => field(id, inner), Buffer.concat(parts) as Uint8Array);
}

/** Counts the messages and list numbers in a decoded message, and asserts that each list is within its limit. */
function countDecoded(type: protobuf.Type, message: object, tally: Tally): Tally {
  tally.messages++;
  for (const { name, repeated, resolvedType } of type.fieldsArray) {
    const value = (message as Record<string, unknown>)[name];
    const values = repeated ? (value as unknown[]) : value === null || value === undefined ? [] : [value];
    if (repeated) assert.ok(values.length <= LIMITS[`${type.name}.${name}`]!, `${type.name}.${name}`);
    if (resolvedType instanceof protobuf.Type)
      for (const one of values) countDecoded(resolvedType, one as object, tally);
    else if (name === "buckets") tally.numbers += value.length;
    else if (repeated && typeof values[0] === "number") tally.numbers += values.length;
  }
  return tally;
}

describe("the scan before decoding", () => {
  it("counts exactly what is decoded afterwards, for any bytes", () => {
    const { type, shape } = frameSchema();
    const random = new Random(11);
    const valid = Object.values(FRAMES).map((frame) => encodeFrame(frame));
    for (let i = 0; i < 50; i++) valid.push(encodeFrame(randomFrame(random)));
    let compared = 0;
    for (let i = 0; i < 10_000; i++) {
      const bytes = i < valid.length ? valid[i]! : mutated(random, valid);
      try {
        const tally = checkBounds(bytes, shape);
        assert.deepEqual(tally, countDecoded(type, type.decode(bytes), { messages: 0, numbers: 0 }));
        compared++;
      } catch (error) {
        if (error instanceof assert.AssertionError) throw error;
      }
    }
    assert.ok(compared > 1000, `only ${compared} frames were accepted`);
  });

  it("rejects a schema that has a list without a limit", () => {
    const parse = (fields: string) => {
      return protobuf.parse(`syntax = "proto3"; message Frame { ${fields} }`).root.lookupType("Frame");
    };
    assert.throws(() => shapeOf(parse("repeated uint32 unbounded = 1;")), /Frame.unbounded has no limit/);
    assert.throws(() => shapeOf(parse("repeated double members = 1;")), /Frame.members has no limit/);
    shapeOf(parse("repeated string members = 1;"));
  });
});

describe("lists are limited", () => {
  const gaps = new Uint8Array(16_384);
  const point = field(12, field(6, field(2, new Uint8Array(2304))));
  // A scenario with four phases is five messages, so these make a sixteenth of the maximum.
  const scenarios = times(MAX_MESSAGES / 16 / 5, field(7, times(4, field(8))));
  const cases: readonly [string, Uint8Array, RegExp | null][] = [
    ["10,000 view members", at("chain.base", times(10_000, field(3))), /id is empty/],
    ["10,001 view members", at("chain.base", times(10_001, field(3))), /View.members/],
    ["512 heartbeats", times(512, at("heartbeats", NOTHING)), null],
    ["513 heartbeats", times(513, at("heartbeats", NOTHING)), /Frame.heartbeats/],
    ["257 ballots", times(257, at("ballots", NOTHING)), /Frame.ballots/],
    ["10,000 suspicions", times(10_000, at("suspicions", NOTHING)), null],
    ["10,001 suspicions", times(10_001, at("suspicions", NOTHING)), /Frame.suspicions/],
    ["65 commits", times(65, at("commits", NOTHING)), /Frame.commits/],
    ["65 commits of a chain", at("chain", times(65, field(2))), /Chain.commits/],
    ["10,001 members added", at("ballots.change", times(10_001, field(3))), /Change.added/],
    ["10,001 members reweighed", at("ballots.change", times(10_001, field(4))), /Change.reweighed/],
    ["16,385 members removed", at("commits.change.removed", new Uint8Array(16_385)), /Change.removed/],
    ["16,385 gaps", at("heartbeats.presentGaps", new Uint8Array(16_385)), /presentGaps/],
    ["16,385 gaps in two parts", at("heartbeats", field(4, gaps), field(4), field(4, Uint8Array.of(0))), /presentGaps/],
    ["16,385 unpacked gaps", at("heartbeats", times(16_385, Uint8Array.of(0x20, 0))), /presentGaps/],
    ["16,384 large gaps", at("heartbeats.presentGaps", new Uint8Array(16_384).fill(127)), /presentGaps/],
    ["a set of 16,392 positions", at("heartbeats.present", new Uint8Array(2049).fill(255)), /present/],
    ["seventeen addresses", at("members", times(17, field(6))), /Member.addresses/],
    ["16,385 gaps in a query's scope", at("query.scope.askGaps", new Uint8Array(16_385)), /Scope.askGaps/],
    ["1,001 intervals in a query response", at("queryResponse.part", times(1001, field(15))), /Part.intervals/],
    ["2,305 buckets", at("reports.points.duration.gap", new Uint8Array(2305)), /Sketch.gap/],
    ["10,001 series", at("reports.series", times(10_001, field(2))), /SeriesList.series/],
    ["100,001 texts of series", at("queryResponse.part.series", times(100_001, field(1))), /SeriesList.strings/],
    ["129 tags", at("seriesSlice.series.series.tags", new Uint8Array(258)), /Series.tags/],
    ["a singular sub-message that occurs twice", times(2, at("echo", NOTHING)), /Frame.echo/],
    ["a singular value that occurs twice", at("members", times(2, field(4))), /Member.name/],
    ["nearly the maximum number of messages", times(15, at("reports", scenarios)), /run is empty/],
    ["16 reports", times(16, at("reports", NOTHING)), /run is empty/],
    ["17 reports", times(17, at("reports", NOTHING)), /Frame.reports/],
    ["more than the maximum number of messages", times(16, at("reports", scenarios)), /messages/],
    [
      "more than the maximum number of list entries",
      times(4, at("reports", times(Math.ceil(MAX_NUMBERS / 4 / 2304), point))),
      /numbers/,
    ],
  ];
  for (const [name, bytes, message] of cases) {
    it(name, () => {
      if (message === null) decodeFrame(bytes);
      else assert.throws(() => decodeFrame(bytes), { code: "WIRE_INVALID", message });
    });
  }
});

describe("a frame of the maximum size is cheap to reject when it holds", () => {
  /** The maximum that rejecting a frame may allocate. Decoding these frames would take hundreds of megabytes. */
  const MAX_GARBAGE_BYTES = 48e6;
  const fill = (part: Uint8Array, roomBytes = MAX_FRAME_BYTES - 64) => times(Math.floor(roomBytes / part.length), part);

  const bombs: readonly [string, () => Uint8Array][] = [
    [
      "a length far beyond the end",
      () =>
        protobuf.Writer.create()
          .uint32((2 << 3) | 2)
          .uint32(0xffffffff)
          .finish(),
    ],
    ["groups nested to its full length", () => new Uint8Array(MAX_FRAME_BYTES).fill(0x63)],
    ["a number that does not end", () => new Uint8Array(MAX_FRAME_BYTES).fill(0x80)],
    ["empty members", () => fill(at("members", NOTHING))],
    ["empty members of a view", () => at("chain.base", fill(field(3)))],
    [
      "empty members added in the commits of a chain",
      () => at("chain", times(64, field(2, field(3, times(9999, field(3)))))),
    ],
    ["reports of empty scenarios", () => fill(at("reports", times(1000, field(7))))],
    ["points of empty sketches", () => fill(at("reports", times(1000, field(12, field(6)))))],
    ["empty names", () => at("members", fill(field(4)))],
    ["empty addresses", () => at("members", fill(field(6)))],
    ["gaps", () => fill(at("heartbeats.presentGaps", new Uint8Array(16_384)))],
    ["numbers in one sketch", () => at("reports.points.duration.gap", new Uint8Array(MAX_FRAME_BYTES - 64).fill(1))],
    ["empty series", () => at("seriesSlice.series", fill(field(2)))],
    ["buckets in many series", () => at("reports.series", fill(field(2, field(9, field(1, new Uint8Array(2304))))))],
    ["numbers in many sketches", () => fill(at("reports.points.duration.count", new Uint8Array(2304)))],
  ];
  for (const [name, make] of bombs) {
    it(name, () => {
      const bytes = make();
      assert.ok(bytes.length <= MAX_FRAME_BYTES);
      const before = allocatedBytes();
      assert.throws(() => decodeFrame(bytes), { code: "WIRE_INVALID" });
      assert.ok(allocatedBytes() - before < MAX_GARBAGE_BYTES, `${allocatedBytes() - before} bytes`);
    });
  }

  it("an unknown field repeated to its full length, of which nothing is kept", () => {
    const bytes = fill(field(99));
    const before = allocatedBytes();
    assert.deepEqual(decodeFrame(bytes), {});
    assert.ok(allocatedBytes() - before < MAX_GARBAGE_BYTES);
  });
});

/** Returns the total number of bytes that V8 has allocated. @types/node does not declare this field yet. */
function allocatedBytes(): number {
  return (getHeapStatistics() as unknown as { total_allocated_bytes: number }).total_allocated_bytes;
}
