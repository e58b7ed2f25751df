// Tests swarms in which some agents have a lower protocol level than a run needs.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { plan } from "../support.ts";
import { Swarm } from "../swarm.ts";

function publish(swarm, id, name, more = {}, minAgents = 1) {
  const input = { kind: "publish", token: 1, document: "{}", planHash: name, keyHash: null, ...more };
  const effects = swarm.input(id, { ...input, plan: plan(10, 600, { name, start: { minAgents, delayMs: 0 } }) });
  return effects.find(({ kind }) => kind === "reply").reply;
}

/** Starts agents one by one. Like the first release, an agent of level 0 drops the runs that need a higher level. */
function join(swarm, ids, level, seed) {
  for (const id of ids) {
    const { machine } = swarm.start(id, { level });
    const merge = machine.runs.merge.bind(machine.runs);
    machine.runs.merge = (run, nowMs) => ((run.spec.level ?? 0) > level ? null : merge(run, nowMs));
    swarm.link(seed, id);
  }
  swarm.pass(10_000);
}

describe("a swarm with older agents", () => {
  it("refuses only the plans that need a higher level, and names the members that lack it", () => {
    const swarm = Swarm.of("ab", { level: 2 });
    join(swarm, "c", 1, "a");
    join(swarm, "d", 0, "a");
    assert.deepEqual(publish(swarm, "a", "two", { level: 2 }), { kind: "needsUpgrade", members: ["c", "d"] });
    assert.deepEqual(publish(swarm, "a", "one", { level: 1 }), { kind: "needsUpgrade", members: ["d"] });
    assert.equal(publish(swarm, "a", "zero").kind, "published");
  });

  it("stops pulling state although they lack a run, and still repairs the runs that they can read", () => {
    const swarm = Swarm.of("ab", { level: 1 });
    publish(swarm, "a", "new", { level: 1 });
    join(swarm, "c", 0, "a");
    for (const agent of swarm.agents.values()) agent.effects.length = 0;
    swarm.pass(10_000);
    const pulls = [...swarm.agents.values()].flatMap((agent) => agent.sent().filter(({ pull }) => pull));
    assert.deepEqual([swarm.views().length, pulls.length], [1, 0]);

    swarm.partition("c");
    const { run } = publish(swarm, "a", "old");
    swarm.heal();
    swarm.pass(5000);
    assert.deepEqual(swarm.of("c").machine.runs.all(), [run]);
  });

  it("starts a waiting run once enough agents can run it, even if the first member cannot", () => {
    const swarm = Swarm.of("b", { level: 1 });
    const { id } = publish(swarm, "b", "new", { level: 1 }, 2).run.spec;
    const startAtMs = () => swarm.of("b").machine.runs.get(id).control.startAtMs;
    join(swarm, "a", 0, "b");
    assert.equal(startAtMs(), null);
    join(swarm, "c", 1, "a");
    assert.notEqual(startAtMs(), null);
  });

  it("sends a stop directly to an agent whose neighbours are all too old to forward it", () => {
    const swarm = Swarm.of("abc", { level: 1 });
    const { id } = publish(swarm, "a", "new", { level: 1 }).run.spec;
    join(swarm, "defghijklmnopqrstuvwxyz", 0, "a");
    const far = [..."abc"].flatMap((one) => [..."abc"].map((other) => [one, other]));
    const isAlone = (one) => swarm.of(one).wanted.every((peer) => peer > "c");
    const [from, to] = far.find(([one, other]) => one !== other && isAlone(other));
    const effects = swarm.input(from, { kind: "stop", token: 2, run: id });
    assert.ok(effects.some((effect) => effect.to === to && effect.frame.runs?.[0].control.stopReason === "stopped"));
  });
});
