// Checks k6's flags --scenario and --once.

import assert from "node:assert/strict";
import { test } from "node:test";
import { combineOptions } from "../../../../../node/tools/k6/loader/options/combine.ts";

const a = { executor: "constant-vus", vus: 5, duration: "1m", startTime: "9s", exec: "buy", env: { A: "1" } };
const b = { executor: "per-vu-iterations" };
const ONCE = { executor: "shared-iterations", vus: 1, iterations: 1 };

function combined(exported, flags, variables = {}) {
  const warnings = [];
  const k6 = { config: { file: "", options: {} }, features: null };
  return { ...combineOptions({ exported, flags, variables, k6 }, (text) => warnings.push(text)), warnings };
}

test("--scenario keeps the named scenarios, and the thresholds that are not for others", () => {
  const selectors = ["checks", "checks{scenario:a}", "checks{scenario:none}", "checks{x:y, scenario: b}"];
  const thresholds = Object.fromEntries(selectors.map((selector) => [selector, ["rate>0"]]));
  const options = combined({ scenarios: { a, b, c: b }, thresholds }, { scenario: ["a,c"] }, { K6_DURATION: "1s" });
  assert.deepEqual(options.scenarios, { a, c: b });
  assert.deepEqual(Object.keys(options.thresholds), selectors.slice(0, 3));
  assert.match(options.warnings.join("\n"), /overrides duration\n.*scenario: b/);
});

test("--scenario says which thresholds of a browser it leaves out", () => {
  const ui = { ...b, options: { browser: { type: "chromium" } } };
  const selectors = ["browser_logins", "browser_web_vital_lcp{url:x}", "browser_http_req_failed"];
  const thresholds = Object.fromEntries(selectors.map((selector) => [selector, ["rate>0"]]));
  const options = combined({ scenarios: { a, ui }, thresholds }, { scenario: ["a"] });
  assert.deepEqual([options.scenarios, Object.keys(options.thresholds)], [{ a }, ["browser_logins"]]);
  assert.match(
    options.warnings.join("\n"),
    /no browser runs: browser_web_vital_lcp\{url:x\}; browser_http_req_failed$/,
  );
});

test("--once keeps a scenario's function and variables, and nothing of its load", () => {
  const once = ["true"];
  const expected = { a: { ...ONCE, exec: "buy", env: { A: "1" } } };
  assert.deepEqual(combined({ scenarios: { a } }, { once }).scenarios, expected);
  assert.deepEqual(combined({ scenarios: { a, b } }, { once, scenario: ["a", "b"] }).scenarios, {
    ...expected,
    b: ONCE,
  });
  const { scenarios, vus, duration } = combined({ vus: 9, duration: "1h" }, { once });
  assert.deepEqual([scenarios, vus, duration], [{ default: ONCE }, undefined, undefined]);
});

test("a selection that is unclear is refused", () => {
  for (const [flags, expected] of [
    [{ once: ["true"] }, /--once needs a single scenario.*--scenario a,b/],
    [{ scenario: ["other"] }, /--scenario names "other".*it has a, b/],
    [{ scenario: [""] }, /--scenario names ""/],
    [{ scenario: ["a"], stage: ["1s:1"] }, /--scenario cannot be combined with --stage$/],
  ])
    assert.throws(() => combined({ scenarios: { a, b } }, flags), expected);
});
