// Tests that a run starts, and a newcomer joins, only when the load threads have started, and that neither waits forever.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MAX_JOIN_WAIT_MS, MAX_URGENT_JOIN_WAIT_MS, MAX_THREAD_START_WAIT_MS } from "../../../node/core/limits.ts";
import { scriptPlan } from "../phases/solo.ts";
import { plan, scenarioTotals, snapshot, totals } from "../support.ts";
import { Swarm } from "../swarm.ts";

const longScript = scriptPlan({ setupTimeoutMs: null, teardownTimeoutMs: null });
const COLD = { startsCold: true };
const PUBLISH = { kind: "publish", token: 1, document: "{}", planHash: "hash", keyHash: null, needsQuorum: true };

/** Answers the requests that the shells of these agents have had so far. */
function warm(swarm, ids, refusal = null) {
  for (const id of ids)
    for (const { kind, run } of Array.from(swarm.of(id).effects)) {
      if (kind === "preload") swarm.input(id, { kind: "preloaded", run });
      if (kind === "prepare") swarm.input(id, { kind: "prepared", run, refusal });
    }
}

/** Publishes a plan, and returns a function that gives the time from now until its start. */
function publish(swarm, of = plan(10, 600)) {
  const { nowMs } = swarm;
  swarm.input("a", { ...PUBLISH, plan: of });
  return () => (swarm.of("a").assignment?.startAtMs ?? Infinity) - nowMs;
}

describe("the start of a plan of flows", () => {
  it("is no later than the usual lead if the threads have started soon", () => {
    const swarm = Swarm.of("abc", COLD);
    const leadMs = publish(swarm);
    swarm.pass(400);
    assert.equal(leadMs(), Infinity);
    warm(swarm, "bc");
    swarm.pass(500);
    assert.ok(leadMs() < 2010, `${leadMs()}`);
  });

  it("waits for the slowest member", () => {
    const swarm = Swarm.of("abc", COLD);
    const leadMs = publish(swarm);
    swarm.pass(6000, () => warm(swarm, "b"));
    swarm.pass(2000, () => warm(swarm, "c"));
    assert.ok(leadMs() > 8000 && leadMs() < 9000, `${leadMs()}`);
  });

  it("waits for a bounded time", () => {
    const swarm = Swarm.of("abc", COLD);
    const leadMs = publish(swarm);
    swarm.pass(MAX_THREAD_START_WAIT_MS + 500);
    assert.equal(Math.round(leadMs() / 100) * 100, MAX_THREAD_START_WAIT_MS + 2000);
  });

  it("waits neither for a member that does not know the query nor for one that has crashed", () => {
    const swarm = Swarm.of("abc", COLD);
    swarm.start("d");
    swarm.link("a", "d");
    swarm.pass(5000);
    const leadMs = publish(swarm);
    swarm.pass(200, () => warm(swarm, "b"));
    swarm.crash("c");
    swarm.pass(3000);
    assert.ok(leadMs() < 3000, `${leadMs()}`);
  });
});

it("a member that missed the start of a script is named as not ready only until it has sent load", () => {
  const swarm = Swarm.of("abc", COLD);
  publish(swarm, longScript);
  swarm.pass(9000, () => warm(swarm, "ab"));
  const { run } = swarm.of("a").assignment;
  const reasons = () => {
    swarm.input("a", { kind: "summarise", token: 2, run });
    swarm.pass(100);
    const { summary } = swarm.of("a").effects.findLast(({ kind }) => kind === "reply").reply;
    return (summary.unready ?? []).map(({ agent, reason }) => `${agent}: ${reason}`).join();
  };
  assert.match(reasons(), /^c: it was still fetching/);
  warm(swarm, "c");
  assert.match(reasons(), /^c: it became ready after the start/);
  const sent = totals({ scenarios: [scenarioTotals({ scheduled: 1, started: 1 })] });
  swarm.input("c", { kind: "report", snapshot: snapshot("c", 1, { run, totals: sent }) });
  assert.equal(reasons(), "");
});

describe("a newcomer", () => {
  function joining(ids, of) {
    const swarm = Swarm.of(ids, COLD);
    publish(swarm, of);
    swarm.pass(4000, () => warm(swarm, ids));
    swarm.start("n", COLD);
    swarm.link("a", "n");
    return { swarm, isMember: () => swarm.of("a").view().includes("n") };
  }

  for (const [kind, of] of [
    ["a plan of flows", plan(10, 600)],
    ["a script", longScript],
  ])
    it(`gets its share of ${kind} soon after it is ready, and the others send all load until then`, () => {
      const { swarm, isMember } = joining("abc", of);
      const isWhole = () => assert.ok(Math.abs(swarm.offered() - 1) < 1e-6, `${swarm.offered()}`);
      swarm.pass(10_000, isWhole);
      assert.equal(isMember(), false);
      warm(swarm, "n");
      swarm.pass(3000, isWhole);
      assert.ok(swarm.of("n").offered(swarm.nowMs) > 0.24);
    });

  it("joins at once if only a member can become ready, and the others send all load until it is", () => {
    const { swarm, isMember } = joining("abc", { ...longScript, waitsForCommand: true });
    const isWhole = () => assert.ok(Math.abs(swarm.offered() - 1) < 1e-6, `${swarm.offered()}`);
    swarm.pass(4000, isWhole);
    assert.equal(isMember(), true);
    warm(swarm, "n");
    swarm.pass(8000, isWhole);
    assert.ok(swarm.of("n").offered(swarm.nowMs) > 0.24);
  });

  it("joins at once if it refuses the run", () => {
    const { swarm, isMember } = joining("abc", longScript);
    swarm.pass(2000, () => warm(swarm, "n", "scripts are not allowed"));
    assert.equal(isMember(), true);
  });

  for (const [ids, maxMs] of [
    ["ab", MAX_JOIN_WAIT_MS],
    ["a", MAX_URGENT_JOIN_WAIT_MS],
  ])
    it(`joins ${ids.length} members after ${maxMs} ms even if it is not ready`, () => {
      const { swarm, isMember } = joining(ids, longScript);
      swarm.pass(maxMs - 500);
      assert.equal(isMember(), false);
      swarm.pass(2500);
      assert.equal(isMember(), true);
    });
});
