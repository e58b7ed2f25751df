// Tests that the simulator's checks can fail: they detect faulty state machines, and the same seed reproduces the
// failure.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { MakeMachine } from "../../../sim/agent/inspect.ts";
import { minAverage, maxAverage } from "../../../sim/checks/rate-meter.ts";
import { runScenario } from "../../../sim/run.ts";
import { SCENARIOS, scenarioNamed, unsupportedReason } from "../../../sim/scenarios/all.ts";
import { sides } from "../../../sim/scenarios/expand.ts";
import type { GuaranteeName, Scenario } from "../../../sim/scenarios/scenario.ts";
import { shrink } from "../../../sim/shrink.ts";
import { Flood, Naive } from "../fakes.ts";

const naive: MakeMachine = (self) => new Naive(self.id);
const flood: MakeMachine = (_, localMs) => new Flood(localMs);

function violated(scenario: Scenario, make: MakeMachine, agents = 10): GuaranteeName[] {
  const { findings } = runScenario({ scenario, agents, seed: 1, make });
  return findings.filter(({ held }) => !held).map(({ promise }) => promise);
}

describe("a swarm without view agreement", () => {
  const cases: readonly [string, GuaranteeName, string][] = [
    ["reject", "never more", "both sides offer the whole rate"],
    ["split-60-40", "never more", "both sides offer the whole rate once their links time out"],
    ["split-60-40", "no forks", "views have the same number but different members"],
    ["silent-one", "takes over", "the silent agent's share is not taken over in time"],
    ["join-one", "seamless", "a new agent takes a share before the other agents know of it"],
    ["stop", "stops", "the agents ignore the stop"],
    ["crash-one", "same summary", "no agent returns a summary"],
    ["calm", "conserves", "no agent reports what it sent"],
  ];
  for (const [name, guarantee, why] of cases) {
    it(`violates "${guarantee}" in ${name}: ${why}`, () => {
      assert.ok(violated(scenarioNamed(name), naive).includes(guarantee));
    });
  }

  it("violates only the check for summary replies when nothing needs agreement", () => {
    const calm: Scenario = { ...scenarioNamed("calm"), guarantees: [{ name: "seamless", within: 0.01 }] };
    assert.deepEqual(violated(calm, naive, 1), ["answers"]);
  });
});

describe("state machines that offer no load", () => {
  it("violate the guarantees that require load, but not those that limit it", () => {
    const found = violated(scenarioNamed("join-one"), flood);
    assert.deepEqual(found, ["one view", "answers", "seamless", "newcomers", "conserves"]);
    assert.deepEqual(violated(scenarioNamed("mixture"), flood, 1), ["one view", "answers", "recovers"]);
  });
});

describe("a failing run", () => {
  it("shrinks to the fault that makes it fail", () => {
    const scenario = { ...scenarioNamed("reject-and-sigstop"), seconds: 20 };
    const options = { scenario, agents: 10, seed: 1, make: naive };
    const failed = runScenario(options);
    assert.ok(!failed.held);
    const { without, outcome } = shrink(options, { ...failed, findings: failed.findings.slice(0, 1) });
    assert.deepEqual([without, outcome.faults.map(({ fault }) => fault.kind)], [[1], ["partition"]]);
  });

  it("repeats event for event with the same seed, and differs with another seed", () => {
    for (const scenario of ["churn", "split-flapping", "clocks-25ms-split", "loss-10"].map(scenarioNamed)) {
      const hash = (seed: number): string => runScenario({ scenario, agents: 5, seed, make: flood }).eventHash;
      assert.equal(hash(4), hash(4));
      assert.notEqual(hash(4), hash(5));
    }
  });
});

describe("averages over a second", () => {
  const steps = [...new Array(150).fill(1), ...new Array(50).fill(2), ...new Array(150).fill(1)] as number[];
  it("find the worst second wherever it begins", () => {
    assert.equal(maxAverage(steps, 1000).value, 1.5);
    assert.equal(
      Math.round(
        100 *
          minAverage(
            steps.map((x) => 2 - x),
            1000,
          ).value,
      ) / 100,
      0.5,
    );
    assert.ok(maxAverage(steps, 1000).index >= 100 && maxAverage(steps, 1000).index <= 150);
  });
});

describe("scenarios", () => {
  it("have unique names and leave time to agree on a view after their last fault", () => {
    assert.equal(new Set(SCENARIOS.map(({ name }) => name)).size, SCENARIOS.length);
    for (const { name, timeline, mixture, seconds } of SCENARIOS) {
      const mixed = (mixture?.of ?? []).map((fault) => ({ atS: mixture!.atS, fault }));
      for (const { atS, fault } of [...timeline, ...mixed]) {
        const ends = [atS, "forS" in fault ? fault.forS : 0].map((drawn) =>
          typeof drawn === "number" ? drawn : drawn[1],
        );
        assert.ok(ends[0]! + ends[1]! + 14 <= seconds, `${name}: too short for ${fault.kind}`);
      }
    }
  });

  it("give a reason if the number of agents is too small or too large", () => {
    assert.equal(unsupportedReason(scenarioNamed("split-60-40"), 2), "needs 3 agents");
    assert.equal(unsupportedReason(scenarioNamed("join-200"), 201), "allows at most 200 agents");
    assert.equal(unsupportedReason(scenarioNamed("calm"), 1), null);
  });

  it("are suggested by similar name when the requested one does not exist", () => {
    assert.throws(() => scenarioNamed("split-6040"), { code: "USAGE", hint: /split-60-40/ });
    assert.throws(() => scenarioNamed("zzz"), { code: "USAGE", hint: /--list/ });
  });

  it("partition agents in the given proportions, and leave no side empty if there are enough agents", () => {
    const table: readonly [number[], number, number[]][] = [
      [[60, 40], 20, [12, 8]],
      [[60, 40], 5, [3, 2]],
      [[90, 10], 3, [2, 1]],
      [[90, 10], 20, [18, 2]],
      [[50, 50], 3, [2, 1]],
      [[40, 30, 30], 20, [8, 6, 6]],
      [[40, 30, 30], 3, [1, 1, 1]],
      [[50, 50], 1, [0, 1]],
    ];
    for (const [parts, there, expected] of table)
      assert.deepEqual(sides(parts, there), expected, `${parts} of ${there}`);
  });
});
