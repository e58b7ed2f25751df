// Every promise in every scenario, with few agents and few seeds; `npm run sim:soak` does the same with many.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { crc32 } from "node:zlib";
import { productionCore } from "../../../sim/agent/inspect.ts";
import { Random } from "../../../sim/base/random.ts";
import { SAMPLE_MS } from "../../../sim/checks/rate-meter.ts";
import { outcomeText, replay } from "../../../sim/report.ts";
import { type Outcome, guaranteesOf, runScenario } from "../../../sim/run.ts";
import { SCENARIOS, scenarioNamed, whyNot } from "../../../sim/scenarios/all.ts";
import { CLOSED_IN_CHURN_MS } from "../../../sim/scenarios/bounds.ts";
import type { Scenario } from "../../../sim/scenarios/scenario.ts";

const SIZES: readonly { readonly agents: number; readonly seeds: readonly number[] }[] = [
  { agents: 3, seeds: [1, 2, 3] },
  { agents: 5, seeds: [1, 2] },
  { agents: 20, seeds: [1] },
];

/** Costs more than all others together. */
const LEFT_TO_SOAK = new Set(["join-200"]);

for (const { agents, seeds } of SIZES) {
  describe(`${agents} agents keep every promise`, () => {
    for (const scenario of SCENARIOS) {
      const reason = whyNot(scenario, agents);
      if (reason !== null || LEFT_TO_SOAK.has(scenario.name)) continue;
      it(`${scenario.name}: ${scenario.says}`, () => {
        for (const seed of seeds) keepsAll(scenario, agents, seed);
      });
    }
  });
}

describe("200 agents", () => {
  it("take over within 7 s what 80 carried that fell silent: it took 7.14 s with a lease of ten windows", () => {
    keepsAll(scenarioNamed("sigstop-20"), 200, 7);
  });
});

describe("a bare majority goes on though one of it has lost all its neighbours in silence", () => {
  const rows = [
    ["silent-minority", 21, 110],
    ["silent-minority", 41, 13],
    ["split-50-50", 20, 53],
    ["split-50-50", 20, 213],
  ] as const;
  for (const [name, agents, seed] of rows)
    it(`${name}, ${agents} agents, seed ${seed}`, () => void keepsAll(scenarioNamed(name), agents, seed));
});

it("a loss that takes three views is made good within 7 s: it took 7.4 s while only the observers of the last two had a say", () => {
  keepsAll(scenarioNamed("silent-minority"), 21, 221);
});

it("nobody is lost for having had observers who left long ago", () => {
  const timeline: Scenario["timeline"] = [
    { atS: 2, fault: { kind: "leave", who: { part: 0.8 } } },
    { atS: 3, fault: { kind: "join", who: { part: 0.8 } } },
    { atS: 14, fault: { kind: "network", change: { lossRate: 0.1 }, forS: 25 } },
  ];
  const says = "most agents are replaced, and later a tenth of all packets is lost";
  keepsAll(
    {
      name: "replaced-then-lossy",
      says,
      least: 3,
      seconds: 45,
      timeline,
      guarantees: [{ promise: "no false losses" }],
    },
    80,
    2,
  );
});

describe("agents of 1 to 64 threads keep every promise", () => {
  const THREADS = [1, 1, 2, 4, 15, 64];
  // Who outweighs all others together needs several steps to shed half of its share: docs/reliability.md, "Known limits".
  const scenarios = SCENARIOS.filter(
    (one) => whyNot(one, 5) === null && !LEFT_TO_SOAK.has(one.name) && one.name !== "saturated",
  );
  for (const scenario of scenarios) {
    it(scenario.name, () => {
      // Other weights for each, and the same whatever scenarios are added.
      const seed = crc32(scenario.name);
      const random = new Random(seed);
      keepsAll(scenario, 5, seed, (self, localMs, tables) =>
        productionCore({ ...self, weight: random.pick(THREADS) }, localMs, tables),
      );
    });
  }
});

// "takes over" is timed from the last change before the rate is back; here a later change does not begin the count anew.
describe(`among agents that come, go and crash the rate is never missing for more than ${CLOSED_IN_CHURN_MS} ms in a row`, () => {
  for (const name of ["churn", "restart-quarter", "restart-storm", "restart-generations"]) {
    it(name, () => {
      for (const seed of [2, 3, 4]) {
        const { series, fromMs, untilMs } = keepsAll(scenarioNamed(name), 20, seed).loads[0]!;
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

function keepsAll(scenario: Scenario, agents: number, seed: number, make = productionCore): Outcome {
  const outcome = runScenario({ scenario, agents, seed, make });
  const judged = outcome.findings.map(({ promise }) => promise);
  assert.deepEqual(
    judged,
    guaranteesOf(scenario).map(({ promise }) => promise),
  );
  assert.ok(outcome.held, `${outcomeText(outcome)}\n${replay(outcome)}`);
  return outcome;
}
