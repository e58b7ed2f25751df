// Checks how the thread groups of a JMeter plan become scenarios and pools.

import assert from "node:assert/strict";
import { it } from "node:test";
import "../../../node/tools/table.ts";
import { overrideSettings } from "../../../node/loader/overrides.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { durationMs, minDurationMs } from "../../../node/plan/schedule/duration.ts";
import { poolsOf } from "../../../node/plan/schedule/pools.ts";
import { whyNotScaled } from "../../../node/plan/schedule/scaling.ts";
import { placedPlan } from "../../../node/plan/schedule/vu-placement.ts";
import { vusNow } from "../../../node/plan/schedule/vu-time.ts";
import { WRITES_FILES } from "../../../node/tools/jmeter/plan/types.ts";

const group = (more) => ({ name: "users", threads: 4, curve: [[0, 4]], endsEarly: false, sequences: 0, ...more });

function parsed(groups, { serial = false, file = "plan.jmx", ...more } = {}) {
  const files = { [file]: { sha256: "0".repeat(64), sizeBytes: 1 } };
  const layout = { serial, setup: false, teardown: false, groups };
  return parsePlan(JSON.stringify({ name: "plan", files, jmeter: { file, layout, ...more } }));
}

it("timed groups that run one after another have fixed starts", () => {
  const curve = [
    [1000, 1],
    [4000, 4],
  ];
  const { plan } = parsed([group({ endMs: 5000 }), group({ curve, endMs: 6000 })], { serial: true });
  const threadsAt = (ms) => plan.scenarios.map((scenario) => vusNow(scenario, [], ms));
  assert.equal([0, 5500, 7000, 10_000].map(threadsAt).join(" "), "4,0 0,0 0,2 0,4");
  assert.deepEqual([durationMs(plan), minDurationMs(plan)], [11_000, 11_000]);
  assert.equal(plan.scenarios.map(({ name }) => name).join(), "users,users 2");
});

it("loops and sequences are pools, and a group that follows counted loops has no fixed end", () => {
  const { plan } = parsed([group({ loops: 3, sequences: 1 }), group({ endMs: 5000, sequences: 1 })], { serial: true });
  const pools = poolsOf(plan).map(({ kind, scenario }) => `${kind} ${scenario}`);
  assert.deepEqual(pools, ["iterations 0", "sequence 0", "sequence 1"]);
  assert.equal(minDurationMs(plan), 0);
});

it("such a plan cannot be scaled", () => {
  const { plan } = parsed([group({ endMs: 5000 })]);
  assert.notEqual(whyNotScaled(plan, 2), null);
});

it("no file may leave the folder of the run", () => {
  for (const file of ["../a.jmx", "a/../../a.jmx", "/a.jmx", "a\\b.jmx"])
    assert.equal(parsed([group({ loops: 1 })], { file }).ok, false, file);
});

it("--late-limit reaches JMeter, and needs an Open Model group", () => {
  const argsWith = (more) => {
    const document = JSON.parse(parsed([group({ loops: 2, ...more })]).document);
    overrideSettings(document, { "late-limit": 2000 });
    return parsePlan(JSON.stringify(document)).plan.jmeter.args;
  };
  assert.deepEqual(argsWith({ arrivals: 8 }), ["-Jloadswarm.lateLimitMs=2000"]);
  assert.throws(() => argsWith({}), { code: "USAGE" });
});

it("groups get places of their own, unless they may need the same JVM", () => {
  const secondPlaceOf = (more) =>
    placedPlan(parsed([group({ loops: 1 }), group({ loops: 1 })], more).plan).scenarios[1].firstPlace ?? 0;
  const settings = [{}, { serial: true }, { sharesValues: true }, { acceptsLocal: true }, { args: [WRITES_FILES] }];
  assert.deepEqual(settings.map(secondPlaceOf), [4, 0, 0, 0, 0]);
});

it("groups that may compete for the same rows or numbers share their places", () => {
  const sharesPlaces = (counts) => parsed(counts.map((sequences) => group({ sequences }))).plan.sharesPlaces;
  assert.deepEqual([sharesPlaces([1, 1]), sharesPlaces([2, 0])], [true, false]);
});
