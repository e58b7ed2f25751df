// Tests base paths and --target in the canonical document, which agents of the last release must also understand.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type ParseOptions, parsePlan } from "../../../node/plan/parse.ts";
import type { Plan } from "../../../node/plan/types.ts";
import { errorsOf, meaningOf, plan } from "../plan-text.ts";

const [OLD, NEW] = ["http://127.0.0.1:1", "http://127.0.0.1:2"];
const planOf = (target: unknown, flow: object[], step?: string) =>
  plan(
    { flow },
    { target, ...(step === undefined ? {} : { thresholds: { [`http_reqs{name:${step}}`]: ["count>0"] } }) },
  );
const stepsOf = ({ scenarios }: Plan) =>
  scenarios[0]!.flow.flatMap((step) => (step.kind !== "think" ? [`${step.name} -> ${step.url}`] : []));

const CASES: readonly (readonly [string, ParseOptions, readonly string[]])[] = [
  [
    planOf(`${OLD}/a b/`, [{ get: "/" }, { think: "1s" }, { get: "/" }, { get: `${OLD}/?key=k` }], `GET ${OLD}/?key=k`),
    {},
    ["GET / -> /a%20b/", "GET / #2 -> /a%20b/", `GET ${OLD}/?key=*** -> ${OLD}/?key=k`],
  ],
  [planOf(OLD, [{ get: "/?key=k" }], "GET /?key=***"), {}, ["GET /?key=*** -> /?key=k"]],
  [
    planOf(`${OLD}/v1`, [{ get: `${OLD}/v1` }, { get: `${OLD}/v10`, name: "own" }], `GET ${OLD}/v1`),
    { target: `${NEW}/v2` },
    [`GET ${NEW}/v1 -> ${NEW}/v2`, `own -> ${NEW}/v10`],
  ],
  [
    planOf("tcp://127.0.0.1:1", [{ send: "a", to: "tcp://127.0.0.1:1" }], "SEND tcp://127.0.0.1:1"),
    { target: "udp://127.0.0.1:2" },
    ["SEND udp://127.0.0.1:2 -> udp://127.0.0.1:2"],
  ],
  [planOf("${TARGET}", [{ get: "/x" }]), { target: `${NEW}/v2`, defaultTarget: OLD }, ["GET /x -> /v2/x"]],
];

test("a base path and a replaced target become part of the steps", () => {
  for (const [text, options, steps] of CASES) {
    const parsed = parsePlan(text, options);
    assert.ok(parsed.ok, JSON.stringify(parsed));
    assert.deepEqual(stepsOf(parsed.plan), steps);
    assert.deepEqual(meaningOf(parsePlan(parsed.document)), meaningOf(parsed));
  }
});

test("a path that could not be a base path is an error", () => {
  for (const [target, expected] of [
    [[OLD, `${NEW}/api`], /^target\[1\]: must not have a path/],
    [`${OLD}/api?a=1`, /must not have a query/],
    [`${OLD}/{{ vu }}`, /must not have a variable/],
    ["tcp://127.0.0.1:1/api", /must end after the port/],
  ] as const)
    assert.match(errorsOf(planOf(target, [{ get: "/" }])).join("\n"), expected);
});
