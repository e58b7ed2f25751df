// Runs that were published, or stopped, where not everybody could hear of it: all agree on them once they can.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { In } from "../../../node/core/events.ts";
import { PLAN_CHARACTERS } from "../../../node/core/limits.ts";
import type { RunRecord } from "../../../node/core/records.ts";
import { plan } from "../support.ts";
import { Swarm } from "../swarm.ts";

const LONG = plan(10, 300);

function publish(swarm: Swarm, id: string, keyHash: string | null = null, of = LONG, document = "{}"): RunRecord {
  const input: In = { kind: "publish", token: 1, plan: of, document, planHash: JSON.stringify(of), keyHash };
  const answer = swarm.input(id, input).flatMap((effect) => (effect.kind === "answer" ? [effect.reply] : []))[0];
  assert.ok(answer?.kind === "published");
  return answer.run;
}

/** The same with every agent, or this fails. */
function known(swarm: Swarm, run: RunRecord) {
  const all = [...swarm.agents.values()].map(({ machine }) => machine.runs.get(run.spec.id)?.control);
  for (const one of all) assert.deepEqual(one, all[0]);
  return all[0]!;
}

/** Five, of whom e is cut off, as an id of runs is about to change: two seconds later runs of one plan are two. */
function cutOff(): Swarm {
  const swarm = Swarm.of("abcde");
  swarm.pass(1500 + 2000 - (swarm.nowMs % 2000));
  swarm.cut("e");
  return swarm;
}

function heal(swarm: Swarm): void {
  swarm.heal();
  for (const id of "abcd") swarm.link(id, "e");
}

/** Two swarms that have not met, two agents each; the time of the second is ahead by so much. */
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

describe("a run published at an agent that is cut off, and then at another one", () => {
  it("is two runs that both begin: one of them ends when all hear of both, and keeps what it did", () => {
    const swarm = cutOff();
    const runs = [publish(swarm, "e")];
    swarm.pass(1000);
    runs.push(publish(swarm, "a"));
    swarm.pass(8000);
    heal(swarm);
    swarm.pass(15_000);
    const [first, second] = runs.map((run) => known(swarm, run));
    assert.equal(first!.stopReason, null);
    assert.ok(second!.stopAtMs! > second!.startAtMs! + 5000, "not as if it had never begun");
  });

  it("one of them ends also if the first member dies before it hears of both", () => {
    const swarm = Swarm.of("abcde");
    swarm.pass(1500 + 2000 - (swarm.nowMs % 2000));
    swarm.cut("e");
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

  it("under a key has one start for all in the end, also if both have passed", () => {
    const swarm = cutOff();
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
  it("are one run, of which everybody offers the same plan from its own start", () => {
    const swarm = Swarm.of("abc");
    const [late, soon] = [plan(10, 30, { start: { minAgents: 1, delayMs: 10_000 } }), plan(999, 30)];
    const run = publish(swarm, "a", "feedfacefeed", late);
    swarm.pass(0.5);
    publish(swarm, "b", "feedfacefeed", soon);
    swarm.pass(1000);
    for (const { assignment } of swarm.agents.values())
      assert.deepEqual([assignment?.plan, assignment?.startAtMs], [late, run.control.startAtMs]);
  });

  it("stay what they are where they have begun apart, and nobody asks for everything again and again", () => {
    const swarm = cutOff();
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

describe("two runs published at once where there is room for one more", () => {
  it("are both carried by everybody", () => {
    const swarm = Swarm.of("abcd");
    const large = (id: string, name: string, part: number) =>
      publish(swarm, id, null, plan(10, 300, { name }), "x".repeat(part * PLAN_CHARACTERS));
    large("a", "before", 0.5);
    swarm.pass(1000);
    const both = [large("a", "one", 0.4), large("c", "two", 0.4)];
    swarm.pass(5000);
    for (const run of both) assert.notEqual(known(swarm, run).startAtMs, null);
  });

  it("are both known to who comes after their end, who need not ask for them again and again", () => {
    const swarm = Swarm.of("abcd");
    const large = (id: string, name: string, part: number) =>
      publish(swarm, id, null, plan(10, 10, { name }), "x".repeat(part * PLAN_CHARACTERS));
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
  it("on either side of a cut is one stop, the earlier one, for everybody", () => {
    for (const first of "ae") {
      const swarm = Swarm.of("abcde");
      const run = publish(swarm, "a");
      swarm.pass(5000);
      swarm.cut("e");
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

  it("all stops the runs of another swarm, too: else it would take up those who are free now", () => {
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
    it(`a run of another swarm, whose time is ahead by ${aheadMs} ms, ends it at once`, () => {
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

describe("a run that is given to an agent which has not been let in yet", () => {
  for (const [what, leave] of [
    ["dies", (swarm: Swarm) => swarm.crash("a")],
    [
      "follows an older swarm, which does not know of the run yet",
      (swarm: Swarm) => {
        swarm.unlink("a", "b");
        swarm.link("a", "x");
      },
    ],
  ] as const) {
    it(`is done also if the only member ${what}`, () => {
      const swarm = new Swarm();
      swarm.start("x");
      swarm.pass(5000);
      swarm.start("a");
      swarm.pass(1000);
      swarm.start("b");
      swarm.link("a", "b");
      while (swarm.of("b").view() !== "1:a") swarm.pass(1, () => {}, 1);
      swarm.cut("b");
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
