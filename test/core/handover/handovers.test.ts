// Tests that a range of iterations is in one place at a time while it moves between an engine and other members.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Handovers } from "../../../node/core/handover/handovers.ts";
import { HANDOVER } from "../../../node/core/limits.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { EMPTY_STRIPE, WHOLE_CIRCLE } from "../../../node/plan/schedule/stripe.ts";
import { stubMembership } from "../stub-membership.ts";
import { NOW, snapshot } from "../support.ts";
import { message, range, reportOf, vuRun } from "./support.ts";

/** This is agent a. The test plays its engine and its peers. */
class Agent {
  swarm = stubMembership();
  out = new Outbox();
  isReady = true;
  isOurs = true;
  leavesAtMs = Infinity;

  constructor(run = vuRun()) {
    this.run = run;
    this.handovers = new Handovers({
      out: this.out,
      runs: { get: () => run, all: () => [run], isOurs: () => this.isOurs },
      membership: this.swarm,
      leavesAtMs: () => this.leavesAtMs,
      isReady: () => this.isReady,
      refusedShareOf: () => null,
      reassign() {},
    });
    this.assign(WHOLE_CIRCLE);
  }

  assign(stripe) {
    this.handovers.waitsOf(this.run, this.run.control.startAtMs, [{ fromMs: 0, stripe }]);
    return this;
  }

  turn(afterMs = 0) {
    this.handovers.turn(NOW + afterMs);
    return this;
  }

  hear(from, ...parts) {
    this.handovers.hear({ handover: message(...parts) }, from, NOW);
    return this;
  }

  /** By default the engine has applied all orders. */
  report(more = {}, done = false) {
    const ranges = reportOf({ applied: this.ordered("sequence").at(-1) ?? 0, ...more });
    this.handovers.report(this.run, snapshot("a", 1, { ranges, done }));
    return this;
  }

  /** Has b acknowledge a list with the VU's rounds from 2 on. */
  backUp(vu) {
    const held = [range(vu)];
    return this.report({ held }).turn().report({ held }).turn().hear("b", "stored");
  }

  ordered(field) {
    return this.handovers.ordersOf(this.run).orders.flatMap((order) => order[field]);
  }

  sent(kind = "transfer") {
    return this.out
      .take()
      .flatMap(({ to, frame: { handover } }) => (handover.kind === kind ? [[to, ...handover.ranges]] : []));
  }
}

describe("the recipient of a transfer", () => {
  it("acknowledges every copy but applies only the first, and tells senders apart", () => {
    const a = new Agent().hear("b", "transfer", [range(0)]).turn();
    assert.deepEqual(a.ordered("add"), [range(0)]);
    a.report()
      .hear("b", "transfer", [range(0)])
      .hear("c", "transfer", [range(2)])
      .turn();
    assert.deepEqual([a.ordered("add"), a.sent("received").flat()], [[range(2)], [..."bbc"]]);
  });

  it("releases an idle VU that has moved before that could take the new iterations", () => {
    const a = new Agent().report({ usedUp: [range(1, 100), range(2, 100)] }).turn();
    assert.deepEqual(a.ordered("release"), []);
    a.hear("b", "transfer", [range(0)]).turn();
    assert.deepEqual([a.ordered("release"), a.ordered("add")], [[range(1, 100)], [range(0)]]);
  });

  it("keeps a range until the engine's stripe has its VU", () => {
    const a = new Agent().assign(EMPTY_STRIPE).hear("b", "transfer", [range(0)]);
    assert.deepEqual(a.turn().ordered("add"), []);
    assert.deepEqual(a.assign(WHOLE_CIRCLE).turn().ordered("add"), [range(0)]);
  });

  it("ignores rounds that the plan does not have", () => {
    for (const wrong of [range(6, 0, 1), range(0, 5, 5), range(0, 0, 101), { ...range(0), pool: 9 }])
      assert.deepEqual(new Agent().hear("b", "transfer", [range(2), wrong]).sent("received"), []);
  });

  it("accepts a former member, but neither a stranger nor a run of another swarm", () => {
    const a = new Agent();
    a.swarm.adopt("b");
    a.hear("b", "transfer").hear("x", "transfer");
    a.isOurs = false;
    assert.deepEqual(a.hear("c", "transfer").sent("received"), [["b"]]);
  });

  it("gives a ready engine one range of a VU at a time, the earliest first", () => {
    const a = new Agent().hear("b", "transfer", [range(0, 50), range(0, 0, 10)]);
    a.isReady = false;
    assert.deepEqual(a.turn().ordered("add"), []);
    a.isReady = true;
    assert.deepEqual(a.turn().turn().ordered("add"), [range(0, 0, 10)]);
    assert.deepEqual(
      a
        .report({ held: [range(0, 5, 10)] })
        .turn()
        .ordered("add"),
      [],
    );
    assert.deepEqual(a.report().turn().ordered("add"), [range(0, 50)]);
  });

  it("passes a range on only if its finished engine has certainly not taken it", () => {
    for (const [ranges, expected] of [
      [reportOf(), [["b", range(0)]]],
      [reportOf({ applied: 1 }), []],
      [undefined, []],
    ]) {
      const a = new Agent().hear("c", "transfer", [range(0)]).turn();
      a.handovers.report(a.run, snapshot("a", 1, { ranges, done: true }));
      assert.deepEqual(a.turn().sent(), expected);
    }
  });
});

describe("the sender of a transfer", () => {
  it("has not handed over until the recipient itself acknowledges, and repeats until then", () => {
    const a = new Agent();
    for (const step of [
      () => a.report({ held: [range(1)] }),
      () => a.turn().report({ applied: 0 }),
      () => a.report({ released: [range(1, 7)] }),
      () => a.turn(),
      () => a.hear("c", "received", [], { sequence: 2 }).hear("b", "received"),
    ])
      assert.equal(step().handovers.isHandedOver(NOW), false);
    assert.deepEqual(a.turn(1).turn(HANDOVER.retryMs).sent(), [
      ["b", range(1, 7)],
      ["b", range(1, 7)],
    ]);
    a.hear("b", "received", [], { sequence: 2 });
    assert.deepEqual([a.turn(1000).sent(), a.handovers.isHandedOver(NOW)], [[], true]);
  });

  it("never redirects it, and resumes it if the recipient rejoins", () => {
    const a = new Agent().report({ released: [range(1)] }).turn();
    a.sent();
    a.swarm.adopt("b");
    assert.deepEqual([a.turn(500).turn(1000).sent(), a.ordered("add"), a.handovers.isHandedOver(NOW)], [[], [], true]);
    a.swarm.adopt("", "b");
    assert.deepEqual(a.turn(1500).sent(), [["b", range(1)]]);
  });

  it("keeps a range whose owner is leaving, and runs it only once it owns the VU", () => {
    const a = new Agent();
    a.swarm.amend("b", { state: "left" });
    a.report({ released: [range(4)] }).turn();
    assert.deepEqual([a.ordered("add"), a.sent()], [[], []]);
    a.swarm.adopt("b");
    assert.deepEqual(a.turn().ordered("add"), [range(4)]);
  });

  it("does not wait for that view with `hold`", () => {
    const a = new Agent(vuRun({ onMinority: "hold" }));
    a.swarm.amend("b", { state: "left" });
    a.report({ released: [range(4)] }).turn();
    assert.deepEqual(a.ordered("add"), [range(4)]);
  });

  it("passes a VU with a unique row on to its owner if it has not run here", () => {
    const a = new Agent(vuRun({ data: { users: { order: "unique" } } }, { vuTables: ["users"] }));
    a.hear("c", "transfer", [range(1)]).turn();
    assert.deepEqual([a.ordered("add"), a.sent()], [[], [["b", range(1)]]]);
  });

  it("gives nothing to a member that is left out of the run", () => {
    const a = new Agent();
    a.run.control.absences = [{ member: "b", fromMs: 0, untilMs: Infinity }];
    assert.deepEqual(
      a
        .report({ released: [range(0)] }, true)
        .turn()
        .sent(),
      [["c", range(0)]],
    );
  });

  it("keeps a VU within its zone, even if no member of that zone is left", () => {
    const a = new Agent(vuRun({ zones: [{ name: "east", weight: 1 }] }));
    assert.deepEqual(
      [
        a
          .hear("b", "transfer", [range(0)])
          .turn()
          .sent(),
        a.ordered("add"),
      ],
      [[], []],
    );
    a.swarm.amend("c", { zone: "east" });
    assert.deepEqual(a.turn().sent(), [["c", range(0)]]);
  });

  it("moves a VU with a unique row only when it leaves", () => {
    const a = new Agent(vuRun({ onMinority: "hold", data: { users: { order: "unique" } } }, { vuTables: ["users"] }));
    a.leavesAtMs = NOW + 500;
    assert.deepEqual(
      a
        .report({ held: [range(1)] })
        .turn()
        .ordered("release"),
      [],
    );
    assert.deepEqual(a.turn(500).ordered("release"), [range(1)]);
  });
});

describe("a primary", () => {
  it("lists nothing until the engine has confirmed its limit", () => {
    const held = [range(0)];
    const a = new Agent().report({ held }).turn();
    assert.deepEqual(a.report({ held, applied: 0 }).turn().sent("backup"), []);
    assert.deepEqual(a.report({ held }).turn().sent("backup"), [["b", range(0, 2)]]);
  });

  it("has no backup with `hold` or while it leaves", () => {
    const leaving = new Agent();
    leaving.swarm.amend("a", { state: "left" });
    for (const a of [leaving, new Agent(vuRun({ onMinority: "hold" }))])
      assert.deepEqual(a.backUp(0).sent("backup"), []);
  });

  it("neither releases nor transfers a range until the backup has given it up", () => {
    const running = new Agent().backUp(2);
    running.swarm.adopt("", "de");
    const finished = new Agent().backUp(2).report({ released: [range(2)] }, true);
    const moved = () => [running.turn().ordered("release"), finished.turn().sent()];
    assert.deepEqual(moved(), [[], []]);
    for (const a of [running, finished]) a.hear("b", "stored", [], { sequence: 2 });
    assert.deepEqual(moved(), [[range(2)], [["b", range(2)]]]);
  });

  it("keeps only its reserved rounds after its removal, however late the engine gives them back", () => {
    const a = new Agent().backUp(0);
    a.swarm.adopt("a");
    assert.deepEqual(a.turn().ordered("release"), [range(0, 2)]);
    a.report({ applied: 1, held: [range(0)] }).report({ released: [range(0, 1)] });
    assert.deepEqual(a.turn().sent(), [["b", range(0, 1, 2)]]);
  });

  it("waits for a late acknowledgement when it leaves, and otherwise hands over only its reserved rounds", () => {
    const [answered, unanswered] = [new Agent(), new Agent()];
    for (const a of [answered, unanswered]) {
      a.backUp(0).swarm.amend("a", { state: "left" });
      a.turn().report({ released: [range(0, 1)] }, true);
      a.swarm.adopt("a");
      assert.deepEqual(a.turn(1000).sent(), []);
    }
    answered.hear("b", "stored", [], { sequence: 2 });
    assert.deepEqual(answered.turn(1000).sent(), [["b", range(0, 1)]]);
    assert.deepEqual(unanswered.turn(HANDOVER.lastAckMs).sent(), [["b", range(0, 1, 2)]]);
  });

  it("also forfeits listed rounds that have already left the engine", () => {
    const a = new Agent().backUp(0).report({ released: [range(0, 1)] }, true);
    a.swarm.adopt("a");
    assert.deepEqual(a.turn().sent(), [["b", range(0, 1, 2)]]);
  });
});

describe("a backup", () => {
  const backup = () => new Agent().hear("b", "backup", [range(4, 30)], { sequence: 2 });

  it("takes over the newest list, and only once", () => {
    const a = backup().hear("b", "backup", [range(4, 20)]);
    a.swarm.adopt("b");
    assert.deepEqual(a.turn().ordered("add"), [range(4, 30)]);
    assert.deepEqual(a.report().turn().ordered("add"), []);
  });

  it("waits while the removed primary may still run", () => {
    for (const [name, value] of [
      ["isHolder", true],
      ["followed", { number: 1 }],
      ["followed", null],
    ]) {
      const a = backup();
      const before = a.swarm.agreement[name];
      a.swarm.agreement[name] = () => value;
      a.swarm.adopt("b");
      assert.deepEqual(a.turn().ordered("add"), []);
      a.swarm.agreement[name] = before;
      assert.deepEqual(a.turn().ordered("add"), [range(4, 30)]);
    }
  });

  for (const [name, happen, afterMs] of [
    ["the list has expired", (swarm) => swarm.adopt("b"), 15_001],
    ["it was removed too", (swarm) => swarm.adopt("ab")],
    ["it has missed views", (swarm) => swarm.skipViews()],
    [
      "it is in another lineage",
      (swarm) => {
        swarm.adopt("b");
        swarm.agreement.lineage = { id: "x" };
      },
    ],
  ])
    it(`takes nothing over if ${name}`, () => {
      const a = backup();
      happen(a.swarm);
      assert.deepEqual([a.turn(afterMs).ordered("add"), a.sent()], [[], []]);
    });

  it("drops the list of a leaving primary until its removal is in effect", () => {
    const a = backup();
    a.sent();
    a.swarm.adopt("b", "", NOW + 2000);
    assert.deepEqual(a.hear("b", "backup", [], { sequence: 3 }).sent("stored"), [["b"]]);
    assert.deepEqual(a.turn(2000).ordered("add"), []);
  });

  it("stores a list only if both have been members since its view", () => {
    for (const [removed, view, replies] of [
      ["c", 2, 1],
      ["c", 1, 1],
      ["b", 1, 0],
      ["a", 1, 0],
      ["c", 3, 0],
      ["b", 2, 0],
      ["a", 2, 0],
    ]) {
      const a = new Agent();
      a.swarm.adopt(removed);
      assert.equal(a.hear("b", "backup", [range(4)], { view }).sent("stored").length, replies);
    }
  });
});
