// Tests which plans are kept from agents of release 0.2.0.

import assert from "node:assert/strict";
import { it } from "node:test";
import { parsePlan } from "../../node/plan/parse.ts";
import { requiredLevel } from "../../node/plan/required-level.ts";
import { flow, plan } from "./plan-text.ts";

function levelTwoOf(text) {
  const parsed = parsePlan(text);
  assert.ok(parsed.ok, JSON.stringify(parsed.faults));
  const { level, features } = requiredLevel(parsed.plan, parsed.document);
  return level === 2 ? features : [];
}

const capturing = (source) => ({ get: "/", capture: { ids: source } });
const posting = (id) => ({ post: "/", form: { a: 1, id } });

it("a form field that is known to be a list needs new agents", () => {
  for (const step of [{ set: { ids: [1] } }, capturing({ json: "$.a[*]" }), capturing({ css: "a", pick: "all" })]) {
    assert.deepEqual(levelTwoOf(flow(step, posting("{{ ids }}"))), ["a list in a form"]);
    assert.deepEqual(levelTwoOf(plan({ flow: [posting("{{ ids }}")] }, { setup: [step] })), ["a list in a form"]);
    for (const text of ["{{ ids | json }}", "[{{ ids }}]"]) assert.deepEqual(levelTwoOf(flow(step, posting(text))), []);
  }
  for (const step of [{ set: { ids: 1 } }, capturing({ json: "$.a" }), capturing({ json: "$.a[*]", pick: "first" })])
    assert.deepEqual(levelTwoOf(flow(step, posting("{{ ids }}"))), []);
});

it("the steps of setup and teardown count too", () => {
  assert.deepEqual(levelTwoOf(plan({}, { setup: [capturing({ xpath: "/a" })] })), ["XPath"]);
  assert.deepEqual(levelTwoOf(plan({}, { teardown: [{ method: "PURGE", url: "/" }] })), [
    "a request with method and url",
  ]);
});

it("secureLoopback needs new agents", () => {
  assert.deepEqual(levelTwoOf(plan({ http: { secureLoopback: false } })), ["secureLoopback"]);
});
