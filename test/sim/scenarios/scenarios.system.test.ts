// Checks every guarantee in every scenario with small swarms and a few seeds. `npm run sim:soak` does the same at
// scale.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { crc32 } from "node:zlib";
import { productionCore } from "../../../sim/agent/inspect.ts";
import { Random } from "../../../sim/base/random.ts";
import { SAMPLE_MS } from "../../../sim/checks/rate-meter.ts";
import { outcomeText, replay } from "../../../sim/report.ts";
import { type Outcome, guaranteesOf, runScenario } from "../../../sim/run.ts";
import { SCENARIOS, scenarioNamed, unsupportedReason } from "../../../sim/scenarios/all.ts";
import { CLOSED_IN_CHURN_MS, NO_FALSE_LOSSES } from "../../../sim/scenarios/bounds.ts";
import type { Scenario } from "../../../sim/scenarios/scenario.ts";
import { describeNightly, IS_NIGHTLY, seedsOf } from "../../support/nightly.ts";

const SIZES: readonly { readonly agents: number; readonly seeds: readonly number[] }[] = [
  { agents: 3, seeds: seedsOf("1", "1-3") },
  // Five agents also run every scenario below, with different numbers of threads.
  ...(IS_NIGHTLY ? [{ agents: 5, seeds: [1, 2] }] : []),
  { agents: 20, seeds: [1] },
];

/** This scenario is left to the soak, because it takes longer than all other scenarios together. */
const LEFT_TO_SOAK = new Set(["join-200"]);

for (const { agents, seeds } of SIZES) {
  describe(`${agents} agents keep every guarantee`, () => {
    for (const scenario of SCENARIOS) {
      const reason = unsupportedReason(scenario, agents);
      if (reason !== null || LEFT_TO_SOAK.has(scenario.name)) continue;
      // Twenty agents take long, so outside the nightly suite they run only the scenarios for which five are too few.
      if (agents === 20 && !IS_NIGHTLY && unsupportedReason(scenario, 5) === null) continue;
      it(`${scenario.name}: ${scenario.description}`, () => {
        for (const seed of seeds) assertGuarantees(scenario, agents, seed);
      });
    }
  });
}

describeNightly("200 agents", () => {
  it("take over the shares of 80 silent agents within 7 s", () => {
    assertGuarantees(scenarioNamed("sigstop-20"), 200, 7);
  });
});

describe("a bare majority continues even if all neighbours of one of its members fall silent", () => {
  const rows = [
    ["silent-minority", 21, 110],
    ["silent-minority", 41, 13],
    ["split-50-50", 20, 53],
    ["split-50-50", 20, 213],
  ] as const;
  for (const [name, agents, seed] of rows)
    it(`${name}, ${agents} agents, seed ${seed}`, () => void assertGuarantees(scenarioNamed(name), agents, seed));
});

for (const [what, name, seed] of [
  ["a backup whose share does not grow waits for the lease of a partitioned holder", "fixed-mixture", 17],
  ["a VU whose iterations a pause has split between two agents runs in one place", "fixed-mixture", 2],
  ["an agent that learns of a view late starts no VU of that view before it has asked", "fixed-mixture", 10],
  ["a run ends although an agent leaves with overdue arrivals as it spreads", "spread-scaling", 5],
  ["an agent survives two changes of its stripe at one instant after a run has spread", "spread-pause", 5],
  ["a paused run resumes through an agent that has only just regained its quorum", "missed-pause", 12],
  ["saturated agents with few arrivals shed their share in time", "saturated", 1],
  ["agents that shed load at the same time shed enough in one step", "saturated", 6],
  ["the load goes on if the pace ends before the shortage does", "cpu-short-crash", 6],
] as const)
  it(what, () => void assertGuarantees(scenarioNamed(name), 20, seed));

it("an agent that stalls twice as its CPU runs short is not declared lost", () => {
  assertGuarantees({ ...scenarioNamed("cpu-some-short"), guarantees: [NO_FALSE_LOSSES] }, 20, 2);
});

it("a VU that has used up its shared iterations stops on its former agent when it moves", () => {
  assertGuarantees({ ...scenarioNamed("fixed-mixture"), executor: "shared-iterations" }, 20, 17);
});

it("an agent that joins a single one runs its part of the fixed iterations", () => {
  const timeline = [{ atS: [2, 3], fault: { kind: "join", who: { count: 1 } } }];
  const scenario = { ...scenarioNamed("fixed-join"), startCount: 1, loadS: 10, seconds: 20, timeline };
  const { findings } = runScenario({ scenario, agents: 2, seed: 1 });
  assert.deepEqual(
    findings.filter(({ held }) => !held),
    [],
  );
});

it("agents that leave lose no fixed iteration although frames take up to 1.5 s", () => {
  const leave = { atS: [3, 4], fault: { kind: "leave", who: { count: 1 } } };
  const timeline = [{ atS: [2, 3], fault: { kind: "network", change: { extraMs: [0, 1500] }, forS: 8 } }, leave, leave];
  const scenario = { ...scenarioNamed("fixed-leave"), loadS: 10, seconds: 35, timeline };
  for (const seed of [2, 3, 17]) {
    const { findings } = runScenario({ scenario, agents: 3, seed });
    assert.ok(findings.find(({ promise }) => promise === "each once").held, `seed ${seed}`);
  }
});

it("a loss that takes three view changes is taken over within 7 s", () => {
  assertGuarantees(scenarioNamed("silent-minority"), 21, 221);
});

it("no agent is declared lost because its former observers left long ago", () => {
  const timeline: Scenario["timeline"] = [
    { atS: 2, fault: { kind: "leave", who: { part: 0.8 } } },
    { atS: 3, fault: { kind: "join", who: { part: 0.8 } } },
    { atS: 14, fault: { kind: "network", change: { lossRate: 0.1 }, forS: 25 } },
  ];
  const description = "most agents are replaced, and later a tenth of all packets is lost";
  assertGuarantees(
    {
      name: "replaced-then-lossy",
      description,
      minAgents: 3,
      seconds: 45,
      timeline,
      guarantees: [{ name: "no false losses" }],
    },
    80,
    2,
  );
});

describe("agents with 1 to 64 threads keep every guarantee", () => {
  const THREADS = [1, 1, 2, 4, 15, 64];
  // `saturated` is excluded, because an agent that outweighs all the rest sheds its share too slowly.
  const scenarios = SCENARIOS.filter(
    (one) => unsupportedReason(one, 5) === null && !LEFT_TO_SOAK.has(one.name) && one.name !== "saturated",
  );
  for (const scenario of scenarios) {
    it(scenario.name, () => {
      // Seeding by name gives each scenario its own weights, which do not change when scenarios are added.
      const seed = crc32(scenario.name);
      const random = new Random(seed);
      assertGuarantees(scenario, 5, seed, (self, localMs, tables) =>
        productionCore({ ...self, weight: random.pick(THREADS) }, localMs, tables),
      );
    });
  }
});

// The "takes over" check restarts its timer at each new fault. This test bounds the whole gap across several faults.
describe(`while agents join, leave and crash, the rate is never low for more than ${CLOSED_IN_CHURN_MS} ms in a row`, () => {
  for (const name of ["churn", "restart-quarter", "restart-storm", "restart-generations"]) {
    it(name, () => {
      for (const seed of seedsOf("2", "2-4")) {
        const { series, fromMs, untilMs } = assertGuarantees(scenarioNamed(name), 20, seed).loads[0]!;
        let [gapMs, longestMs] = [0, 0];
        for (const offered of series.offered.slice(series.indexOf(fromMs), series.indexOf(untilMs))) {
          gapMs = offered < 0.99 ? gapMs + SAMPLE_MS : 0;
          longestMs = Math.max(longestMs, gapMs);
        }
        assert.ok(longestMs > 500 && longestMs <= CLOSED_IN_CHURN_MS, `seed ${seed}: ${longestMs} ms`);
      }
    });
  }
});

function assertGuarantees(scenario: Scenario, agents: number, seed: number, make = productionCore): Outcome {
  const outcome = runScenario({ scenario, agents, seed, make });
  const checked = outcome.findings.map(({ promise }) => promise);
  assert.deepEqual(
    checked,
    guaranteesOf(scenario).map(({ name }) => name),
  );
  assert.ok(outcome.held, `${outcomeText(outcome)}\n${replay(outcome)}`);
  return outcome;
}
