// Compares the codec that generates no code with that of protobufjs, and loads the built-in files.

import assert from "node:assert/strict";
import { test } from "node:test";
import texts from "../../../node/plan/protobuf/google-protos.json" with { type: "json" };
import { plainTypeOf } from "../../../node/plan/protobuf/plain.ts";
import { commonSource, parseBuiltIn, textSource } from "../../../node/plan/protobuf/sources.ts";
import { withoutGeneratedCode } from "../../../node/plan/protobuf/wire.ts";
import { messageType } from "../../../node/plan/schema/proto-json.ts";
import { forSeeds } from "../../support/random.ts";

const NUMBERS = "int32 uint32 sint32 fixed32 sfixed32 int64 uint64 sint64 fixed64 sfixed64".split(" ");
const SAMPLES = {
  ...Object.fromEntries(
    NUMBERS.map((type) => [
      type,
      ["0", "1", type.endsWith("64") ? "9007199254740993" : "2147483647", /^(u|f)/.test(type) ? "300" : "-300"],
    ]),
  ),
  bool: [true, false],
  string: ["", "ä", "__proto__"],
  bytes: ["", "AAEC"],
  float: [0, 0.5, "NaN"],
  double: [0, -1e300],
  Kind: ["A", "B"],
  "google.protobuf.Value": [1, "a", { a: [null, true] }],
  "google.protobuf.Any": [{ "@type": "x/All", f0: 5 }],
};
const TYPES = [...Object.keys(SAMPLES), "All"];
const KEYS = [...NUMBERS, "bool", "string"];
const FIELDS = [
  ...["", "optional", "repeated"].flatMap((label) => TYPES.map((type) => ({ label, type }))),
  ...TYPES.map((type, i) => ({ label: "map", type, key: KEYS[i % KEYS.length] })),
];
const declare = ({ label, type, key }, i) => `${key ? `map<${key},${type}>` : `${label} ${type}`} f${i} = ${i + 1};`;
const PROTO = `syntax = "proto3"; import "google/protobuf/struct.proto"; import "google/protobuf/any.proto";
  enum Kind { A = 0; B = 1; } message All { ${FIELDS.map(declare).join(" ")} oneof one { int32 a = 900; All b = 901; } }`;

function codecsOf(proto, name) {
  const roots = [0, 1].map(() => parseBuiltIn([textSource("a.proto", proto)]));
  return [withoutGeneratedCode(roots[0]), roots[1]].map((root) => messageType(root.lookupType(name)));
}

function messageOf(random, depth = 0) {
  const valueOf = (type) => (type === "All" ? messageOf(random, depth + 1) : random.pick(SAMPLES[type]));
  const message = random.pick([{}, { a: 0 }, { b: {} }]);
  for (let left = random.integer(0, Math.max(0, 8 - 3 * depth)); left > 0; left--) {
    const i = random.integer(0, FIELDS.length - 1);
    const { label, type, key } = FIELDS[i];
    if (label === "map") message[`f${i}`] = { [valueOf(key)]: valueOf(type) };
    else message[`f${i}`] = label === "repeated" ? [valueOf(type), valueOf(type)] : valueOf(type);
  }
  return message;
}

test("both codecs write the same bytes, and read the same from whole, merged and cut messages", () => {
  const [own, generated] = codecsOf(PROTO, "All");
  const outcomeOf = (type, bytes) => {
    try {
      return type.decode(bytes);
    } catch {
      return "invalid";
    }
  };
  forSeeds(300, (random) => {
    const [first, second] = [messageOf(random), messageOf(random)];
    const bytes = Buffer.from(own.encodeValue(first));
    assert.deepEqual(bytes, Buffer.from(generated.encodeValue(first)));
    assert.notEqual(outcomeOf(own, bytes), "invalid");
    const merged = Buffer.concat([bytes, own.encodeValue(second)]);
    for (const each of [bytes, merged, merged.subarray(0, random.integer(0, merged.length))])
      assert.equal(outcomeOf(own, each), outcomeOf(generated, each));
  });
});

test("the quick converter for plain types agrees with the general one, also on invalid messages", () => {
  const types = [...NUMBERS, "bool", "string", "Kind", "Plain"];
  const fields = ["", "optional", "repeated"].flatMap((label) => types.map((type) => ({ label, type })));
  const proto = `syntax = "proto3"; enum Kind { A = 0; B = 1; }
    message Plain { ${fields.map(declare).join(" ")} oneof one { int32 a = 900; bool b = 901; } }`;
  const values = [
    0,
    1,
    -1,
    1.5,
    2 ** 31,
    "7",
    "07",
    "-7",
    "",
    "B",
    "\ud800",
    true,
    false,
    null,
    {},
    { f0: 2 },
    { a: 0, b: true },
  ];
  const outcomeOf = (type, message) => {
    try {
      const bytes = Buffer.from(type.encodeValue(message));
      return [bytes, type.decode(bytes), type.decodeValue(bytes)];
    } catch (error) {
      return error.message;
    }
  };
  for (const change of [(root) => root, withoutGeneratedCode]) {
    const type = change(parseBuiltIn([textSource("a.proto", proto)])).lookupType("Plain");
    assert.notEqual(plainTypeOf(type), null);
    const [quick, general] = [messageType(type), messageType(type, false)];
    for (const name of ["a", "nope", ...fields.map((_, i) => `f${i}`)]) {
      for (const message of values.flatMap((value) => [{ [name]: value }, { [name]: [value, value] }]))
        assert.deepEqual(outcomeOf(quick, message), outcomeOf(general, message), JSON.stringify(message));
    }
  }
});

test("groups, required fields and unpacked lists of proto2 are read and written", () => {
  const proto =
    "message M { required int32 id = 1; repeated int32 n = 2; optional group G = 3 { optional bool x = 4; } }";
  const [own, generated] = codecsOf(proto, "M");
  const message = { id: 0, n: [1, 2], g: { x: true } };
  assert.deepEqual(own.encodeValue(message), generated.encodeValue(message));
  assert.deepEqual(JSON.parse(own.decode(own.encodeValue(message))), message);
});

test("an Any of an unknown type is shown with its bytes", () => {
  const [own, generated] = codecsOf(
    'import "google/protobuf/any.proto"; message M { optional google.protobuf.Any a = 1; }',
    "M",
  );
  const bytes = Buffer.from("0a090a03782f5412020801", "hex");
  for (const type of [own, generated]) assert.equal(type.decode(bytes), '{"a":{"@type":"x/T","value":"CAE="}}');
});

test("all of Google's common files load together", () => {
  const root = parseBuiltIn(Object.keys(texts).map(commonSource));
  for (const name of ["api.HttpRule", "rpc.BadRequest", "type.Money", "longrunning.Operation"])
    assert.ok(root.lookupType(`google.${name}`));
});
