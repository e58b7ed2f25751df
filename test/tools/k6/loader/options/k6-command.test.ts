// Tests what `loadswarm k6` does with options and `loadswarm run` does not: k6's configuration file, its features and
// its execution segments.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { combineOptions } from "../../../../../node/tools/k6/loader/options/combine.ts";
import { scenariosOf } from "../../../../../node/tools/k6/loader/options/scenarios.ts";
import { forSeeds } from "../../../../support/random.ts";

function combined({ config = {}, exported = {}, variables = {}, flags = {}, features = null }) {
  const k6 = { config: { file: "c.json", options: config }, features };
  return combineOptions({ exported, variables, flags, k6 }, () => {});
}

const inSegment = (scenario, executionSegment, executionSegmentSequence) =>
  scenariosOf({ scenarios: { s: scenario }, executionSegment, executionSegmentSequence }, ["default"], () => {}).s;

describe("the sources of options under loadswarm k6", () => {
  it("put the configuration file below the script, and merge the keys of dns", () => {
    const config = { vus: 2, iterations: 9, batch: 3, dns: { ttl: "inf", select: "first" } };
    const options = combined({ config, exported: { duration: "1s" }, flags: { dns: ["select=random"] } });
    assert.deepEqual(options, { vus: 2, duration: "1s", batch: 3, dns: { ttl: "inf", select: "random" } });
  });

  it("name the file of a bad value", () => {
    assert.throws(() => combined({ config: { vus: "many" } }), /^Error: c.json: vus must be/);
  });

  it("let a flag switch off what the script has switched on", () => {
    assert.equal(combined({ exported: { throw: true }, flags: { throw: ["true", "false"] } }).throw, false);
  });

  it("merge tags only with that feature", () => {
    const sources = { exported: { tags: { a: "1", b: "1" } }, flags: { tag: ["b=2"] } };
    assert.deepEqual(combined(sources).tags, { b: "2" });
    assert.deepEqual(combined({ ...sources, features: ["merge-run-tags"] }).tags, {
      a: "1",
      b: "2",
      k6_feature_merge_run_tags: "true",
    });
  });

  it("refuse a run that would wait to be resumed", () => {
    assert.throws(() => combined({ variables: { K6_PAUSED: "true" } }), /paused cannot be used/);
  });
});

describe("an execution segment", () => {
  const shared = { executor: "shared-iterations", vus: 7, iterations: 23 };

  it("gets the VUs and iterations that k6 gives it", () => {
    const sequence = "0,1/3,1/2,1";
    const cases = [["0:1/3", sequence], ["1/3:1/2", sequence], ["1/2:1", sequence], ["25%"], ["0.2:2/3"]];
    const shares = cases.map((each) => inSegment(shared, ...each)).map(({ vus, iterations }) => `${vus}:${iterations}`);
    assert.deepEqual(shares, ["2:7", "1:3", "4:13", "2:7", "3:10"]);
  });

  it("gets its part of a rate", () => {
    const scenario = { executor: "constant-arrival-rate", rate: 10, duration: "1s", preAllocatedVUs: 6 };
    const { rate, timeUnit, maxVUs } = inSegment(scenario, "1/3:1");
    assert.deepEqual([rate, timeUnit, maxVUs], [20, "3000ms", 4]);
  });

  it("adds up with the other segments to the whole test", () => {
    forSeeds(200, (random) => {
      const places = random.integer(1, 12);
      const marks = Array.from({ length: places + 1 }, (_, i) => i)
        .filter((i) => i % places === 0 || random.next() < 0.5)
        .map((i) => `${i}/${places}`);
      const whole = { ...shared, vus: random.integer(12, 40), iterations: random.integer(40, 200) };
      const parts = marks.slice(1).map((to, i) => inSegment(whole, `${marks[i]}:${to}`, marks.join(",")));
      for (const key of ["vus", "iterations"])
        assert.equal(
          parts.reduce((sum, part) => sum + part[key], 0),
          whole[key],
        );
    });
  });

  it("is refused if it is none", () => {
    for (const each of [["1/2:1/3"], ["2"], ["a"], ["1/0"], ["0:1:1"], ["0:1/2", "0,1/3,1"], ["0:1/2", "0,1/2,1/4"]])
      assert.throws(() => inSegment(shared, ...each), /^Error: executionSegment\w* must/, String(each));
    assert.throws(() => inSegment({ executor: "constant-vus" }, "1/2:1"), /gets no VU/);
  });
});
