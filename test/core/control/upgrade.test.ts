// Tests swarms whose members have different releases.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { plan } from "../support.ts";
import { Swarm } from "../swarm.ts";

function publish(swarm, id, name, start = {}) {
  const input = { kind: "publish", token: 1, document: "{}", planHash: name, keyHash: null };
  const effects = swarm.input(id, {
    ...input,
    plan: plan(10, 600, { name, start: { minAgents: 1, delayMs: 0, ...start } }),
  });
  return effects.find(({ kind }) => kind === "reply").reply.run.spec.id;
}

/** Starts agents one by one. Each drops the runs of newer releases, as the wire format does. */
function join(swarm, ids, level, seed) {
  for (const id of ids) {
    const { machine } = swarm.start(id, { level });
    const merge = machine.runs.merge.bind(machine.runs);
    machine.runs.merge = (run, nowMs) => (run.spec.level > level ? null : merge(run, nowMs));
    swarm.link(seed, id);
  }
  swarm.pass(10_000);
}

function leave(swarm, id) {
  swarm.input(id, { kind: "leave" });
  swarm.pass(10_000);
}

const controlOf = (swarm, id, run) => swarm.of(id).machine.runs.get(run).control;

describe("a swarm with members of two releases", () => {
  it("names the older members, and starts a new run only after the last of them has left", () => {
    const swarm = Swarm.of("cd", { level: 2 });
    join(swarm, "ab", 1, "c");
    const run = publish(swarm, "d", "new");
    for (const [id, outdated] of [
      ["a", ["a", "b"]],
      ["b", ["b"]],
    ]) {
      swarm.pass(10_000);
      assert.deepEqual([controlOf(swarm, "d", run).startAtMs, swarm.of("d").machine.outdated()], [null, outdated]);
      leave(swarm, id);
    }
    assert.notEqual(controlOf(swarm, "d", run).startAtMs, null);
    assert.deepEqual(swarm.of("d").machine.outdated(), []);
  });

  it("lets a run wait that is published to an older member too", () => {
    const swarm = Swarm.of("ab", { level: 1 });
    join(swarm, "c", 2, "a");
    const run = publish(swarm, "a", "old");
    swarm.pass(10_000);
    assert.equal(controlOf(swarm, "c", run).startAtMs, null);
    for (const id of "ab") leave(swarm, id);
    assert.notEqual(controlOf(swarm, "c", run).startAtMs, null);
  });

  it("gives no queued run its turn", () => {
    const swarm = Swarm.of("ab", { level: 1 });
    const first = publish(swarm, "a", "first");
    swarm.pass(1000);
    const queued = publish(swarm, "a", "queued", { queue: true });
    join(swarm, "c", 2, "a");
    swarm.input("a", { kind: "stop", token: 2, run: first });
    swarm.pass(120_000);
    assert.equal(controlOf(swarm, "c", queued).turnAtMs, undefined);
    for (const id of "ab") leave(swarm, id);
    swarm.pass(30_000);
    assert.notEqual(controlOf(swarm, "c", queued).turnAtMs, undefined);
  });
});
