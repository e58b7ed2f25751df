// Tests in virtual time that generated loads keep to the ceilings in every second, on swarms of several agents and threads,
// and that a ceiling changes nothing for a load within it.

import assert from "node:assert/strict";
import { it } from "node:test";
import { SwarmMachine } from "../../../node/core/machine.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { muchHeldBack } from "../../../node/summary/judging/held-back.ts";
import { exitCode, withOutcome } from "../../../node/summary/judging/judge.ts";
import "../../../node/tools/table.ts";
import { SimulatedIteration } from "../../../sim/agent/iteration.ts";
import { World } from "../../../sim/world/world.ts";
import { seedsOf } from "../../support/nightly.ts";
import { Random } from "../../support/random.ts";

function draw(seed) {
  const random = new Random(seed);
  const seconds = random.pick([1, 2, 5]);
  const duration = `${seconds}s`;
  const vus = random.integer(1, 12);
  const kind = random.pick(["rate", "rate", "vus", "duration"]);
  // No iteration ends together with its scenario, where a millisecond of clock error would decide on one more.
  const iterationMs = { rate: random.pick([23, 47]), vus: 900, duration: 8000 }[kind];
  const ofVus = random.pick([
    { executor: "constant-vus", vus, duration },
    { executor: "ramping-vus", startVUs: vus, stages: [{ duration, target: 2 * vus }] },
    { executor: "per-vu-iterations", vus, iterations: 16 },
    { executor: "shared-iterations", vus, iterations: 16 * vus },
  ]);
  const arrivals = (rate) => ({ executor: "constant-arrival-rate", rate, duration });
  const scenarios = {
    rate: [ofVus, ...(random.next() < 0.4 ? [arrivals(5)] : [])],
    vus: [arrivals(40), ...(random.next() < 0.4 ? [{ executor: "constant-vus", vus: 3, duration }] : [])],
    duration: [random.pick([arrivals(10), { executor: "constant-vus", vus, duration }])],
  }[kind];
  return {
    seed,
    kind,
    iterationMs,
    endsWithRequest: kind === "duration",
    scenarios,
    agents: random.integer(1, 4),
    threads: random.integer(1, 3),
    low: { rate: random.integer(7, 12), vus: random.integer(8, 20), duration: 1000 * seconds + random.pick([0, 700]) }[
      kind
    ],
    factor: kind === "rate" && seconds === 5 && scenarios.length === 1 && "duration" in ofVus ? 3 : 1,
  };
}

/**
 * Only the first agent has the ceiling. Returns when iterations began, and until when they could send, from the start of the run.
 * `iterationMs` may be a function of the scenario and the number of earlier starts. With `endsWithRequest`, each sends twice.
 */
function simulate({ seed, kind, iterationMs, scenarios, agents, threads, factor, endsWithRequest }, limit, more = []) {
  const named = scenarios.map((one, i) => [`s${i}`, { ...one, gracefulStop: "1h", flow: [{ get: `/${i}` }] }]);
  const { plan } = parsePlan(
    JSON.stringify({ name: "p", target: "http://127.0.0.1:1", scenarios: Object.fromEntries(named) }),
  );
  let ceilings = limit === null ? [] : [{ kind, limit, agent: "strict" }, ...more];
  let assigned;
  const timesMs = [];
  let lastMs = 0;
  const runnerOf = (thread, context) => {
    const durationMsOf = () =>
      typeof iterationMs === "number" ? iterationMs : iterationMs(context.scenario, timesMs.length - 1);
    const sendLast = () => context.gate.isOpen() || context.gate.wait({ resume() {} });
    const behaviour = {
      thread,
      context,
      durationMsOf,
      cpuMs: () => 0,
      send(_, atMs) {
        if (endsWithRequest) thread.later(sendLast, iterationMs - 50);
        return timesMs.push(atMs);
      },
      onRun: (_vu, _fromMs, toMs) => (lastMs = Math.max(lastMs, toMs)),
      onCutShort() {},
      onToken: null,
    };
    return { iterationOf: (k, vu, _, onEnd) => new SimulatedIteration(behaviour, k, vu, onEnd), release() {} };
  };
  const world = new World(seed, {
    make: (self, ...rest) => new SwarmMachine({ ...self, ceilings }, ...rest),
    threading: { threads, iterationMs: [], runnerOf },
    phaseEffect: (_, effect) => void (assigned = effect.assignment ?? assigned),
  });
  for (let i = 0; i < agents; i++, ceilings = []) world.join();
  world.runFor(4000);
  const asked = world.living().at(-1);
  world.publish(asked, plan);
  world.runFor(3000);
  if (factor !== 1) world.scale(asked, assigned.run, factor, () => {});
  for (let s = 0; s < 300 && world.running().some(({ engine }) => engine.hasRuns); s++) world.runFor(1000);
  world.runFor(1000);
  return {
    startsMs: timesMs.map((atMs) => atMs - assigned.startAtMs).sort((a, b) => a - b),
    lastMs: lastMs - assigned.startAtMs,
    summary: withOutcome(world.summary(asked, assigned.run).summary),
  };
}

const mostWithin = (timesMs, ms) =>
  Math.max(...timesMs.map((fromMs) => timesMs.filter((atMs) => atMs >= fromMs && atMs < fromMs + ms).length));

for (const seed of seedsOf("1-3,5,12,14,16", "1-300")) {
  const run = draw(seed);
  const { kind, low, agents, iterationMs } = run;
  const measured = ({ startsMs, lastMs }) =>
    ({ rate: mostWithin(startsMs, 995), vus: mostWithin(startsMs, iterationMs), duration: lastMs })[kind];

  it(`seed ${seed}: ${run.scenarios.map(({ executor }) => executor).join(" and ")} on ${agents} agents, by ${kind}`, () => {
    const held = simulate(run, low);
    // Each agent rounds its part of a second's iterations up.
    assert.ok(measured(held) <= low + (kind === "rate" ? agents - 1 : 0), `${measured(held)} at a ceiling of ${low}`);
    assert.deepEqual(
      held.summary.heldBack?.map((one) => one.kind),
      [kind],
    );
    // A run that lacks VUs is stopped, unless it ends first.
    const expected = kind === "vus" && held.summary.abort ? [108, "stopped at a ceiling"] : [111, "held back"];
    assert.deepEqual([exitCode(held.summary), held.summary.outcome.findings[0].topic], expected);

    const free = simulate(run, null);
    // Arrivals are not divided evenly within so short a time, so several agents need some VUs to spare.
    const spare = { rate: agents > 1 ? 0.15 * measured(free) : 1, vus: 3 * agents - 2, duration: 100 }[kind];
    // A ramp reaches its highest rate only at its end, so no whole second shows it.
    const [{ stages }, beside] = run.scenarios;
    const peak = stages === undefined ? 0 : (1000 * stages[0].target) / iterationMs + (beside?.rate ?? 0);
    const within = simulate(run, Math.ceil(Math.max(measured(free), peak) + spare));
    assert.equal(within.summary.heldBack, undefined);
    // The two swarms send different frames, so their clocks differ slightly, which can decide on one iteration.
    assert.ok(Math.abs(within.startsMs.length - free.startsMs.length) <= 1, `${within.startsMs.length} iterations`);
  });
}

/** The simulated requests have no results, so no run passes. */
const isBlamed = (summary) => muchHeldBack(summary).length > 0;
const fixed = { seed: 1, agents: 1, threads: 2, factor: 1 };
const looping = (vus, duration, more?) => ({ executor: "constant-vus", vus, duration, ...more });
const arriving = (rate, duration) => ({ executor: "constant-arrival-rate", rate, duration });

it("sleeping VUs do not hide that the ceiling has halved a fast one", () => {
  const scenarios = [looping(100, "10s"), looping(1, "3s", { startTime: "2s" })];
  const run = { ...fixed, kind: "rate", scenarios, iterationMs: (scenario) => [10_001, 5][scenario] };
  const { summary, startsMs } = simulate(run, 100);
  const lost = simulate(run, null).startsMs.length - startsMs.length;
  const [{ missedIterations }] = summary.heldBack;
  assert.ok(lost > 250 && Math.abs(missedIterations - lost) < 0.05 * lost, `${missedIterations} for ${lost}`);
  assert.ok(isBlamed(summary));
});

for (const [duration, lost] of [
  ["15s", 0],
  ["11s", 20],
])
  it(`the waits of VUs that start together cost ${lost} iterations of ${duration}`, () => {
    const run = { ...fixed, kind: "rate", scenarios: [looping(30, duration)], iterationMs: 5050 };
    const { summary, startsMs } = simulate(run, 10);
    assert.deepEqual([90 - startsMs.length, summary.heldBack[0].missedIterations], [lost, lost]);
    assert.equal(isBlamed(summary), lost > 0);
  });

it("iterations that need no request after the ceiling on the duration may end", () => {
  const run = { ...fixed, kind: "duration", scenarios: [looping(5, "4s")], iterationMs: 3500 };
  const { summary } = simulate(run, 4000);
  assert.deepEqual([summary.heldBack, summary.iterations.completed], [undefined, 10]);
});

it("an arrival goes to another agent if its own has reached its part of the ceiling on the VUs", () => {
  // Every fourth iteration is long, so at most seven VUs are busy.
  const iterationMs = (_, index) => (index % 4 === 0 ? 7000 : 100);
  const run = { ...fixed, agents: 3, kind: "vus", scenarios: [arriving(3, "30s")], iterationMs };
  const { summary, startsMs } = simulate(run, 7);
  assert.deepEqual([startsMs.length, summary.heldBack], [90, undefined]);
});

for (const limit of [20, 25])
  it(`arrivals that have waited for VUs keep to a ceiling of ${limit} a second`, () => {
    const iterationMs = (_, index) => (index >= 20 && index < 25 ? 1000 : 1);
    const run = { ...fixed, kind: "vus", scenarios: [arriving(20, "6s")], iterationMs };
    const { startsMs } = simulate(run, 5, [{ kind: "rate", limit, agent: "strict" }]);
    // Each thread rounds its part up.
    assert.ok(mostWithin(startsMs, 995) <= limit + run.threads, `${mostWithin(startsMs, 995)} in a second`);
    assert.equal(startsMs.length, 120);
  });
