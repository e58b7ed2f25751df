// Tests how a script's options, k6's variables and the flags become a plan.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { describe, it } from "node:test";
import { parsePlan } from "../../../../../node/plan/parse.ts";
import { combineOptions } from "../../../../../node/tools/k6/loader/options/combine.ts";
import { documentOf, inTermsOfOptions } from "../../../../../node/tools/k6/loader/options/document.ts";
import { takeOwnOptions } from "../../../../../node/tools/k6/loader/options/own-options.ts";
import { OptionError } from "../../../../../node/tools/k6/loader/options/values.ts";
import { OPTIONS } from "../../../../../node/tools/k6/plan/option-table.ts";
import "../../../../../node/tools/table.ts";
import { forSeeds } from "../../../../support/random.ts";

function translate(exported, variables = {}, flags = {}) {
  const warnings = [];
  const warn = (warning) => warnings.push(warning);
  try {
    const options = combineOptions({ exported, variables, flags }, warn);
    const functions = ["default", "buy", "setup", "teardown"];
    const { own } = takeOwnOptions(exported);
    const parts = {
      name: "s",
      bundle: "{}",
      opened: new Map(),
      env: {},
      options,
      own,
      functions,
      metrics: {},
      timeMetrics: [],
    };
    const text = JSON.stringify(documentOf(parts, warn).document);
    const parsed = parsePlan(text);
    if (!parsed.ok) return { error: parsed.faults.map((fault) => inTermsOfOptions(fault, options)).join("; ") };
    return { ...JSON.parse(text), text, warnings };
  } catch (error) {
    if (!(error instanceof OptionError)) throw error;
    return { error: error.message };
  }
}

const STAGES = [{ duration: "1s", target: 2 }];
const ONE = { a: { executor: "shared-iterations" } };
const FIREFOX = { ...ONE.a, options: { browser: { type: "firefox" } } };

describe("the load of a script", () => {
  for (const [exported, variables, flags, expected] of [
    [{}, {}, {}, { executor: "per-vu-iterations", vus: 1, iterations: 1 }],
    [{ vus: 5 }, {}, {}, { executor: "shared-iterations", vus: 5, iterations: 5 }],
    [{ vus: 5, stages: [] }, {}, {}, { executor: "per-vu-iterations", vus: 1, iterations: 1 }],
    [{ VUs: "3", duration: "1500" }, {}, {}, { executor: "constant-vus", vus: 3, duration: "1.5s" }],
    [
      { iterations: 5, duration: ".5m" },
      {},
      {},
      { executor: "shared-iterations", vus: 1, iterations: 5, maxDuration: "30s" },
    ],
    [{ vus: 4, stages: STAGES, duration: null }, {}, {}, { executor: "ramping-vus", startVUs: 4, stages: STAGES }],
    [{ vus: 4, stages: STAGES }, { K6_DURATION: "2s" }, {}, { executor: "constant-vus", vus: 4, duration: "2s" }],
    [{ vus: 4, duration: "1s" }, { K6_VUS: "5" }, { vus: 6 }, { executor: "constant-vus", vus: 6, duration: "1s" }],
    [{}, { K6_STAGES: "1s:2" }, {}, { executor: "ramping-vus", startVUs: 1, stages: STAGES }],
    [
      { scenarios: ONE },
      { K6_ITERATIONS: "9" },
      { stage: ["1s:2"] },
      { executor: "ramping-vus", startVUs: 1, stages: STAGES },
    ],
  ])
    it(`follows k6 for ${JSON.stringify([exported, variables, flags])}`, () =>
      assert.deepEqual(translate(exported, variables, flags).scenarios, { default: { ...expected, exec: "default" } }));

  it("has no more VUs than k6 would allocate", () => {
    const a = { executor: "constant-arrival-rate", rate: 5, duration: "1s", preAllocatedVus: 3, exec: "buy" };
    assert.equal(translate({ scenarios: { a } }).scenarios.a.maxVUs, 3);
  });
});

describe("the other options", () => {
  it("can switch off thresholds and phases", () => {
    const options = { thresholds: { checks: ["rate>0"] }, teardownTimeout: "5s" };
    const [on, off] = [translate(options), translate(options, { K6_NO_SETUP: "true" }, { "no-thresholds": true })];
    assert.deepEqual([on.thresholds, on.script.setupTimeout], [options.thresholds, "1m"]);
    assert.deepEqual(
      [off.thresholds, off.script.setupTimeout, off.script.teardownTimeout],
      [undefined, undefined, "5s"],
    );
  });

  it("keep a client's key out of the plan's text", () => {
    const encoding = { type: "pkcs8", format: "pem", cipher: "aes-128-cbc", passphrase: "hunter2" };
    const key = generateKeyPairSync("ed25519").privateKey.export(encoding);
    const { tls, files, text } = translate({ tlsAuth: [{ cert: "PEM", key, password: "hunter2" }] });
    assert.ok(tls.key in files && tls.cert in files && !/PRIVATE|hunter2/.test(text));
  });

  it("are named in a warning if they have no effect", () => {
    const { warnings } = translate({ linger: true, treshholds: {}, vus: 2, stages: [], cloud: {} });
    const named = warnings.map((warning) => warning.split(" ", 1)[0]);
    assert.deepEqual(named, ["options.linger", "options.treshholds", "options.cloud", "vus"]);
  });
});

describe("an error names its option", () => {
  for (const [error, ...sources] of [
    [/^options.vus must be a whole number/, { vus: 1.5 }],
    [/^paused cannot be used/, {}, { K6_PAUSED: "true" }],
    [/^K6_DURATION must be a duration/, {}, { K6_DURATION: "soon" }],
    [/^--stage\[0\].target must be/, {}, {}, { stage: ["1s:many"] }],
    [/^--tag.a must be/, {}, {}, { tag: ["a"] }],
    [/^stages and duration cannot be used together/, { stages: STAGES, duration: "1s" }],
    [/^iterations must be at least/, { vus: 5, iterations: 2 }],
    [/^options.scenarios.a.exec is buys.*did you mean buy/, { scenarios: { a: { ...ONE.a, exec: "buys" } } }],
    [/^options.scenarios.ui.options.browser.type must be "chromium"/, { scenarios: { ui: FIREFOX } }],
    [/^options.scenarios.a.executor must be one of/, { scenarios: { a: { executor: "fast" } } }],
    [/^options.thresholds.nothing/, { thresholds: { nothing: ["count<1"] } }],
    [/^options.hosts\["a.test"\] must be an IP address/, { hosts: { "a.test": "b.test" } }],
  ])
    it(String(error), () => assert.match(translate(...sources).error, error));

  it("whatever the options hold", () => {
    const keys = [...Object.keys(OPTIONS), "executor", "exec", "options", "target", "threshold", "constructor"];
    const leaves = [null, true, -1, 0, 2, "2", "1s", "", "constant-vus", "constructor", "rate>0"];
    forSeeds(500, (random) => {
      const valueOf = (depth) => {
        if (depth > 0 && (depth > 3 || random.next() < 0.4)) return random.pick(leaves);
        const items = Array.from({ length: random.integer(1, 2) }, () => valueOf(depth + 1));
        return depth > 0 && random.next() < 0.3
          ? items
          : Object.fromEntries(items.map((one) => [random.pick(keys), one]));
      };
      const { error, scenarios } = translate(valueOf(0));
      assert.ok(scenarios !== undefined || /^(options\.|[a-z])/.test(error), error);
    });
  });
});
