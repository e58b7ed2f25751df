// Tests `agent --publish`: which agent publishes the plan and when, and that no agent runs the plan on its own.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { checkPlanAtStart, publishAtStart } from "../../node/agent/publish-at-start.ts";
import { KEY_SPENT, NoQuorumError } from "../../node/agent/refusals.ts";
import { idAtStart, type PlanAtStart, stopBeforeStart } from "../../node/agent/stop-at-start.ts";
import type { Diagnostic } from "../../node/common/diagnostic.ts";
import { PROTOCOL_LEVEL } from "../../node/core/view/levels.ts";
import { parsePlan } from "../../node/plan/parse.ts";
import "../../node/tools/table.ts";

function planOf(minAgents: number, duration = "1s"): PlanAtStart {
  const hits = { executor: "constant-arrival-rate", rate: 1, duration, flow: [{ get: "/" }] };
  const text = JSON.stringify({ name: "p", target: "http://127.0.0.1:9", start: { minAgents }, scenarios: { hits } });
  const parsed = parsePlan(text);
  assert.ok(parsed.ok);
  return parsed;
}

const withParts = (agent) => Object.assign(agent, { commands: agent, results: agent });

/** Creates a fake agent that sees each of `views` in turn and then stays on the last one. */
function agentThatSees(views: readonly (readonly string[])[], faults: readonly Diagnostic[] | null = null) {
  const left = [...views];
  const published: (string | null)[] = [];
  const errors: unknown[] = [];
  const agent = {
    member: "me",
    log: { info: () => {}, error: (what: unknown) => errors.push(what) },
    storedStates: async () => [],
    records: () => [],
    storedRunsOf: async () => [],
    members: () => (left.length > 1 ? left.shift()! : left[0]!).map((id) => ({ id })),
    publish: async (_document: string, key: string | null) => {
      published.push(key);
      return faults !== null ? { ok: false, faults } : { ok: true, run: { spec: { id: "p-1" } }, created: true };
    },
  };
  return { agent: withParts(agent), published, errors };
}

describe("a plan given with --publish", () => {
  it("is rejected if it needs only one agent, because every agent would run it alone", () => {
    assert.throws(() => checkPlanAtStart(planOf(1)), { code: "CONFIG_INVALID", hint: /start: \{ minAgents: N \}/ });
    checkPlanAtStart(planOf(2));
  });

  it("is published by the first member once enough agents have joined", async () => {
    const { agent, published } = agentThatSees([["me"], ["me", "you"]]);
    assert.equal(await publishAtStart(agent, planOf(2), new AbortController().signal), "p-1");
    assert.equal(published.length, 1);
  });

  it("is published only after an upgrade, with one warning that names the older members", async () => {
    const { agent, published } = agentThatSees([]);
    const warnings = [];
    let members = [
      { id: "me" },
      ...Array.from({ length: 300 }, (_, i) => ({ name: `agent-${100 + i}`, outdated: true })),
    ];
    Object.assign(agent, { members: () => members, runs: () => [] });
    agent.log.warn = (text) => {
      warnings.push([text, published.length]);
      members = [{ id: "me" }, { id: "you" }];
    };
    assert.equal(await publishAtStart(agent, planOf(2), new AbortController().signal), "p-1");
    assert.deepEqual([warnings.length, warnings[0][1]], [1, 0]);
    assert.match(warnings[0][0], /upgrade of agent-100, .*-109 and 290 more$/);
  });

  for (const [change, edit, isPublished] of [
    ["only its compiled code differs", {}, false],
    ["a variable differs", { env: { A: "b" } }, true],
    ["its sources differ", { options: { sourcesHash: "edited" } }, true],
  ])
    it(`is ${isPublished ? "published when the last release's run has ended" : "not published again"} if ${change}`, async () => {
      const scriptOf = (more) => {
        const script = { bundle: "code", env: { A: "a" }, options: { sourcesHash: "s" }, ...more };
        const files = { code: { sha256: "0".repeat(64), sizeBytes: 1 } };
        const scenarios = { s: { executor: "constant-vus", vus: 1, duration: "1m", exec: "default" } };
        return parsePlan(JSON.stringify({ name: "p", start: { minAgents: 2 }, script, files, scenarios }));
      };
      const earlier = scriptOf({ metrics: { ofOlderRelease: "rate" } });
      const id = idAtStart(earlier);
      const { agent, published } = agentThatSees([["me", "you"]]);
      let state = "running";
      agent.records = () => [{ spec: { ...earlier, id, level: PROTOCOL_LEVEL - 1 } }];
      agent.runs = () => [{ run: id, state }];
      agent.log.warn = () => {
        assert.deepEqual(published, []);
        state = "finished";
      };
      const run = await publishAtStart(agent, scriptOf(edit), new AbortController().signal);
      assert.deepEqual([run, published.length, state], isPublished ? ["p-1", 1, "finished"] : [id, 0, "finished"]);
    });

  it("gets the same key on every agent, and a different key than other plans", async () => {
    const keys: (string | null)[] = [];
    for (const plan of [planOf(2), planOf(2), planOf(3)]) {
      const { agent, published } = agentThatSees([["me", "you", "she"]]);
      await publishAtStart(agent, plan, new AbortController().signal);
      keys.push(...published);
    }
    assert.equal(keys[0], keys[1]);
    assert.notEqual(keys[0], keys[2]);
    assert.notEqual(keys[0], null);
  });

  it("is not published while there are too few agents or another agent is first", async () => {
    for (const view of [["me"], ["her", "me"]]) {
      const { agent, published } = agentThatSees([view]);
      const leaving = new AbortController();
      const waiting = publishAtStart(agent, planOf(2), leaving.signal);
      leaving.abort();
      await assert.rejects(waiting, { name: "AbortError" });
      assert.deepEqual(published, []);
    }
  });

  for (const hasRun of [false, true])
    it(`causes ${hasRun ? "no" : "one"} warning if the first member has ${hasRun ? "" : "not "}published it`, async () => {
      const { agent } = agentThatSees([
        ["her", "me"],
        ["her", "me"],
        ["me", "you"],
      ]);
      const warnings = [];
      agent.log.warn = (text) => warnings.push(text);
      agent.runs = () => (hasRun ? [{ run: idAtStart(planOf(2)) }] : []);
      await publishAtStart(agent, planOf(2), new AbortController().signal, 0);
      assert.equal(warnings.length, hasRun ? 0 : 1);
      if (!hasRun) assert.match(warnings[0], /has no run in this swarm, because only the first member, her, publishes/);
    });

  it("is published by the next member if the first one leaves", async () => {
    const { agent, published } = agentThatSees([
      ["her", "me", "you"],
      ["me", "you"],
    ]);
    await publishAtStart(agent, planOf(2), new AbortController().signal);
    assert.equal(published.length, 1);
  });

  it("is published once the agent has a quorum, with one warning until then", async () => {
    const { agent, published } = agentThatSees([["me", "you"]]);
    const warnings = [];
    agent.log.warn = (text) => warnings.push(text);
    const { publish } = agent;
    let refusals = 2;
    agent.publish = (...args) =>
      refusals-- > 0 ? Promise.reject(new NoQuorumError("the plan was not published")) : publish(...args);
    assert.equal(await publishAtStart(agent, planOf(2), new AbortController().signal), "p-1");
    assert.deepEqual([published.length, warnings.length], [1, 1]);
  });

  for (const [duration, state, isRepeated] of [
    ["1s", "finished", true],
    ["1s", "stopped", false],
    ["forever", "finished", false],
  ])
    it(`is ${isRepeated ? "repeated" : "kept stopped"} if its run of ${duration} is stored as ${state}`, async () => {
      const own = planOf(2, duration);
      const { agent, published } = agentThatSees([["me", "you"]]);
      const stopped = [];
      agent.log.warn = () => {};
      agent.storedStates = async () => [state];
      agent.runs = () => [{ run: idAtStart(own), state: "running" }];
      agent.stop = (run) => stopped.push(run);
      await publishAtStart(agent, own, new AbortController().signal);
      assert.deepEqual([published.length, stopped], isRepeated ? [1, []] : [0, [idAtStart(own)]]);
    });

  it("is not published after a stop that the swarm could not record", async () => {
    const own = planOf(2);
    const { agent, published } = agentThatSees([["me", "you"]]);
    Object.assign(agent, { stopOfOwnPlan: {}, log: { warn() {} }, runs: () => [{ run: idAtStart(own) }], stop() {} });
    await publishAtStart(agent, own, new AbortController().signal);
    assert.deepEqual(published, []);
  });

  it("is not interrupted after a graceful stop, whether or not the run's record has that stop yet", async () => {
    const own = planOf(2);
    const { agent } = agentThatSees([["her", "me"]]);
    const stops = [];
    Object.assign(agent, {
      stopOfOwnPlan: { isGraceful: true },
      log: { warn() {} },
      stop: (_, how) => stops.push(how),
    });
    for (const state of ["running", "stopped"]) {
      agent.runs = () => [{ run: idAtStart(own), state }];
      await publishAtStart(agent, own, new AbortController().signal);
    }
    assert.deepEqual(stops, [{ isGraceful: true }]);
  });

  it("is stopped if a stop comes while it is being published", async () => {
    const { agent, published } = agentThatSees([["me", "you"]]);
    const stopped = [];
    Object.defineProperty(agent, "stopOfOwnPlan", { get: () => (published.length > 0 ? {} : undefined) });
    Object.assign(agent, { runs: () => [{ run: "p-1", state: "scheduled" }], stop: (run) => stopped.push(run) });
    await publishAtStart(agent, planOf(2), new AbortController().signal);
    assert.deepEqual(stopped, ["p-1"]);
  });

  it("becomes a stopped run if a stop comes while it waits for agents", async () => {
    const own = planOf(2);
    const { agent, published } = agentThatSees([["me"]]);
    Object.assign(agent, { runs: () => [], stop: async (run) => ({ stopped: [run] }) });
    assert.deepEqual([await stopBeforeStart(agent, own, {}), published.length], [[idAtStart(own)], 1]);
    agent.publish = () => Promise.reject(new NoQuorumError("the plan was not published"));
    assert.equal(await stopBeforeStart(agent, own, {}), null);
  });

  it("logs a rejection without ending the agent, and logs nothing if its run ended long ago", async () => {
    const other: Diagnostic = { ...KEY_SPENT, message: "too many runs" };
    for (const [diagnostic, calls] of [
      [other, 1],
      [KEY_SPENT, 0],
    ] as const) {
      const { agent, errors } = agentThatSees([["me", "you"]], [diagnostic]);
      assert.equal(await publishAtStart(agent, planOf(2), new AbortController().signal), null);
      assert.equal(errors.length, calls);
    }
  });
});
