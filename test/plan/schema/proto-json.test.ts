// Tests the conversion of protobuf messages to and from JSON, including the default values that checks expect to find.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Protos } from "../../../node/plan/schema/protos.ts";
import { valid } from "../../../node/plan/syntax/read-result.ts";
import { descriptorIn } from "../../support/protos.ts";

const ALL = `syntax = "proto3"; import "google/protobuf/timestamp.proto";
enum Color { RED = 0; BLUE = 1; }
message Inner { int32 n = 1; }
message All { string text = 1; int64 big = 2; uint32 small = 3; double real = 4; bool flag = 5; bytes raw = 6; Color a_color = 7;
  repeated int32 list = 8; map<string, Inner> by_name = 9; Inner inner = 10; repeated Inner inners = 11;
  google.protobuf.Timestamp at = 12; optional int32 perhaps = 13; oneof one { string left = 14; string right = 15; } }
service S { rpc Echo (All) returns (All); }`;

function typesOf(text: string) {
  const { request, response } = valid(valid(Protos.read(descriptorIn({ text }, "S/Echo"))).find("S/Echo"));
  return {
    request,
    response,
    echoed: (message: object): unknown => JSON.parse(response.decode(request.encode(JSON.stringify(message)))!),
  };
}

const { request, response, echoed } = typesOf(ALL);

const NOTHING = {
  text: "",
  big: "0",
  small: 0,
  real: 0,
  flag: false,
  raw: "",
  aColor: "RED",
  list: [],
  byName: {},
  inners: [],
};

it("a decoded response has every field except unset messages and unset optional fields", () => {
  assert.deepEqual(echoed({}), NOTHING);
  assert.deepEqual(echoed({ inner: {}, inners: [{}], by_name: { x: {} }, left: "", perhaps: 0 }), {
    ...NOTHING,
    inner: { n: 0 },
    inners: [{ n: 0 }],
    byName: { x: { n: 0 } },
    left: "",
    perhaps: 0,
  });
});

it("values survive a round trip, with 64-bit integers as strings", () => {
  const some = {
    text: "ä",
    big: "9007199254740993",
    real: 0.5,
    raw: "aGk=",
    aColor: "BLUE",
    at: "2026-01-02T03:04:05Z",
  };
  assert.deepEqual(echoed(some), { ...NOTHING, ...some });
});

it("invalid JSON is not encoded and invalid bytes are not decoded", () => {
  for (const json of ["{", "[]", '{"nope":1}', '{"small":-1}', '{"left":"a","right":"b"}'])
    assert.throws(() => request.encode(json), Error, json);
  assert.throws(() => response.decode(Buffer.of(0x0a, 9, 65)));
});

it("a float is decoded as the decimal that was written", () => {
  const { echoed: back } = typesOf(
    'syntax = "proto3"; message M { float f = 1; repeated float all = 2; } service S { rpc Echo (M) returns (M); }',
  );
  assert.deepEqual(back({ f: 0.1, all: [0.3, 16777216, 1e-7, "NaN"] }), { f: 0.1, all: [0.3, 16777216, 1e-7, "NaN"] });
});

it("proto2 and edition 2023 fields get a default only if they do not track presence", () => {
  const head = "enum E { FIRST = 3; SECOND = 4; } service S { rpc Echo (M) returns (M); } message M";
  const old = typesOf(
    `syntax = "proto2"; ${head} { optional int32 a = 1 [default = 7]; repeated int32 constructor = 2; required E e = 3; optional group G = 4 { optional int32 x = 1; } }`,
  );
  assert.deepEqual(old.echoed({ e: "SECOND", g: { x: 5 } }), { constructor: [], e: "SECOND", g: { x: 5 } });
  const newer = typesOf(
    `edition = "2023"; ${head} { int32 a = 1 [features.field_presence = IMPLICIT]; int32 b = 2; string toString = 3 [features.field_presence = IMPLICIT]; }`,
  );
  assert.deepEqual(newer.echoed({}), { a: 0, toString: "" });
});

it("a short response that expands to too many values is not decoded", () => {
  const fields = Array.from({ length: 400 }, (_, i) => `int32 f${i} = ${i + 1};`).join(" ");
  const { response: many } = typesOf(
    `syntax = "proto3"; message F { ${fields} } message M { repeated F all = 1; } service S { rpc Echo (M) returns (M); }`,
  );
  const empty = (count: number) => Buffer.concat(Array.from({ length: count }, () => Buffer.of(0x0a, 0)));
  assert.equal(JSON.parse(many.decode(empty(2))!).all.length, 2);
  assert.equal(many.decode(empty(1_000)), null);
});
