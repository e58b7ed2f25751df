// Tests how a plan reads `startAfter` and `renewEvery`, and which times and VU ids follow from them.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { peakDemand } from "../../node/cli/capacity/demand.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import { durationMs, maxDurationMs } from "../../node/plan/schedule/duration.ts";
import { expectedDurationMs, isWaiting, withStarts } from "../../node/plan/schedule/sequence.ts";
import { vuIdsOf } from "../../node/plan/schedule/vu-ids.ts";
import { errorsOf, plan } from "./plan-text.ts";

const flow = [{ get: "/" }];
const seed = { executor: "shared-iterations", vus: 2, iterations: 10, maxDuration: "100s", gracefulStop: "5s", flow };
const users = (vus, more = {}) => ({ executor: "constant-vus", vus, duration: "10s", flow, ...more });
const text = (scenarios) => plan({}, { scenarios });

describe("startAfter", () => {
  const refused = {
    "an unknown name": [{ seed, a: users(1, { startAfter: "sead" }) }, /a\.startAfter: .*sead.*did you mean.*seed/i],
    "its own name": [{ a: users(1, { startAfter: "a" }) }, /circle.*a after a$/],
    "a circle": [
      { a: users(1, { startAfter: "c" }), b: users(1, { startAfter: "a" }), c: users(1, { startAfter: ["b"] }) },
      /circle.*a after c after b after a$/,
    ],
    "a predecessor without an end": [
      { a: users(1, { duration: "forever" }), b: users(1, { startAfter: "a" }) },
      /b\.startAfter: names a, which lasts until the run is stopped/,
    ],
    "an empty list": [{ a: users(1, { startAfter: [] }) }, /a\.startAfter: /],
    "a name that every object has": [{ a: users(1, { startAfter: "constructor" }) }, /does not have/],
  };
  for (const [name, [scenarios, message]] of Object.entries(refused))
    it(`refuses ${name}`, () => assert.match(errorsOf(text(scenarios))[0], message));

  const { plan: parsed } = parsePlan(
    text({
      last: users(1, { startAfter: ["seed", "load"] }),
      seed,
      load: users(3, { startAfter: "seed", startTime: "2s" }),
    }),
  );

  it("is planned for the end of its predecessors, plus its startTime", () => {
    assert.deepEqual(
      parsed.scenarios.map(({ startTimeMs }) => startTimeMs),
      [112_000, 0, 102_000],
    );
  });

  it("shortens the run with each agreed start, but not the bound that fixes its intervals", () => {
    const timed = [[], [null, null, 6000], [18_000, null, 6000]].map((starts) => withStarts(parsed, starts));
    assert.deepEqual(
      timed.map((one) => one.scenarios.filter(isWaiting).length),
      [2, 1, 0],
    );
    assert.deepEqual(
      timed.map((one) => expectedDurationMs(one, 5000)),
      [122_000, 26_000, 28_000],
    );
    assert.equal(durationMs(timed[2]), 28_000);
    assert.deepEqual(new Set(timed.map(maxDurationMs)), new Set([durationMs(timed[0])]));
  });

  it("shares VU ids with its predecessors, and none with a scenario that it may meet", () => {
    const { plan: mixed } = parsePlan(
      text({ seed, load: users(2, { startAfter: "seed" }), beside: users(2, { startTime: "20s" }) }),
    );
    const ids = [0, 1, 2].map((scenario) => [0, 1].map(vuIdsOf(mixed, scenario)).join());
    assert.deepEqual(ids, ["1,2", "1,2", "3,4"]);
  });

  it("is sized for the scenarios that it may meet, but not beside its predecessors", () => {
    const load = users(30, { startAfter: "seed" });
    const vusOf = (scenarios) => peakDemand(parsePlan(text(scenarios)).plan, 10, null).vus;
    assert.deepEqual([vusOf({ seed, load }), vusOf({ seed, load, beside: users(7, { startTime: "50s" }) })], [30, 37]);
  });
});

describe("renewEvery", () => {
  const setup = [{ post: "/login", capture: { token: { json: "$.token" } } }];

  it("needs a setup, and at least a second", () => {
    assert.match(errorsOf(plan({}, { renewEvery: "5s" }))[0], /^renewEvery: .*runs no setup/);
    assert.match(errorsOf(plan({}, { renew: setup }))[0], /^renew: .*runs no setup/);
    assert.match(errorsOf(plan({}, { setup, renewEvery: "999ms" }))[0], /^renewEvery: must be at least 1s/);
  });

  it("lets the steps of renew use the variables of setup, and keeps their own from the scenarios", () => {
    const renew = [{ post: "/refresh/{{ token }}", capture: { other: { json: "$.other" } } }];
    assert.deepEqual(errorsOf(plan({}, { setup, renew, renewEvery: "1s" })), []);
    assert.match(errorsOf(plan({ flow: [{ get: "/{{ other }}" }] }, { setup, renew }))[0], /no earlier step captures/);
  });
});
