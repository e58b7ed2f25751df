// Tests what an agent stores for its successor, and when that successor may vote and take load.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Outbox } from "../../../node/core/outbox.ts";
import { Restarts } from "../../../node/core/restart/restarts.ts";
import { idOf } from "../../../node/core/runs/decision-record.ts";
import { stubMembership } from "../stub-membership.ts";
import { NOW, plan, runOf } from "../support.ts";

const RATE = { decidedAtMs: 1, fromMs: 2, rate: { factor: 2, previousMs: 0 } };
const SPREAD = { decidedAtMs: 3, fromMs: 4, spreads: true };
const PROMISES = { floor: 7, lock: null };
const KNOWN = { id: "r", startAtMs: NOW, rateChanges: [RATE, SPREAD].map(idOf) };
const STATE = { lineage: "a", agents: ["a"], view: 1, promises: PROMISES, commits: [], runs: [KNOWN], restartsMs: [] };

function agent(self, state, control = {}) {
  const [swarm, out, run] = [stubMembership(self), new Outbox(), runOf(plan(1, 60), NOW)];
  const [votes, waitsMs] = [[], []];
  Object.assign(run.control, { decisions: [RATE, SPREAD] }, control);
  Object.assign(swarm, { hasRequestedJoin: true, hasLeft: () => false, postponeJoin: (ms) => waitsMs.push(ms - NOW) });
  Object.assign(swarm.agreement, {
    promises: PROMISES,
    predecessors: [],
    take: ({ commits }) => commits.map((commit) => swarm.agreement.chain.adopt(commit)),
    resume: (...vote) => votes.push(vote),
  });
  const runs = {
    get: (id) => (id === "r" ? run : undefined),
    isForgotten: (id) => id === "old",
    active: () => [run],
    digest: () => 1,
  };
  const restarts = new Restarts(out, swarm, runs, state);
  const stored = (isIdle = false) => {
    restarts.store(isIdle, NOW);
    return out.take().map((effect) => effect.state);
  };
  return { swarm, out, runs, restarts, votes, waitsMs, stored };
}

for (const [name, state, control, promises] of [
  ["knows all that its predecessor knew", {}, {}, PROMISES],
  ["knows of an earlier start", {}, { startAtMs: NOW - 1 }, PROMISES],
  ["knows that a stored run is forgotten", { runs: [{ ...KNOWN, id: "old" }] }, {}, PROMISES],
  ["is in a view to which the promises no longer apply", { view: 0 }, {}, null],
  ["is in an older view", { view: 2 }],
  ["lacks a run", { runs: [KNOWN, { ...KNOWN, id: "new" }] }],
  ["lacks the start", {}, { startAtMs: null }],
  ["knows only of a later start", {}, { startAtMs: NOW + 1 }],
  ["lacks a change of the rate", {}, { decisions: [SPREAD] }],
  ["lacks the spreading", {}, { decisions: [RATE] }],
])
  it(`${promises === undefined ? "neither votes nor overwrites the state" : "inherits the vote once"} if it ${name}`, () => {
    const d = agent("d", { ...STATE, ...state }, control);
    for (const nowMs of [NOW, NOW + 1]) d.restarts.resume(nowMs);
    assert.deepEqual(d.votes, promises === undefined ? [] : [[["a"], promises]]);
    assert.equal(d.stored().length, d.votes.length);
  });

it("inherits no vote as a member, in another swarm, or before it asks to join", () => {
  const early = agent("d", STATE);
  early.swarm.hasRequestedJoin = false;
  for (const { restarts, votes } of [early, agent("b", STATE), agent("d", { ...STATE, lineage: "x" })]) {
    restarts.resume(NOW);
    assert.deepEqual(votes, []);
  }
});

it("recovers a view that only its predecessor had adopted", () => {
  const a = agent("a", null);
  a.swarm.adopt("c");
  const d = agent("d", a.stored()[0]);
  d.restarts.resume(NOW);
  assert.deepEqual([d.swarm.agreement.view.ids, d.votes.length], [["a", "b"], 1]);
});

it("stores each new promise, view or run before any frame is sent", () => {
  const a = agent("a", null);
  a.out.send("b", {});
  assert.deepEqual(a.stored(), [STATE, undefined]);
  for (const happen of [
    () => (a.swarm.agreement.promises = { floor: 8, lock: null }),
    () => a.swarm.adopt("c"),
    () => (a.runs.digest = () => 2),
  ]) {
    happen();
    assert.deepEqual([a.stored().length, a.stored().length], [1, 0]);
  }
});

it("stores the predecessors that are members or may have become members", () => {
  const d = agent("d", null);
  d.swarm.agreement.predecessors = [..."awxyz"];
  assert.deepEqual(d.stored()[0].agents, [..."axyzd"]);
});

it("deletes its state when it is idle or has left, but not that of another swarm", () => {
  const left = agent("a", STATE);
  left.swarm.hasLeft = () => true;
  assert.deepEqual([left.stored(), agent("a", STATE).stored(true)], [[null], [null]]);
  assert.deepEqual(agent("d", { ...STATE, lineage: "x" }).stored(true), []);
});

it("waits 10 s from the third restart within five minutes, and twice as long each time up to 60 s", () => {
  const waitsMs = [1, 2, 3, 4, 5].map((length) => {
    const d = agent("d", {
      ...STATE,
      view: 2,
      restartsMs: [NOW - 300_000, ...Array.from({ length }, () => NOW - 299_000)],
    });
    for (const nowMs of [NOW, NOW + 1]) d.restarts.resume(nowMs);
    return d.waitsMs;
  });
  assert.deepEqual(waitsMs, [[], [10_000], [20_000], [40_000], [60_000]]);
});
