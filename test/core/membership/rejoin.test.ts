// Tests an idle agent that founds a new lineage during a partition and then meets its old swarm, which needs it for a
// majority.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DAMPING, DISSOLVE_MS, PULL_APART_EVERY_MS } from "../../../node/core/limits.ts";
import { plan } from "../support.ts";
import { Swarm } from "../swarm.ts";

/** Returns a swarm of three in which `c` was partitioned, a run was then published at `a`, and `b` crashed. */
function stranded(): Swarm {
  const swarm = Swarm.of("abc");
  swarm.partition("c");
  swarm.input("a", { kind: "publish", token: 1, plan: plan(10, 120), document: "{}", planHash: "hash", keyHash: null });
  swarm.pass(100);
  swarm.crash("b");
  swarm.pass(2 * DISSOLVE_MS);
  return swarm;
}

describe("an agent that founded a new lineage and left its old swarm without a majority", () => {
  it("is alone in its view, and the old swarm generates no load", () => {
    const swarm = stranded();
    assert.equal(swarm.of("c").view(), "1:c");
    assert.equal(swarm.offered(), 0);
  });

  it("rejoins when the partition heals, and the run continues at exactly its full rate", () => {
    const swarm = stranded();
    swarm.heal();
    let max = 0;
    swarm.pass(15_000, () => (max = Math.max(max, swarm.offered())));
    assert.equal(swarm.views().length, 1);
    assert.match(swarm.of("c").view(), /:ac$/);
    assert.equal(swarm.offered(), 1);
    assert.equal(max, 1);
    assert.ok(swarm.of("c").offered(swarm.nowMs) > 0.4);
  });

  it("rejoins a former peer that has a run, even after following another lineage in between", () => {
    // `x` starts first, so `a` will follow its lineage.
    const swarm = new Swarm();
    for (const id of "xab") {
      swarm.start(id);
      swarm.pass(10);
    }
    swarm.link("a", "b");
    swarm.pass(15_000);
    swarm.partition("b");
    swarm.input("b", {
      kind: "publish",
      token: 1,
      plan: plan(10, 120),
      document: "{}",
      planHash: "hash",
      keyHash: null,
    });
    swarm.pass(8000);
    assert.equal(swarm.of("a").view(), "3:a");
    swarm.link("a", "x");
    swarm.pass(8000);
    assert.match(swarm.of("a").view(), /:ax$/);
    swarm.heal();
    for (const id of "ax") swarm.link("b", id);
    swarm.pass(15_000);
    assert.deepEqual(swarm.views(), ["4:abx"]);
    assert.equal(swarm.offered(), 1);
  });

  for (const [latencyMs, offers] of [
    [60, true],
    [240, true],
    [280, false],
  ] as const) {
    it(`${offers ? "generates its share in the old swarm's time" : "generates no load, because swarm time is too uncertain,"} at a latency of ${latencyMs} ms`, () => {
      const swarm = stranded();
      swarm.latencyMs = latencyMs;
      swarm.heal();
      const errorsMs: number[] = [];
      swarm.pass(15_000, () => {
        const { nowMs } = swarm;
        if (swarm.of("c").offered(nowMs) > 0)
          errorsMs.push(Math.abs(swarm.of("c").swarmMs(nowMs) - swarm.of("a").swarmMs(nowMs)));
      });
      assert.equal(errorsMs.length > 0, offers);
      assert.ok(Math.max(0, ...errorsMs) < 5, `${Math.max(...errorsMs)} ms`);
    });
  }
});

describe("newcomers", () => {
  for (const [before, ids] of [
    ["alone", []],
    ["in a swarm of their own", ["b", "c"]],
  ] as const) {
    it(`that were ${before} return to a run whose majority they form if they were partitioned during admission`, () => {
      const swarm = new Swarm();
      for (const id of ids) swarm.start(id);
      if (ids.length > 0) swarm.link("b", "c");
      swarm.pass(15_000);
      swarm.start("a");
      swarm.pass(1000);
      swarm.input("a", {
        kind: "publish",
        token: 1,
        plan: plan(10, 300),
        document: "{}",
        planHash: "hash",
        keyHash: null,
      });
      swarm.pass(5000);
      for (const id of "bc") {
        if (!swarm.agents.has(id)) swarm.start(id);
        swarm.link("a", id);
      }
      while (swarm.of("a").view() === "1:a") swarm.pass(1, () => {}, 1);
      swarm.partition("a");
      swarm.pass(12_000);
      swarm.heal();
      for (const id of "bc") swarm.link("a", id);
      swarm.pass(15_000);
      assert.equal(swarm.offered(), 1);
    });
  }

  it("rarely pull state from a busy swarm that has no majority", () => {
    const swarm = Swarm.of("abcde");
    swarm.input("a", {
      kind: "publish",
      token: 1,
      plan: plan(10, 300),
      document: "{}",
      planHash: "hash",
      keyHash: null,
    });
    swarm.pass(5000);
    for (const id of "cde") swarm.crash(id);
    for (const id of "fgh") {
      swarm.start(id);
      for (const to of "ab") swarm.link(to, id);
    }
    swarm.pass(40_000);
    for (const { effects } of swarm.agents.values()) effects.length = 0;
    swarm.pass(20_000);
    const pulls = [..."fgh"].map(
      (id) =>
        swarm
          .of(id)
          .sent()
          .filter(({ pull }) => pull === true).length,
    );
    assert.ok(Math.max(...pulls) <= 2 * Math.ceil(20_000 / PULL_APART_EVERY_MS), pulls.join());
  });
});

describe("a member that switches from its idle swarm to a busy one", () => {
  it("does not delay a run that is published in its old swarm at the same moment", () => {
    const swarm = Swarm.of("abcde");
    for (const id of "xyz") {
      swarm.start(id);
      if (id !== "x") swarm.link("x", id);
    }
    swarm.pass(15_000);
    const publish = (id: string, name: string) =>
      swarm.input(id, {
        kind: "publish",
        token: 1,
        plan: plan(10, 120, { name }),
        document: "{}",
        planHash: name,
        keyHash: null,
      });
    publish("x", "theirs");
    swarm.pass(100);
    swarm.link("e", "x");
    const lineage = (id: string) => swarm.of(id).machine.view().lineage;
    // The loop stops before `e` can tell the other members about the busy swarm.
    for (let ms = 0; lineage("e") !== lineage("x") && ms < 1000; ms++) swarm.pass(1);
    assert.equal(lineage("e"), lineage("x"));
    publish("a", "ours");
    const offered = () => [..."abcd"].reduce((sum, id) => sum + swarm.of(id).offered(swarm.nowMs), 0);
    let max = 0;
    swarm.pass(3000, () => (max = Math.max(max, offered())));
    assert.ok(offered() > 0.999, `${offered()}`);
    assert.ok(max < 1.001, `${max}`);
  });
});

describe("an idle agent that is delayed by flap damping", () => {
  it("rejoins its swarm as soon as it may and does not found a new lineage", () => {
    const swarm = Swarm.of("abcd");
    const { lineage } = swarm.of("c").machine.view();
    for (let loss = 0; loss < DAMPING.free + 3; loss++) {
      swarm.partition("c");
      while (swarm.of("a").view().includes("c")) swarm.pass(50);
      swarm.heal();
      swarm.pass(DAMPING.maxMs + 2000, () => assert.equal(swarm.of("c").machine.view().lineage, lineage));
      assert.deepEqual(
        swarm.views().map((view) => view.split(":")[1]),
        ["abcd"],
      );
    }
  });
});
