// Tests which scenarios have a browser, and what happens to a script that wants of a browser what it cannot get.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { it } from "node:test";
import {
  checkBrowsers,
  checkBrowserUse,
  withoutBrowserThresholds,
} from "../../../../node/tools/k6/loader/options/browser.ts";
import { browserScenarios } from "../../../../node/tools/k6/plan/browser.ts";
import { REMOVED_BROWSER } from "../../../../node/tools/k6/runtime/contract.ts";

const withBrowser = (browser) => ({ options: { browser } });
const WITHOUT = { api: {}, other: { options: {} } };
const WITH = { ...WITHOUT, ui: withBrowser({ type: "chromium" }) };

it("only a scenario with the option has a browser", () => {
  assert.deepEqual([browserScenarios({ scenarios: WITH }), browserScenarios({})], [["ui"], []]);
});

it("a browser must be Chromium", () => {
  checkBrowsers(WITH);
  for (const browser of [{ type: "firefox" }, {}, null])
    assert.throws(() => checkBrowsers({ ui: withBrowser(browser) }), /must be "chromium"/);
});

const LCP = "browser_web_vital_lcp {name:home}";

for (const [name, scenarios, selectors, kept] of [
  ["a threshold on a vital stays if a browser runs", WITH, [LCP, "checks"], [LCP, "checks"]],
  ["a threshold on a vital is left out with a warning if none runs", WITHOUT, [LCP, "checks"], ["checks"]],
  ["a script's own metric is not taken for a browser's", WITHOUT, ["browser_logins"], ["browser_logins"]],
])
  it(name, () => {
    const warnings = [];
    const thresholds = Object.fromEntries(selectors.map((selector) => [selector, []]));
    const options = withoutBrowserThresholds({ scenarios, thresholds }, (warning) => warnings.push(warning));
    assert.deepEqual([Object.keys(options.thresholds), warnings.length], [kept, selectors.length - kept.length]);
  });

for (const [name, modules, code, scenarios, expected] of [
  ["a script with the browser module is accepted", ["k6/browser"], REMOVED_BROWSER, WITH, "accepted"],
  ["connectOverCDP gets a warning", ["k6/browser"], "chromium.connectOverCDP(url)", WITH, "warned"],
  ["a removed browser module is refused if a browser runs", [], REMOVED_BROWSER, WITH, "refused"],
  ["a removed browser module is accepted if none runs", [], REMOVED_BROWSER, WITHOUT, "accepted"],
  ["a scenario need not use its browser", [], "", WITH, "accepted"],
])
  it(name, (t) => {
    const warn = t.mock.fn();
    const check = () => checkBrowserUse({ modules, code }, { scenarios }, warn);
    if (expected === "refused") assert.throws(check, /uses a browser module that/);
    else check();
    assert.equal(warn.mock.callCount(), Number(expected === "warned"));
  });
