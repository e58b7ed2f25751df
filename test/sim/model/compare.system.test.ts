// Compares simulated swarms, which run the production engine, with the model of one k6.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { compare } from "../../../sim/model/compare.ts";
import { pausesAndTargetOf, shortPauseOf, type Trial, trialOf } from "../../../sim/model/trial.ts";
import { seedsOf } from "../../support/nightly.ts";

const BUSY: Trial = {
  seed: 1,
  kind: "script",
  agents: 1,
  threads: 2,
  seconds: 15,
  rate: 25,
  vus: 5,
  preAllocatedVUs: 5,
  iterationMs: 1010,
  jitter: 0,
  events: [],
};

const pause = (atMs: number, forMs: number) => ({ atMs, kind: "pause", of: "swarm", forMs }) as const;

function checked(change: Partial<Trial>) {
  const result = compare({ ...BUSY, ...change });
  assert.deepEqual(result.faults, [], JSON.stringify(change));
  return result;
}

for (const seed of seedsOf("1-10", "1-1000")) it(`seed ${seed}`, () => void checked(trialOf(seed)));

describe("pauses beside a target that is fast, slow or hangs", () => {
  // In the single seeds, VUs move or an agent is removed while arrivals wait.
  for (const seed of seedsOf("1-10,297,647,971,1801,1922", "1-1000,1801,1922"))
    it(`seed ${seed}`, () => void checked(pausesAndTargetOf(seed)));
});

describe("VUs that are too few send no more after a pause, and end on time", () => {
  const cases = {
    "after one pause": [pause(5000, 2000)],
    "after a pause before any iteration has ended": [pause(300, 2000)],
    "after eight pauses": Array.from({ length: 8 }, (_, i) => pause(2000 + 1500 * i, 300)),
  };
  for (const [name, events] of Object.entries(cases))
    it(name, () => {
      const { sent, model, overrunMs } = checked({ events });
      assert.ok(sent <= model && sent >= 60 && overrunMs <= 0, `${sent} of ${model}, until ${overrunMs} ms`);
    });
});

describe("a target that hangs is not blamed on a generator that runs for only 8 ms of every 100", () => {
  const load = { threads: 1, seconds: 20, rate: 10, vus: 20, preAllocatedVUs: 20, iterationMs: 20 };

  for (const kind of ["script", "plan", "connections"] as const)
    it(kind, () => {
      const pauses = Array.from({ length: 170 }, (_, i) => pause(1013 + 101 * i, 93));
      const events = [...pauses, { atMs: 3000, kind: "hang", forMs: 12_000 } as const].sort((a, b) => a.atMs - b.atMs);
      const { late = 0, max_vus: ofPlan } = compare({ ...BUSY, ...load, kind, events }).summary.iterations.dropped;
      assert.ok(late === 0 && ofPlan >= 80, `${late} late and ${ofPlan} max_vus`);
    });
});

describe("VUs that are enough send all of a pause", () => {
  for (const kind of ["script", "plan", "connections"] as const)
    for (const iterationMs of [20, 150])
      it(`${kind}, with iterations of ${iterationMs} ms`, () => {
        const events = [pause(3000, 700), pause(14_200, 600)];
        assert.equal(checked({ kind, iterationMs, agents: 3, events }).sent, 375);
      });

  for (const kind of ["script", "plan", "connections"] as const)
    for (const factor of [0.5, 0.25, 0.1])
      it(`${kind}, if an agent leaves and the rate is then lowered to ${factor}`, () => {
        const events = [
          pause(1000, 600),
          { atMs: 2000, kind: "leave" },
          { atMs: 5000, kind: "scale", factor },
        ] as const;
        const { sent, model } = checked({ kind, agents: 4, seconds: 8, rate: 120, vus: 40, iterationMs: 20, events });
        assert.equal(sent, model);
      });
});

describe("a short pause loses nothing and adds only its own arrivals to a second, whatever else changes", () => {
  function assertWhole(trial: Trial) {
    const { sent, model, worstSecond, summary, faults } = compare(trial);
    assert.deepEqual(faults, [], JSON.stringify(trial));
    const factor = Math.max(1, ...trial.events.map((event) => (event.kind === "scale" ? event.factor : 1)));
    assert.deepEqual([sent, summary.iterations.started], [model, model], JSON.stringify(trial));
    const { forMs } = trial.events.find((event) => event.kind === "pause");
    assert.ok(
      worstSecond <= Math.ceil((1.05 + forMs / 1000) * factor * trial.rate),
      `${worstSecond} in ${JSON.stringify(trial)}`,
    );
  }

  for (const seed of seedsOf("1-10", "1-1000")) it(`seed ${seed}`, () => assertWhole(shortPauseOf(seed)));

  it("if connections move to agents that join as the run ends", () => {
    const events = [pause(5125, 571), ...[6020, 6515, 6580].map((atMs) => ({ atMs, kind: "join" }) as const)];
    const load = { kind: "connections", seconds: 8, rate: 400, vus: 100, iterationMs: 20 } as const;
    for (const threads of [1, 2]) assertWhole({ ...BUSY, ...load, seed: 129, agents: 3, threads, events });
  });
});

it("with a lateLimit of 50 ms, no second exceeds 1.05 times the rate", () => {
  const load = { agents: 3, rate: 200, vus: 100, iterationMs: 20, lateLimitMs: 50 };
  const { worstSecond, summary } = checked({ ...load, events: [pause(3000, 700), pause(6000, 45)] });
  assert.ok(worstSecond <= 211 && summary.iterations.dropped.late >= 129, `${worstSecond} in a second`);
});

describe("the ledger is true", () => {
  for (const [lateLimitMs, sent] of [
    [0, 101],
    [60_000, 125],
  ])
    it(`with a lateLimit of ${lateLimitMs} ms`, () => {
      assert.equal(checked({ seconds: 5, iterationMs: 20, lateLimitMs, events: [pause(1010, 980)] }).sent, sent);
    });

  it("with one VU on 200 agents", () => {
    const { sent, summary } = checked({ kind: "plan", agents: 200, threads: 1, seconds: 2, vus: 1 });
    assert.deepEqual([sent, summary.iterations.dropped.max_vus], [2, 48]);
  });

  it("with no VUs", () => {
    assert.equal(checked({ kind: "constant-vus", agents: 3, vus: 0 }).summary.iterations.started, 0);
  });

  for (const agents of [1, 3])
    it(`with ${agents} agents and a pause that is longer than the run`, () => {
      const { sent, summary } = checked({ agents, seconds: 5, iterationMs: 20, events: [pause(990, 40_000)] });
      assert.deepEqual([sent, summary.iterations.dropped.late + summary.iterations.lost], [25, 100]);
    });
});
