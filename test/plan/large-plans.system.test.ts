// Tests plans at the limits on steps, and one step beyond them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { describePlan, descriptionText } from "../../node/loader/describe-plan.ts";
import { parseCanonical, parsePlan } from "../../node/plan/parse.ts";
import { requestsOf } from "../../node/plan/requests.ts";
import { HEAD } from "./plan-text.ts";

const RUN = { executor: "constant-vus", vus: 1, duration: "1s" };

/** Parses a plan without YAML, which would take most of the time. */
function parseFlows(...flows: object[][]) {
  const scenarios = Object.fromEntries(flows.map((flow, i) => [`s${i}`, { ...RUN, flow }]));
  return parseCanonical(JSON.stringify({ name: "x", target: "http://127.0.0.1:1", scenarios }));
}
const gets = (count: number) => new Array(count).fill({ get: "/" });

test("a flow of 5,000 named and checked steps is valid, can be retargeted, and is described in two lines", () => {
  const step = (i: number) =>
    `      - get: /api/catalogue/items/${i}?user={{ vu }}\n        name: show item ${i}\n        expect: { status: 200 }\n`;
  const steps = Array.from({ length: 5000 }, (_, i) => step(i)).join("");
  const scenario =
    "  a:\n    executor: constant-vus\n    vus: 1\n    duration: 1s\n    tags: { team: shop }\n    flow:\n";
  const thresholds = 'thresholds:\n  "checks{check:show item 4999: status is 200}": [rate==1]\n';
  const parsed = parsePlan(`${HEAD}scenarios:\n${scenario}${steps}${thresholds}`, { target: "http://127.0.0.1:2/v2" });
  assert.ok(parsed.ok);
  const last = requestsOf(parsed.plan).at(-1);
  assert.deepEqual([last.index, last.step.url], [4999, "/v2/api/catalogue/items/4999?user={{ vu }}"]);
  assert.equal(descriptionText("plan.yaml", describePlan(parsed.plan)).trimEnd().split("\n").length, 2);
});

test("one more step is refused with the limit, in a flow and in the plan", () => {
  const messages = (parsed) => parsed.faults.map(({ path, message }) => `${path}: ${message}`);
  assert.deepEqual(messages(parseFlows([...gets(5000), { think: "1s" }])), [
    "scenarios.s0.flow: must have at most 5000 steps, but has 5001; split the plan",
  ]);
  assert.deepEqual(messages(parseFlows(gets(2500), gets(2501))), [
    "scenarios: must have at most 5000 requests in total, but have 5001; split the plan",
  ]);
});

test("pauses do not count towards the plan's limit, because the first release allowed nearly 10,000", () => {
  const flow = [...gets(1), ...new Array(99).fill({ think: "1s" })];
  assert.ok(parseFlows(...new Array(60).fill(flow)).ok);
});
