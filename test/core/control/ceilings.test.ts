// Tests that the lowest ceiling of a swarm holds for a run, whichever agent has it and whenever that agent joins.

import assert from "node:assert/strict";
import { it } from "node:test";
import { abortForVus } from "../../../node/core/control/ceilings.ts";
import { plan } from "../support.ts";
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
