// gRPC calls in a plan: judged by the .proto files that it carries, as far as variables let them.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parsePlan } from "../../../node/plan/parse.ts";
import { notRunnable } from "../../../node/plan/runnable.ts";
import { Protos } from "../../../node/plan/schema/protos.ts";
import { valid } from "../../../node/plan/syntax/read-result.ts";
import type { RequestStep } from "../../../node/plan/types.ts";
import { descriptorIn } from "../../support/protos.ts";
import { faultsOf, plan } from "../plan-text.ts";

const SHOP = `syntax = "proto3"; package shop; import "google/protobuf/timestamp.proto"; import "kinds.proto";
service Shop { rpc Find (Wish) returns (Thing); rpc Watch (Wish) returns (stream Thing); }
message Wish { string text = 1; int64 most_cents = 2; Kind kind = 3; repeated int32 sizes = 4; bool is_new = 5;
  map<string, Wish> others = 6; google.protobuf.Timestamp since = 7; bytes picture = 8; }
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
  it("is a POST of its message whose answer has a code", () => {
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
      kind: "http",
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
    assert.deepEqual(parsePlan(parsed.document), parsed, "and the same on every agent");
  });

  it("may go to another target than the first", () => {
    const target = ["http://127.0.0.1:1", "http://127.0.0.1:2"];
    const parsed = parsePlan(planOf({ grpc: `http://127.0.0.1:2/${FIND}` }, { protos, target }));
    assert.ok(parsed.ok);
    const { url, name } = parsed.plan.scenarios[0]!.flow[0] as RequestStep;
    assert.deepEqual([url, name], [`http://127.0.0.1:2/${FIND}`, FIND]);
  });

  it("takes a variable wherever text can stand for the value", () => {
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
      "true and false have no quotes",
    );
  });

  const sad: readonly (readonly [name: string, step: object, fault: RegExp, more?: object])[] = [
    [
      "no method of the files",
      { grpc: "shop.Shop/Fnid" },
      /^\S+\.grpc: .*did you mean shop\.Shop\/Find\?.*known are shop\.Shop\/Find, shop\.Shop\/Watch/,
    ],
    ["a method that streams", { grpc: "shop.Shop/Watch" }, /\.grpc: .*streams/],
    ["not a method's name", { grpc: "Find" }, /\.grpc: must be package\.Service\/Method/],
    [
      "on a target that the plan does not have",
      { grpc: `http://127.0.0.1:9/${FIND}` },
      /\.grpc: must lie on a target of the plan/,
    ],
    ["without .proto files", {}, /\.grpc: .*name the file that tells of it under protos/, {}],
    [
      "a field that there is not",
      { message: { txt: "a" } },
      /\.message: is no message for shop\.Shop\/Find: .*unknown field: "txt"/,
    ],
    [
      "such a field beside variables",
      { message: { text: "{{ vu }}", others: { x: { txt: "{{ vu }}" } } } },
      /\.message: .*unknown field: "txt"/,
    ],
    ["a value of another type", { message: { sizes: ["many"] } }, /\.message: .*invalid integer: "many"/],
    ["text for true or false", { message: { isNew: "a {{ vu }}" } }, /\.message: .*expected boolean/],
    ["a variable that nothing defines", { message: { text: "{{ nobody }}" } }, /\.message: uses {{ nobody }}/],
    ["a code that there is not", { expect: { status: 200 } }, /\.expect\.status: must be a code of gRPC/],
    [
      "metadata that is not the user's",
      { metadata: { "grpc-timeout": "1S" } },
      /\.metadata\.grpc-timeout: is up to the generator/,
    ],
    ["a body", { body: "x" }, /\.body: is not known here/],
  ];
  for (const [name, step, fault, more] of sad) {
    it(`is refused: ${name}`, () => {
      const faults = faultsOf(planOf(step, more));
      assert.equal(faults.length, 1, faults.join("\n"));
      assert.match(faults[0]!, fault);
      assert.equal(faults[0]!.startsWith(AT), true, faults[0]!);
    });
  }
});

describe("what a plan carries of .proto files", () => {
  const fields = (count: number) =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [`f${i}`, { type: "int32", id: i + 1 }]));
  const types = (count: number, each: number) =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [`T${i}`, { fields: fields(each) }]));
  const sad: readonly (readonly [name: string, nested: unknown, fault: RegExp])[] = [
    ["not types", 5, /must hold types/],
    ["a name that is code", { "A(){}": { fields: {} } }, /which is no type/],
    ["the same of a field", { A: { fields: { "a;b": { type: "int32", id: 1 } } } }, /has A, whose fields are none/],
    ["a type that is code", { A: { fields: { a: { type: "int32;", id: 1 } } } }, /has A, whose fields are none/],
    [
      "a field without a number",
      { A: { nested: { B: { fields: { a: { type: "int32" } } } } } },
      /has A\.B, whose fields are none/,
    ],
    ["something unknown", { A: { fields: {}, comment: "x" } }, /has A, whose comment are none/],
    [
      "a type that there is not",
      { S: { methods: { M: { requestType: "X", responseType: "X" } } } },
      /do not fit together: no such type: X/,
    ],
    ["too large a type", types(1, 501), /has T0 with 501 fields, more than 500/],
    ["too many types", types(11, 500), /has 5500 fields in all/],
  ];
  for (const [name, nested, fault] of sad) {
    it(`is refused: ${name}`, () => {
      const faults = faultsOf(planOf({ grpc: "S/M" }, { protos: { nested } }));
      assert.match(
        faults.find((each) => each.startsWith("protos: "))!,
        fault,
      );
    });
  }

  it("keeps the order of an enum's values, of which the first is the default", () => {
    const text =
      'syntax = "proto3"; enum State { UNKNOWN = 0; ACTIVE = 1; } message M { State state = 1; } service S { rpc Echo (M) returns (M); }';
    const parsed = parsePlan(planOf({ grpc: "S/Echo" }, { protos: descriptorIn({ text }, "S/Echo") }));
    assert.ok(parsed.ok);
    const { request, answer } = valid(valid(Protos.read(parsed.plan.protos!)).find("S/Echo"));
    assert.deepEqual(
      [[...request.encode('{"state":"ACTIVE"}')], answer.decode(new Uint8Array())],
      [[8, 1], '{"state":"UNKNOWN"}'],
    );
  });

  it("is the same however often it is read, and holds what is called only", () => {
    const found = descriptorIn(FILES, FIND);
    assert.deepEqual(Object.keys((found.nested["shop"] as { nested: object }).nested), [
      "Shop",
      "Wish",
      "Thing",
      "Kind",
    ]);
    assert.deepEqual(descriptorIn({ ...FILES, "more.proto": "message Unused { optional int32 a = 1; }" }, FIND), found);
    assert.deepEqual(descriptorIn(FILES, "shop.Shop/None").others, [FIND, "shop.Shop/Watch"]);
  });
});

it("files that are only named are still to be read", () => {
  for (const named of ["shop.proto", ["shop.proto"]]) {
    const parsed = parsePlan(planOf({}, { protos: named }));
    assert.ok(parsed.ok);
    assert.deepEqual(
      notRunnable(parsed.plan).map(({ path }) => path),
      ["protos"],
    );
  }
});
