// Tests that the test of `agent --publish` is recognised after an upgrade, although this release makes another plan of it.

import assert from "node:assert/strict";
import { it } from "node:test";
import { isEarlierStoredRun, isSameTest } from "../../node/agent/earlier-run.ts";
import { PROTOCOL_LEVEL } from "../../node/core/view/levels.ts";
import { loadIdOf } from "../../node/plan/schedule/load-text.ts";
import { plan } from "../core/support.ts";

const converted = (rate) => ({ plan: plan(rate, 50), document: "{}" });
function script(rate, { code = "c", rows = "r" } = {}) {
  const document = { script: { bundle: "main" }, files: { main: { sha256: code }, "users.csv": { sha256: rows } } };
  return { plan: plan(rate, 50, { hasCode: true }), document: JSON.stringify(document) };
}

function stored({ plan: { scenarios, hasCode }, document }, level) {
  const summary = { run: "old", hasCode, scenarios: { s: { loadId: loadIdOf(scenarios[0]) } } };
  return { summary, plan: JSON.parse(document), level };
}

for (const [name, own, earlier, expected] of [
  ["it was compiled otherwise", script(1), script(1, { code: "older" }), true],
  ["it was converted to a plan, and now runs as a script", script(1), converted(1), true],
  ["its load was changed too", script(2), converted(1), false],
  ["one of its files was changed", script(1), script(1, { rows: "older" }), false],
  ["it is a plan, which every release reads alike", converted(1), converted(1), false],
])
  it(`a test is ${expected ? "the same" : "another"} if ${name}`, () => {
    assert.deepEqual([isSameTest(own, earlier), isEarlierStoredRun(own, stored(earlier))], [expected, expected]);
    assert.equal(
      isEarlierStoredRun(own, stored(earlier, PROTOCOL_LEVEL)),
      false,
      "this release has published that run",
    );
  });
