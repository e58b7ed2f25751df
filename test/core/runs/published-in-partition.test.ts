// Tests runs that are published or stopped during a partition. All agents must agree on them once it heals.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { In } from "../../../node/core/events.ts";
import { MAX_PLAN_CHARACTERS } from "../../../node/core/limits.ts";
import type { RunRecord } from "../../../node/core/records.ts";
import { plan } from "../support.ts";
import { Swarm } from "../swarm.ts";

const LONG = plan(10, 300);

function publish(swarm: Swarm, id: string, keyHash: string | null = null, of = LONG, document = "{}"): RunRecord {
  const input: In = { kind: "publish", token: 1, plan: of, document, planHash: JSON.stringify(of), keyHash };
  const reply = swarm.input(id, input).flatMap((effect) => (effect.kind === "reply" ? [effect.reply] : []))[0];
  assert.ok(reply?.kind === "published");
  return reply.run;
}

/** Returns a run's control register and asserts that it is the same on every agent. */
function known(swarm: Swarm, run: RunRecord) {
  const all = [...swarm.agents.values()].map(({ machine }) => machine.runs.get(run.spec.id)?.control);
  for (const one of all) assert.deepEqual(one, all[0]);
  return all[0]!;
}

/**
 * Returns a swarm of five in which e is partitioned just before a run id boundary, so that publishing a plan again soon
 * gives another id.
 */
function partitioned(): Swarm {
  const swarm = Swarm.of("abcde");
  swarm.pass(1500 + 2000 - (swarm.nowMs % 2000));
  swarm.partition("e");
  return swarm;
}

function heal(swarm: Swarm): void {
  swarm.heal();
  for (const id of "abcd") swarm.link(id, "e");
}

/** Returns two swarms of two agents that have not met. The time of the second is `aheadMs` ahead. */
function twoSwarms(aheadMs: number): Swarm {
  const swarm = new Swarm();
  for (const [one, other, clockMs] of [
    ["a", "b", 0],
    ["x", "y", aheadMs],
  ] as const) {
    for (const id of [one, other]) swarm.start(id, { clockMs });
    swarm.link(one, other);
  }
  swarm.pass(15_000);
  return swarm;
}

describe("a plan published at a partitioned agent and then at another agent", () => {
  it("starts two runs, one of which is stopped with its results kept once both are known", () => {
    const swarm = partitioned();
    const runs = [publish(swarm, "e")];
    swarm.pass(1000);
    runs.push(publish(swarm, "a"));
    swarm.pass(8000);
    heal(swarm);
    swarm.pass(15_000);
    const [first, second] = runs.map((run) => known(swarm, run));
    assert.equal(first!.stopReason, null);
    assert.ok(second!.stopAtMs! > second!.startAtMs! + 5000, "the run is stopped, not withdrawn");
  });

  it("has one of its two runs stopped even if the first member dies before it knows both", () => {
    const swarm = Swarm.of("abcde");
    swarm.pass(1500 + 2000 - (swarm.nowMs % 2000));
    swarm.partition("e");
    const runs = [publish(swarm, "e")];
    swarm.pass(1000);
    runs.push(publish(swarm, "b"));
    swarm.pass(8000);
    swarm.of("a").isUp = false;
    swarm.pass(300);
    swarm.heal();
    for (const id of "bcd") swarm.link(id, "e");
    swarm.pass(300);
    swarm.crash("a");
    swarm.pass(15_000);
    assert.equal(
      runs.filter(({ spec }) => swarm.of("b").machine.runs.get(spec.id)!.control.stopAtMs === null).length,
      1,
    );
  });

  it("ends up with one start time under a key, even if both start times have passed", () => {
    const swarm = partitioned();
    const run = publish(swarm, "e", "feedfacefeed");
    swarm.pass(3000);
    assert.equal(publish(swarm, "a", "feedfacefeed").spec.id, run.spec.id);
    swarm.pass(6000);
    heal(swarm);
    swarm.pass(15_000);
    assert.equal(known(swarm, run).startAtMs, run.control.startAtMs);
  });
});

describe("two plans published at once under one key", () => {
  it("become one run, for which all agents use the same plan with that plan's start time", () => {
    const swarm = Swarm.of("abc");
    const [late, soon] = [plan(10, 30, { start: { minAgents: 1, delayMs: 10_000 } }), plan(999, 30)];
    const run = publish(swarm, "a", "feedfacefeed", late);
    swarm.pass(0.5);
    publish(swarm, "b", "feedfacefeed", soon);
    swarm.pass(1000);
    for (const { assignment } of swarm.agents.values())
      assert.deepEqual([assignment?.plan, assignment?.startAtMs], [late, run.control.startAtMs]);
  });

  it("stay separate if they started in a partition, without causing repeated state pulls", () => {
    const swarm = partitioned();
    publish(swarm, "e", "feedfacefeed", plan(10, 300));
    swarm.pass(1000);
    publish(swarm, "a", "feedfacefeed", plan(20, 300));
    swarm.pass(8000);
    heal(swarm);
    swarm.pass(10_000);
    for (const { effects } of swarm.agents.values()) effects.length = 0;
    swarm.pass(10_000);
    assert.deepEqual(
      [...swarm.agents.values()].flatMap((agent) => agent.sent()).filter(({ pull }) => pull === true),
      [],
    );
  });
});

describe("two runs published at once when the limit allows only one more", () => {
  it("are both accepted by all agents", () => {
    const swarm = Swarm.of("abcd");
    const large = (id: string, name: string, part: number) =>
      publish(swarm, id, null, plan(10, 300, { name }), "x".repeat(part * MAX_PLAN_CHARACTERS));
    large("a", "before", 0.5);
    swarm.pass(1000);
    const both = [large("a", "one", 0.4), large("c", "two", 0.4)];
    swarm.pass(5000);
    for (const run of both) assert.notEqual(known(swarm, run).startAtMs, null);
  });

  it("do not cause repeated state pulls by an agent that joins after they end", () => {
    const swarm = Swarm.of("abcd");
    const large = (id: string, name: string, part: number) =>
      publish(swarm, id, null, plan(10, 10, { name }), "x".repeat(part * MAX_PLAN_CHARACTERS));
    large("a", "before", 0.5);
    swarm.pass(1000);
    for (const [id, name] of [
      ["a", "one"],
      ["c", "two"],
    ] as const)
      large(id, name, 0.4);
    swarm.pass(16_000);
    swarm.start("e");
    swarm.link("a", "e");
    swarm.pass(5000);
    for (const { effects } of swarm.agents.values()) effects.length = 0;
    swarm.pass(20_000);
    assert.deepEqual(
      [...swarm.agents.values()].flatMap((agent) => agent.sent()).filter(({ pull }) => pull === true),
      [],
    );
  });
});

describe("stopping", () => {
  it("on both sides of a partition gives all agents the earlier stop time", () => {
    for (const first of "ae") {
      const swarm = Swarm.of("abcde");
      const run = publish(swarm, "a");
      swarm.pass(5000);
      swarm.partition("e");
      swarm.pass(300);
      const { nowMs } = swarm;
      swarm.input(first, { kind: "stop", token: 2, run: run.spec.id });
      swarm.pass(500);
      swarm.input(first === "a" ? "e" : "a", { kind: "stop", token: 2, run: run.spec.id });
      swarm.pass(300);
      heal(swarm);
      swarm.pass(5000);
      assert.ok(Math.abs(known(swarm, run).stopAtMs! - nowMs) < 5);
    }
  });

  it("all runs also stops those of another swarm, which would otherwise absorb the freed agents", () => {
    const swarm = twoSwarms(0);
    const runs = [
      publish(swarm, "a", null, plan(10, 300, { name: "one" })),
      publish(swarm, "x", null, plan(10, 300, { name: "two" })),
    ];
    swarm.pass(5000);
    swarm.link("a", "x");
    swarm.pass(5000);
    swarm.input("b", { kind: "stop", token: 2, run: "all" });
    swarm.pass(5000);
    for (const run of runs) assert.equal(known(swarm, run).stopReason, "stopped");
    assert.equal(swarm.offered(), 0);
  });

  for (const aheadMs of [-60_000, 60_000])
    it(`a run of another swarm whose time is ahead by ${aheadMs} ms ends it at once`, () => {
      const swarm = twoSwarms(aheadMs);
      publish(swarm, "a", null, plan(10, 300, { name: "one" }));
      const run = publish(swarm, "x", null, plan(10, 300, { name: "two" }));
      swarm.pass(5000);
      swarm.link("a", "x");
      swarm.pass(5000);
      swarm.input("a", { kind: "stop", token: 2, run: run.spec.id });
      swarm.pass(1000);
      const { startAtMs, stopAtMs } = known(swarm, run);
      assert.ok(Math.abs(stopAtMs! - startAtMs! - 8000) < 100, `${stopAtMs! - startAtMs!}`);
    });
});

describe("a run published at an agent that has not been admitted yet", () => {
  for (const [what, leave] of [
    ["dies", (swarm: Swarm) => swarm.crash("a")],
    [
      "follows an older swarm that does not know of the run yet",
      (swarm: Swarm) => {
        swarm.unlink("a", "b");
        swarm.link("a", "x");
      },
    ],
  ] as const) {
    it(`is executed even if the only member ${what}`, () => {
      const swarm = new Swarm();
      swarm.start("x");
      swarm.pass(5000);
      swarm.start("a");
      swarm.pass(1000);
      swarm.start("b");
      swarm.link("a", "b");
      while (swarm.of("b").view() !== "1:a") swarm.pass(1, () => {}, 1);
      swarm.partition("b");
      publish(swarm, "b");
      leave(swarm);
      swarm.pass(5000);
      swarm.heal();
      swarm.pass(20_000);
      swarm.link("b", "x");
      swarm.pass(15_000);
      assert.equal(swarm.offered(), 1);
    });
  }
});
