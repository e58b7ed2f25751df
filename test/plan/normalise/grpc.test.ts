// Tests that gRPC steps are validated against the plan's .proto files, as far as variables allow.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parsePlan } from "../../../node/plan/parse.ts";
import { notRunnable } from "../../../node/plan/runnable.ts";
import { Protos } from "../../../node/plan/schema/protos.ts";
import { valid } from "../../../node/plan/syntax/read-result.ts";
import type { RequestStep } from "../../../node/plan/types.ts";
import { descriptorIn } from "../../support/protos.ts";
import { errorsOf, plan } from "../plan-text.ts";

const SHOP = `syntax = "proto3"; package shop; import "google/protobuf/timestamp.proto"; import "kinds.proto";
service Shop { rpc Find (Query) returns (Thing); rpc Watch (Query) returns (stream Thing); }
message Query { string text = 1; int64 most_cents = 2; Kind kind = 3; repeated int32 sizes = 4; bool is_new = 5;
  map<string, Query> others = 6; google.protobuf.Timestamp since = 7; bytes picture = 8; }
message Thing { string id = 1; }`;
const FIND = "shop.Shop/Find";
const FILES = {
  "shop.proto": SHOP,
  "kinds.proto": `syntax = "proto3"; package shop; enum Kind { ANY = 0; SHOE = 1; }`,
};
const protos = descriptorIn(FILES, FIND, "shop.Shop/Watch");
const AT = "scenarios.a.flow[0]";

const planOf = (step: object, more: object = { protos }) =>
  plan({ flow: [{ grpc: FIND, ...step }] }, more as Record<string, unknown>);

describe("a gRPC call", () => {
  it("becomes a POST of its message, with a check on the gRPC status code", () => {
    const parsed = parsePlan(
      planOf({
        message: { text: "{{ vu }}" },
        metadata: { Tenant: 7 },
        timeout: "2s",
        expect: { status: ["NOT_FOUND", "ABORTED"] },
      }),
    );
    assert.ok(parsed.ok);
    const { checks, captures: _, ...step } = parsed.plan.scenarios[0]!.flow[0] as RequestStep;
    assert.deepEqual(step, {
      kind: "request",
      protocol: "grpc",
      name: FIND,
      method: "POST",
      url: `/${FIND}`,
      headers: { "content-type": "application/grpc", te: "trailers", "grpc-timeout": "2000m", Tenant: "7" },
      body: '{"text":"{{ vu }}"}',
      bodyFormat: "json",
      grpc: FIND,
      timeoutMs: 2000,
    });
    assert.deepEqual(checks, [
      { name: `${FIND}: status is NOT_FOUND or ABORTED`, kind: "status", anyOf: [404, 409], grpc: [5, 10] },
    ]);
    assert.deepEqual(parsePlan(parsed.document), parsed, "the canonical document parses to the same plan");
  });

  it("may go to a target other than the first", () => {
    const target = ["http://127.0.0.1:1", "http://127.0.0.1:2"];
    const parsed = parsePlan(planOf({ grpc: `http://127.0.0.1:2/${FIND}` }, { protos, target }));
    assert.ok(parsed.ok);
    const { url, name } = parsed.plan.scenarios[0]!.flow[0] as RequestStep;
    assert.deepEqual([url, name], [`http://127.0.0.1:2/${FIND}`, FIND]);
  });

  it("accepts a variable in a field of any type", () => {
    const text = "{{ randomInt }}";
    const message = {
      text,
      mostCents: text,
      kind: text,
      sizes: [text, 3],
      others: { x: { most_cents: text } },
      since: text,
      picture: text,
      isNew: text,
    };
    const parsed = parsePlan(planOf({ message }));
    assert.ok(parsed.ok, JSON.stringify(parsed));
    assert.ok(
      (parsed.plan.scenarios[0]!.flow[0] as RequestStep).body!.includes(`"isNew":${text},`),
      "a variable in a boolean field is not quoted",
    );
  });

  const invalid: readonly (readonly [name: string, step: object, error: RegExp, more?: object])[] = [
    [
      "the .proto files do not define the method",
      { grpc: "shop.Shop/Fnid" },
      /^\S+\.grpc: .*did you mean shop\.Shop\/Find\?.*the known methods are shop\.Shop\/Find, shop\.Shop\/Watch/,
    ],
    ["the method name is malformed", { grpc: "Find" }, /\.grpc: must be package\.Service\/Method/],
    [
      "the origin is not a target of the plan",
      { grpc: `http://127.0.0.1:9/${FIND}` },
      /\.grpc: must be on a target of the plan/,
    ],
    ["the plan has no .proto files", {}, /\.grpc: .*list the file that defines it under protos/, {}],
    [
      "the message has an unknown field",
      { message: { txt: "a" } },
      /\.message: is not a valid message for shop\.Shop\/Find: .*unknown field: "txt"/,
    ],
    [
      "the message has an unknown field next to variables",
      { message: { text: "{{ vu }}", others: { x: { txt: "{{ vu }}" } } } },
      /\.message: .*unknown field: "txt"/,
    ],
    ["a value has the wrong type", { message: { sizes: ["many"] } }, /\.message: .*invalid integer: "many"/],
    ["a boolean field holds text", { message: { isNew: "a {{ vu }}" } }, /\.message: .*expected boolean/],
    ["a variable is undefined", { message: { text: "{{ unknown }}" } }, /\.message: uses {{ unknown }}/],
    [
      "the expected status is not a gRPC code",
      { expect: { status: 200 } },
      /\.expect\.status: must be a gRPC status code/,
    ],
    [
      "the metadata has a reserved name",
      { metadata: { "grpc-timeout": "1S" } },
      /\.metadata\.grpc-timeout: is set by the generator/,
    ],
    ["the step has a body of text", { body: "x" }, /\.body: must be a map/],
  ];
  for (const [name, step, error, more] of invalid) {
    it(`is rejected if ${name}`, () => {
      const errors = errorsOf(planOf(step, more));
      assert.equal(errors.length, 1, errors.join("\n"));
      assert.match(errors[0]!, error);
      assert.equal(errors[0]!.startsWith(AT), true, errors[0]!);
    });
  }
});

describe("the protobuf descriptor in a plan", () => {
  const fields = (count: number) =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [`f${i}`, { type: "int32", id: i + 1 }]));
  const types = (count: number, each: number) =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [`T${i}`, { fields: fields(each) }]));
  const invalid: readonly (readonly [name: string, nested: unknown, error: RegExp])[] = [
    ["it is not a map of types", 5, /must hold types/],
    ["a type name contains code", { "A(){}": { fields: {} } }, /which is not a valid type/],
    [
      "a field name contains code",
      { A: { fields: { "a;b": { type: "int32", id: 1 } } } },
      /has the type A with an invalid "fields" entry/,
    ],
    [
      "a field type contains code",
      { A: { fields: { a: { type: "int32;", id: 1 } } } },
      /has the type A with an invalid "fields" entry/,
    ],
    [
      "a field has no number",
      { A: { nested: { B: { fields: { a: { type: "int32" } } } } } },
      /has the type A\.B with an invalid "fields" entry/,
    ],
    [
      "a type has an unknown key",
      { A: { fields: {}, comment: "x" } },
      /has the type A with an invalid "comment" entry/,
    ],
    [
      "a method refers to an undefined type",
      { S: { methods: { M: { requestType: "X", responseType: "X" } } } },
      /cannot be resolved: no such type: X/,
    ],
    ["a type has too many fields", types(1, 501), /has T0 with 501 fields, more than 500/],
    ["the types have too many fields in total", types(11, 500), /has 5500 fields in total/],
  ];
  for (const [name, nested, error] of invalid) {
    it(`is rejected if ${name}`, () => {
      const errors = errorsOf(planOf({ grpc: "S/M" }, { protos: { nested } }));
      assert.match(
        errors.find((each) => each.startsWith("protos: "))!,
        error,
      );
    });
  }

  it("keeps the order of an enum's values, because the first is the default", () => {
    const text =
      'syntax = "proto3"; enum State { UNKNOWN = 0; ACTIVE = 1; } message M { State state = 1; } service S { rpc Echo (M) returns (M); }';
    const parsed = parsePlan(planOf({ grpc: "S/Echo" }, { protos: descriptorIn({ text }, "S/Echo") }));
    assert.ok(parsed.ok);
    const { request, response } = valid(valid(Protos.read(parsed.plan.protos!)).find("S/Echo"));
    assert.deepEqual(
      [[...request.encode('{"state":"ACTIVE"}')], response.decode(new Uint8Array())],
      [[8, 1], '{"state":"UNKNOWN"}'],
    );
  });

  it("contains only the types that the calls need and does not depend on unrelated files", () => {
    const found = descriptorIn(FILES, FIND);
    assert.deepEqual(Object.keys((found.nested["shop"] as { nested: object }).nested), [
      "Shop",
      "Query",
      "Thing",
      "Kind",
    ]);
    assert.deepEqual(descriptorIn({ ...FILES, "more.proto": "message Unused { optional int32 a = 1; }" }, FIND), found);
    assert.deepEqual(descriptorIn(FILES, "shop.Shop/None").others, [FIND, "shop.Shop/Watch"]);
  });
});

it("a plan that only names its .proto files is valid but cannot run yet", () => {
  for (const named of ["shop.proto", ["shop.proto"]]) {
    const parsed = parsePlan(planOf({}, { protos: named }));
    assert.ok(parsed.ok);
    assert.deepEqual(
      notRunnable(parsed.plan).map(({ path }) => path),
      ["protos"],
    );
  }
});
