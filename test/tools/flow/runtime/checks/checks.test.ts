// Tests checks and captures against tables of responses.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Capture, Check } from "../../../../../node/plan/types.ts";
import type { Exchange } from "../../../../../node/protocols/contract/driver.ts";
import { StepEvaluation } from "../../../../../node/tools/flow/runtime/checks/checks.ts";
import { expectationOf } from "../../../../../node/tools/flow/runtime/checks/expectation.ts";
import { Scope } from "../../../../../node/tools/flow/runtime/values/variables.ts";
import { step } from "../../../../engine/support.ts";

interface FakeResponse extends Partial<Omit<Exchange, "body">> {
  readonly text?: string;
  readonly headers?: Record<string, string>;
}

function exchangeOf({ text = "", headers = {}, ...more }: FakeResponse): Exchange {
  return {
    status: 200,
    error: null,
    startMs: 1_000,
    writtenMs: 1_001,
    firstByteMs: 1_010,
    endMs: 1_020,
    bytesSent: 1,
    bytesReceived: 1,
    header: (name) => headers[name] ?? null,
    body: Buffer.from(text),
    ...more,
  };
}

function evaluate(response: FakeResponse, checks: readonly Check[], captures: readonly Capture[] = []) {
  const source = step("/", { checks, captures });
  const evaluation = new StepEvaluation(source, new Scope({ data: {} }, { flow: [source] }), expectationOf(source, {}));
  const passed: boolean[] = [];
  const captured: (string | null)[] = [];
  evaluation.evaluate(exchangeOf(response), {
    onCheck: (index, ok) => void (passed[index] = ok),
    onCapture: (index, value) => void (captured[index] = value),
  });
  return { evaluation, passed, captured };
}

type CheckBody = Check extends infer C ? (C extends Check ? Omit<C, "name"> : never) : never;

const MOVIE = '[{"id":"tt01","year":1999,"seen":true,"note":null,"cast":["a","b"],"first name":"x"}]';

const CHECKS: readonly (readonly [CheckBody, FakeResponse, boolean])[] = [
  [{ kind: "status", anyOf: [200, 201] }, { status: 201 }, true],
  [{ kind: "status", anyOf: [200, 201] }, { status: 404 }, false],
  [{ kind: "json", path: "$[0].id", equals: "tt01" }, { text: MOVIE }, true],
  [{ kind: "json", path: "$[0].id", equals: "tt02" }, { text: MOVIE }, false],
  [{ kind: "json", path: "$[0].year", equals: 1999 }, { text: MOVIE }, true],
  [{ kind: "json", path: "$[0].year", equals: "1999" }, { text: MOVIE }, false],
  [{ kind: "json", path: "$[0].seen", equals: true }, { text: MOVIE }, true],
  [{ kind: "json", path: "$[0].note", equals: null }, { text: MOVIE }, true],
  // An absent value does not equal null.
  [{ kind: "json", path: "$[0].absent", equals: null }, { text: MOVIE }, false],
  [{ kind: "json", path: "$[1].id", equals: null }, { text: MOVIE }, false],
  [{ kind: "json", path: "$.length", equals: 1 }, { text: MOVIE }, true],
  [{ kind: "json", path: "$[0].cast.length", equals: 1 }, { text: MOVIE }, false],
  [{ kind: "json", path: "$[0].id.length", equals: 4 }, { text: MOVIE }, true],
  [{ kind: "json", path: "$.length", equals: 90 }, { text: '{"length":90}' }, true],
  [{ kind: "json", path: "$.length", equals: 1 }, { text: '{"a":1}' }, false],
  [{ kind: "json", path: "$[0].cast[1]", equals: "b" }, { text: MOVIE }, true],
  [{ kind: "json", path: '$[0]["first name"]', equals: "x" }, { text: MOVIE }, true],
  [{ kind: "json", path: "$.__proto__", equals: null }, { text: "{}" }, false],
  [{ kind: "json", path: "$", equals: 5 }, { text: "5" }, true],
  [{ kind: "json", path: "$", equals: null }, { text: "null" }, true],
  [{ kind: "json", path: "$.id", equals: null }, { text: "<html>" }, false],
  [{ kind: "json", path: "$.id", equals: null }, { text: "" }, false],
  // A plan must write an integer that is too large for a double as a string.
  [{ kind: "json", path: "$.id", equals: "1234567890123456789" }, { text: '{"id":1234567890123456789}' }, true],
  [{ kind: "json", path: "$.id", equals: "1234567890123456789" }, { text: '{"id":1234567890123456788}' }, false],
  [{ kind: "json", path: "$[1]", equals: 5 }, { text: "[1234567890123456789,5]" }, true],
  [{ kind: "body", contains: "tt01" }, { text: MOVIE }, true],
  [{ kind: "body", contains: "tt02" }, { text: MOVIE }, false],
  [{ kind: "body", contains: "größer" }, { text: "noch größer" }, true],
  [{ kind: "header", header: "X-Kind", equals: "a" }, { headers: { "x-kind": "a" } }, true],
  [{ kind: "header", header: "X-Kind", equals: "a" }, { headers: { "x-kind": "A" } }, false],
  [{ kind: "header", header: "X-Kind", equals: "" }, {}, false],
  [{ kind: "maxDuration", maxMs: 20 }, {}, true],
  [{ kind: "maxDuration", maxMs: 19.9 }, {}, false],
  // Every check fails if there is no complete response.
  [{ kind: "maxDuration", maxMs: 1_000 }, { error: "refused", status: 0 }, false],
  [{ kind: "status", anyOf: [200] }, { error: "timeout", status: 200 }, false],
];

for (const [check, response, expected] of CHECKS) {
  test(`${JSON.stringify(check)} is ${expected} for ${JSON.stringify(response)}`, () => {
    assert.deepEqual(evaluate(response, [{ ...check, name: "check" } as Check]).passed, [expected]);
  });
}

const CAPTURES: readonly (readonly [Capture["source"], FakeResponse, string | null])[] = [
  [{ kind: "json", path: "$[0].id" }, { text: MOVIE }, "tt01"],
  [{ kind: "json", path: "$[0].year" }, { text: MOVIE }, "1999"],
  [{ kind: "json", path: "$[0].seen" }, { text: MOVIE }, "true"],
  [{ kind: "json", path: "$.id" }, { text: '{"id": 1234567890123456789}' }, "1234567890123456789"],
  [{ kind: "json", path: "$" }, { text: "-9007199254740993" }, "-9007199254740993"],
  [{ kind: "json", path: "$.ids" }, { text: '{"ids":[1234567890123456789,"2",0.5]}' }, '[1234567890123456789,"2",0.5]'],
  [{ kind: "json", path: "$[0].cast" }, { text: MOVIE }, '["a","b"]'],
  [{ kind: "json", path: "$[0].note" }, { text: MOVIE }, null],
  [{ kind: "json", path: "$[0].absent" }, { text: MOVIE }, null],
  [{ kind: "json", path: "$.id" }, { text: "not json" }, null],
  [{ kind: "json", path: "$" }, { text: JSON.stringify("x".repeat(2 ** 24 + 1)) }, null],
  [{ kind: "json", path: "$" }, { text: `${"[".repeat(20_000)}${"]".repeat(20_000)}` }, null],
  [{ kind: "header", header: "Location" }, { headers: { location: "/next" } }, "/next"],
  [{ kind: "header", header: "Location" }, {}, null],
  [{ kind: "regex", pattern: "token=(\\w+)" }, { text: "a token=abc b" }, "abc"],
  [{ kind: "regex", pattern: "tok\\w+" }, { text: "a token=abc b" }, "token"],
  [{ kind: "regex", pattern: "token=(\\w+)|expired" }, { text: "expired" }, null],
  [{ kind: "regex", pattern: "nothing" }, { text: "a token=abc b" }, null],
  [{ kind: "regex", pattern: "." }, { text: "x", error: "reset" }, null],
  // This input overflows V8's stack for regular expressions.
  [{ kind: "regex", pattern: "id=(\\w+|-)+;" }, { text: `id=${"a-".repeat(2_000_000)};` }, null],
];

for (const [source, response, expected] of CAPTURES) {
  const shown = JSON.stringify(response).slice(0, 80);
  test(`${JSON.stringify(source)} captures ${expected} from ${shown}`, () => {
    assert.deepEqual(evaluate(response, [], [{ variable: "v", source }]).captured, [expected]);
  });
}

test("the response body is kept only if a check or capture reads it", () => {
  const needs = (checks: Check[], captures: Capture[] = []) => evaluate({}, checks, captures).evaluation.needsBody;
  assert.equal(needs([]), false);
  assert.equal(needs([{ name: "s", kind: "status", anyOf: [200] }]), false);
  assert.equal(needs([], [{ variable: "v", source: { kind: "header", header: "x" } }]), false);
  assert.equal(needs([{ name: "b", kind: "body", contains: "x" }]), true);
  assert.equal(needs([{ name: "j", kind: "json", path: "$", equals: 1 }]), true);
  assert.equal(needs([], [{ variable: "v", source: { kind: "regex", pattern: "x" } }]), true);
});

test("a status is expected only if all status checks accept it", () => {
  const expected = (...sets: number[][]) => {
    const { evaluation } = evaluate(
      {},
      sets.map((anyOf) => ({ name: "s", kind: "status", anyOf })),
    );
    return [200, 201, 202, 404].filter((status) => evaluation.isExpected({ status } as Exchange));
  };
  assert.deepEqual(expected(), [200, 201, 202]);
  assert.deepEqual(expected([404]), [404]);
  assert.deepEqual(expected([200, 201], [201, 202]), [201]);
});

test("a gRPC status check needs the exact gRPC code, so another code with the same HTTP status or no code fails", () => {
  const { evaluation } = evaluate({}, [{ name: "s", kind: "status", anyOf: [400, 503], grpc: [11, 14] }]);
  const as = (status: number, code: string | null) =>
    evaluation.isExpected({ status, header: () => code } as unknown as Exchange);
  assert.deepEqual([as(400, "11"), as(400, "3"), as(503, "14"), as(503, null)], [true, false, true, false]);
});

test("a body is parsed once for all checks and captures", (t) => {
  const parse = t.mock.method(JSON, "parse");
  const check = (path: string): Check => ({ name: path, kind: "json", path, equals: 1999 });
  const captures: Capture[] = [{ variable: "v", source: { kind: "json", path: "$[0].id" } }];
  evaluate({ text: MOVIE }, [check("$[0].year"), check("$[0].id")], captures);
  assert.equal(parse.mock.callCount(), 1);
});
