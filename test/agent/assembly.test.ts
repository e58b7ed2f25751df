// Tests what an agent adds to the core's decisions when it publishes, summarises and leaves.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { Agent } from "../../node/agent/agent.ts";
import { checkConfig } from "../../node/agent/config/config.ts";
import { History } from "../../node/agent/history/history.ts";
import { KEY_REUSED, NoQuorumError } from "../../node/agent/refusals.ts";
import { SwarmClock } from "../../node/agent/runtime/clock.ts";
import { Shell } from "../../node/agent/runtime/shell.ts";
import { newJoinKey } from "../../node/common/join-key.ts";
import { LoadEngine } from "../../node/engine/engine.ts";
import "../../node/tools/table.ts";
import { member, NOW, plan, runOf } from "../core/support.ts";
import { fullSummary } from "../summary/summaries.ts";
import { configOf } from "./support.ts";

const RUN = runOf(plan(1, 10, { scenarios: [{ ...plan(1, 10).scenarios[0], gracefulStopMs: 30_000 }] }), NOW);
const hits = { executor: "constant-arrival-rate", rate: 1, duration: "1s", flow: [{ get: "/" }] };
const textOf = (more = {}) => JSON.stringify({ name: "p", target: "http://127.0.0.1:9", scenarios: { hits }, ...more });
const gathered = (state, more = {}) => ({ kind: "summary", summary: fullSummary({ run: "r", state }), ...more });

/** Starts one of two members without load threads. Its core knows `RUN`, and responds to commands with `reply`. */
async function setUp(t, reply = () => gathered("finished")) {
  const [time, inputs] = [{ nowMs: NOW, preloadMs: 0 }, []];
  t.mock.method(SwarmClock.prototype, "localMs", () => time.nowMs);
  t.mock.method(LoadEngine.prototype, "prepare", async () => {});
  t.mock.method(LoadEngine.prototype, "preloadFlows", async () => (time.nowMs += time.preloadMs));
  const start = t.mock.method(Shell.prototype, "start", () => {});
  const agent = await Agent.start(checkConfig(configOf()), "");
  t.after(() => agent.close());
  const shell = start.mock.calls[0].this;
  const machine = Object.assign(shell.machine, {
    view: () => ({ members: [agent.member, "b"] }),
    memberShares: () => [agent.member, "b"].map((id) => ({ member: member(id), state: "alive" })),
    handle(input) {
      inputs.push(input);
      return input.token ? [{ kind: "reply", token: input.token, reply: reply(input) }] : (input.effects ?? []);
    },
  });
  Object.assign(machine.runs, { get: (id) => (id === "r" ? RUN : undefined), all: () => [RUN] });
  return { agent, machine, inputs, time, emit: (...effects) => shell.input({ effects }) };
}

it("an agent that leaves hands over its history, then its share, and keeps its engine until both are done", async (t) => {
  const { agent, inputs, emit } = await setUp(t);
  await agent.results.plan("r");
  const copied = Promise.withResolvers();
  t.mock.method(History.prototype, "handOver", () => copied.promise);
  const close = t.mock.method(LoadEngine.prototype, "close");
  const leaving = agent.leave();
  await nextTurn();
  assert.deepEqual(inputs, []);
  copied.resolve();
  await nextTurn();
  assert.deepEqual([inputs, close.mock.callCount()], [[{ kind: "leave" }], 0]);
  emit({ kind: "left" });
  await leaving;
  assert.equal(close.mock.callCount(), 1);
  await assert.rejects(agent.commands.stop("all"), /shutting down/);
});

it("the engine learns every lease, the swarm's time and the VUs that are passed to it", async (t) => {
  const { agent, emit } = await setUp(t);
  const told = [];
  for (const name of ["setLease", "setClockOffset", "takePass"])
    t.mock.method(LoadEngine.prototype, name, (...args) => told.push(args));
  emit(
    { kind: "lease", untilMs: NOW + 9, shareKeptSinceMs: 4 },
    { kind: "lease", untilMs: -Infinity, shareKeptSinceMs: 5 },
    { kind: "clock", offsetMs: -7 },
    { kind: "pass", pass: { run: "r" } },
  );
  assert.deepEqual(told, [[NOW + 9, 4], [-Infinity, 5], [-7], [{ run: "r" }]]);
  assert.equal(agent.results.runs()[0].state, "scheduled", "the agent itself keeps the swarm's time too");
});

it("the engine gets no load before the agent has the result of the setup", async (t) => {
  const { agent, emit } = await setUp(t);
  const { preparations, setupResults } = await agent.support();
  preparations.has = () => true;
  const held = t.mock.method(setupResults, "whenHeld", () => {});
  const assign = t.mock.method(LoadEngine.prototype, "assign", () => {});
  emit({ kind: "assign", assignment: { run: "r", plan: RUN.spec.plan } });
  assert.equal(assign.mock.callCount(), 0);
  held.mock.calls[0].arguments[1]();
  assert.equal(assign.mock.callCount(), 1);
});

it("no plan and no change of the rate is accepted without a quorum, whatever the plan says", async (t) => {
  const { agent, inputs } = await setUp(t, () => ({ kind: "noQuorum" }));
  for (const more of [{}, { onMinority: "hold" }, { start: { minAgents: 3 } }]) {
    await assert.rejects(agent.commands.publish(textOf(more), null), NoQuorumError);
    assert.equal(inputs.at(-1).needsQuorum, true);
  }
  await assert.rejects(agent.commands.scale("r", { factor: 0.5 }), NoQuorumError);
});

it("a run starts later if load threads are slow to start, but by at most 10 s", async (t) => {
  const { agent, inputs, time } = await setUp(t, () => ({ kind: "tooManyRuns" }));
  for (time.preloadMs of [3000, 60_000]) await agent.commands.publish(textOf(), null);
  assert.deepEqual(
    inputs.map(({ leadMs }) => leadMs),
    [6000, 10_000],
  );
});

it("a lone agent waits before a prepared run only if that has iterations which could be missed", async (t) => {
  const { agent, inputs } = await setUp(t, () => ({ kind: "tooManyRuns" }));
  const fixed = { executor: "shared-iterations", vus: 1, iterations: 1, flow: [{ get: "/" }] };
  for (const one of [fixed, hits])
    await agent.commands.publish(textOf({ setup: [{ get: "/" }], scenarios: { one } }), null);
  assert.deepEqual(
    inputs.map(({ leadMs }) => leadMs),
    [0, 400],
  );
});

it("the run of another plan is not returned for a key that was used again", async (t) => {
  const { agent } = await setUp(t, () => ({ kind: "published", run: RUN, created: false }));
  assert.deepEqual(await agent.commands.publish(textOf(), "key"), { ok: false, faults: [KEY_REUSED] });
});

it("a command joins a simultaneous run of its plan, unless the user has chosen the key", async (t) => {
  const { agent, machine } = await setUp(t, ({ kind, plan, planHash, document }) =>
    kind === "publish"
      ? { kind: "published", run: { spec: { id: "own", plan, planHash, document } }, created: true }
      : gathered("scheduled"),
  );
  machine.runs.preferredTo = () => RUN;
  assert.equal((await agent.commands.publish(textOf(), newJoinKey())).run.spec.id, "r");
  assert.equal((await agent.commands.publish(textOf(), "key")).run.spec.id, "own");
});

it("only a live summary shows a missing quorum or lacks tables, so a final one is the same everywhere", async (t) => {
  let state = "running";
  const { agent, machine } = await setUp(t, ({ tablesAtMs }) =>
    gathered(state, { isFolded: tablesAtMs !== undefined }),
  );
  machine.hasQuorum = () => false;
  const live = await agent.results.summary("r", 3);
  assert.deepEqual([live.noQuorum, live.tablesAtSeconds], [true, 3]);
  for (state of ["finished", "stopped", "aborted"]) {
    const { outcome: _outcome, ...final } = await agent.results.summary("r", 3);
    assert.deepEqual(final, gathered(state).summary);
  }
});

it("the history has the last word on an ended run, and the first verdict stays", async (t) => {
  let reply = gathered("running");
  const { agent } = await setUp(t, () => reply);
  await agent.results.plan("r");
  const stored = fullSummary({ run: "r", outcome: { exitCode: 111, headline: "", findings: [], byCommand: true } });
  t.mock.method(History.prototype, "settle", async () => ({ summary: stored, judgement: { outcome: stored.outcome } }));
  t.mock.method(History.prototype, "readOf", async () => ({ summary: stored }));
  t.mock.method(History.prototype, "read", async () => ({
    summary: fullSummary({ run: "r" }),
    judgement: { outcome: stored.outcome },
  }));
  const judge = t.mock.method(History.prototype, "judge", async () => {});
  assert.equal((await agent.results.summary("r")).state, "running");
  for (reply of [gathered("stopped"), { kind: "unknownRun" }])
    assert.deepEqual(await agent.results.summary("r"), stored);
  assert.deepEqual(await agent.results.summary("forgotten"), stored);
  await agent.results.judge("r", { outcome: { exitCode: 99 } });
  assert.equal(judge.mock.callCount(), 0);
});

it("a run is listed as running for as long as iterations outlast its planned end", async (t) => {
  let state;
  const { agent, time } = await setUp(t, () => gathered(state));
  time.nowMs += 15_000;
  for (state of ["running", "finished"]) assert.equal((await agent.results.gatheredRuns())[0].state, state);
});

it("a reader of the log gets each line once, also one that arrives late and the last of the run", async (t) => {
  const { agent, machine, time } = await setUp(t);
  let after = 0;
  const read = async (atMs, ...logged) => {
    time.nowMs = NOW + atMs;
    machine.logs = () => logged.map((ms) => ({ atMs: NOW + ms, member: "b" }));
    const { lines, next } = await agent.results.logs("r", after);
    after = next;
    return lines.map((line) => line.atMs - NOW);
  };
  assert.deepEqual(await read(2000, 500, 1200), [500]);
  assert.deepEqual(await read(2050, 500, 1200), []);
  assert.deepEqual(await read(10_001, 500, 1100, 1200, 9999), [1100, 1200, 9999]);
});
