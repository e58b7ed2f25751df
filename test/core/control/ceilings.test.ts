// Tests that the lowest ceiling of a swarm holds for a run, whichever agent has it and whenever that agent joins.

import assert from "node:assert/strict";
import { it } from "node:test";
import { abortForVus, Ceilings, mayLackVus } from "../../../node/core/control/ceilings.ts";
import { plan, runOf } from "../support.ts";
import { Swarm } from "../swarm.ts";

function join(swarm, id, limits) {
  swarm.start(id, { ceilings: Object.entries(limits).map(([kind, limit]) => ({ kind, limit, agent: id })) });
  swarm.link("a", id);
}

/** Publishes 100 iterations a second for a minute on an agent without ceilings. */
function publish(swarm) {
  const input = { kind: "publish", token: 1, plan: plan(100, 60), document: "", planHash: "h", keyHash: null };
  return swarm.input("a", input).find(({ kind }) => kind === "reply").reply.run.spec.id;
}

/** Returns for how many seconds the swarm offers load within the next `ms`. */
function loadSeconds(swarm, ms) {
  let seconds = 0;
  swarm.pass(ms, () => (seconds += swarm.offered() * 0.05));
  return Math.round(seconds);
}

const reasons = (swarm, run) => [
  ...new Set(
    swarm.agents
      .values()
      .filter(({ isUp }) => isUp)
      .map(({ machine }) => machine.runs.get(run).control.abort?.reason),
  ),
];

for (const [limits, seconds, reason] of [
  [{ rate: 100, duration: 60_000 }, 60, undefined],
  [{ rate: 99 }, 0, "the run asks for 100 iterations per second, which is more than --allow-rate 99 on the agent d"],
  [{ duration: 59_000 }, 0, "the run asks for 1m, which is more than --allow-duration 59s on the agent d"],
])
  it(`one agent's ceilings ${JSON.stringify(limits)} allow ${seconds} s of load`, () => {
    const swarm = Swarm.of("abc");
    join(swarm, "d", limits);
    swarm.pass(15_000);
    const run = publish(swarm);
    assert.deepEqual([loadSeconds(swarm, 65_000), reasons(swarm, run)], [seconds, [reason]]);
  });

it("an agent that joins with a lower ceiling stops the run", () => {
  const swarm = Swarm.of("abc");
  const run = publish(swarm);
  swarm.pass(10_000);
  join(swarm, "d", { rate: 50 });
  assert.equal(loadSeconds(swarm, 10_000), 0);
  assert.match(reasons(swarm, run).join(), /^[^,]*, which is more than --allow-rate 50 on the agent d$/);
});

it("a ceiling outlives its agent, and stops a run that is scaled above it before the rate changes", () => {
  const swarm = Swarm.of("abc");
  join(swarm, "d", { rate: 150 });
  swarm.pass(15_000);
  const run = publish(swarm);
  swarm.pass(5000);
  swarm.crash("d");
  swarm.pass(15_000);
  const { fromMs } = swarm
    .input("b", { kind: "scale", token: 2, run, factor: 2 })
    .find(({ kind }) => kind === "reply").reply;
  swarm.pass(100);
  assert.match(reasons(swarm, run).join(), /^the run asks for 200 iterations/);
  assert.ok(swarm.of("c").assignment.endAtMs < fromMs);
});

it("every engine is told of a ceiling that only one agent has", () => {
  const swarm = Swarm.of("abc");
  join(swarm, "d", { rate: 150, vus: 7 });
  swarm.pass(15_000);
  publish(swarm);
  swarm.pass(1000);
  for (const id of "abcd") assert.deepEqual(swarm.of(id).assignment.allowed, { rate: 150, vus: 7 });
});

// After 10 s, 1,000 iterations were due.
for (const [dropped, plannedSeconds, isAborted] of [
  [10, 10, false],
  [11, 10, true],
  [100, 100, false],
  [101, 100, true],
  [11, undefined, true],
])
  it(`${dropped} arrivals without a VU ${isAborted ? "abort" : "do not abort"} a run of ${plannedSeconds ?? "endless"} seconds`, () => {
    const heldBack = [{ kind: "vus", limit: 10, agent: "a", iterations: dropped }];
    const summary = {
      heldBack,
      agents: { reported: 1 },
      iterations: { scheduled: 1000 },
      durationSeconds: 10,
      plannedSeconds,
    };
    assert.equal(abortForVus(summary, 0) !== null, isAborted);
  });

const ceilingsOf = (limits, agent) => Object.entries(limits).map(([kind, limit]) => ({ kind, limit, agent }));

for (const [name, kind, reported, iterations, reason] of [
  [
    "a single agent",
    "vus",
    1,
    1,
    "the run needed more VUs than --allow-vus 10 on the agent a, which dropped 1 iteration",
  ],
  [
    "several agents",
    "vus",
    2,
    2,
    "an agent needed more VUs than its part of --allow-vus 10 on the agent a, which dropped 2 iterations",
  ],
  ["another ceiling", "duration", 1, 2, undefined],
])
  it(`the abort for dropped arrivals with ${name}`, () => {
    const heldBack = [{ kind, limit: 10, agent: "a", iterations }];
    const summary = { heldBack, agents: { reported }, iterations: { scheduled: 10 }, durationSeconds: 1 };
    assert.equal(abortForVus(summary, 0)?.abort.reason, reason);
  });

/** Returns a run of 100 iterations a second for a minute, which starts at 1,000 and has these ceilings of the agent "b". */
function runUnder(limits, more, control) {
  const run = runOf(plan(100, 60, more), 1000);
  return { ...run, control: { ...run.control, ceilings: limits && ceilingsOf(limits, "b"), ...control } };
}

it("only a ceiling on the VUs can drop arrivals, and only if the run has some", () => {
  const looping = { scenarios: [{ executor: { kind: "constant-vus" } }] };
  const runs = [runUnder({ vus: 5 }), runUnder({ rate: 500 }), runUnder(undefined), runUnder({ vus: 5 }, looping)];
  assert.deepEqual(runs.map(mayLackVus), [true, false, false, false]);
});

for (const [name, own, expected] of [
  ["a lower ceiling replaces that of the run", { rate: 199 }, ["rate 199 a"]],
  ["a ceiling of another kind is added", { vus: 500 }, ["rate 200 b,vus 500 a"]],
  ["an equal ceiling changes nothing", { rate: 200 }, []],
])
  it(name, () => {
    const changes = new Ceilings(ceilingsOf(own, "a"), { active: () => [runUnder({ rate: 200 })] }).changes(1000);
    const textOf = ({ control }) => control.ceilings.map((one) => Object.values(one).join(" ")).join();
    assert.deepEqual(changes.map(textOf), expected);
  });

// The run may end early, so the ceiling does not refuse it at its start.
for (const [name, duration, nowMs, control, stopsAtMs, nextMs] of [
  ["a run goes on until its ceiling on the duration", 30_000, 30_999, {}, [], 31_000],
  ["a run is aborted at that ceiling", 30_000, 31_000, {}, [31_000], 31_000],
  ["an agent that notices late writes the same time", 30_000, 35_000, {}, [31_000], 31_000],
  ["a run that ends exactly then is not aborted", 60_000, 61_000, {}, [], Infinity],
  ["a run that has been told to stop is not aborted", 30_000, 31_000, { stopAtMs: 32_000 }, [], 31_000],
  ["the time before the start does not count", 30_000, 31_000, { startAtMs: null }, [], Infinity],
])
  it(name, () => {
    const run = runUnder({ duration }, { mayEndEarly: true }, control);
    const ceilings = new Ceilings([], { active: () => [run] });
    const stops = ceilings.changes(nowMs).map((one) => one.control.stopAtMs);
    assert.deepEqual([stops, ceilings.nextMs(nowMs)], [stopsAtMs, nextMs]);
  });
