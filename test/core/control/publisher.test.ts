// Tests publishing, starting and stopping runs.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Publisher } from "../../../node/core/control/publisher.ts";
import type { Reply, Effect } from "../../../node/core/events.ts";
import {
  MAX_ACTIVE_RUNS,
  FORGET_AFTER_MS,
  NOT_AFTER_GRACE_MS,
  PULL_EVERY_MS,
  RUNS_KEPT,
  windowOf,
} from "../../../node/core/limits.ts";
import { Membership } from "../../../node/core/membership/membership.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import type { RunRecord } from "../../../node/core/records.ts";
import { Runs } from "../../../node/core/runs/runs.ts";
import { change, commitOf, set } from "../agreement/support.ts";
import { assignments, machine, member, NOW, plan, publish, runOf } from "../support.ts";
import { Swarm } from "../swarm.ts";

function replyOf(effects: readonly Effect[]): Reply {
  const found = effects.find((effect) => effect.kind === "reply");
  assert.ok(found !== undefined);
  return found.reply;
}

function published(effects: readonly Effect[]): { run: RunRecord; created: boolean } {
  const found = replyOf(effects);
  assert.equal(found.kind, "published");
  return found as Extract<Reply, { kind: "published" }>;
}

const start = (minAgents: number, delayMs = 0) => ({ start: { minAgents, delayMs } });

/** Publishes a plan at one agent of a swarm and returns the run id. */
function publishAt(swarm: Swarm, id: string, minAgents: number): string {
  const more = { document: "{}", planHash: "hash", keyHash: null };
  const effects = swarm.input(id, { kind: "publish", token: 1, plan: plan(10, 60, start(minAgents)), ...more });
  return published(effects).run.spec.id;
}
const startOf = (swarm: Swarm, id: string, run: string) => swarm.of(id).machine.runs.get(run)?.control.startAtMs;

describe("publishing", () => {
  it("starts the run after the swarm's lead time or the plan's delay, whichever is longer", () => {
    for (const [lead, delayMs, expected] of [
      [2000, 0, 2000],
      [2000, 5000, 5000],
      [0, 0, 0],
    ] as const) {
      const { run } = published(publish(machine("a", { startLeadMs: lead }), plan(10, 10, start(1, delayMs))));
      assert.equal(run.control.startAtMs, NOW + expected);
      assert.match(run.control.lineage!, /^[0-9a-f]{16}$/, "a run that has a start belongs to a lineage");
      assert.equal(run.spec.notAfterMs, NOW + expected + 10_000 + NOT_AFTER_GRACE_MS);
    }
  });

  it("starts the run no earlier than the publishing agent's load engine is ready", () => {
    for (const [leadMs, delayMs, expected] of [
      [400, 0, 400],
      [10, 0, 20],
      [400, 900, 900],
    ] as const) {
      const more = { document: "{}", planHash: "hash", keyHash: null, leadMs };
      const input = { kind: "publish", token: 1, plan: plan(10, 10, start(1, delayMs)), ...more } as const;
      const { run } = published(machine("a", { startLeadMs: 20 }).handle(input, NOW));
      assert.equal(run.control.startAtMs, NOW + expected);
      assert.equal(run.spec.notAfterMs, NOW + expected + 10_000 + NOT_AFTER_GRACE_MS);
    }
  });

  it("delays the start while a new agent may not have met its swarm yet", () => {
    const swarm = new Swarm();
    swarm.start("a");
    const run = publishAt(swarm, "a", 1);
    assert.equal(startOf(swarm, "a", run), null);
    swarm.pass(2500);
    assert.equal(Math.round(startOf(swarm, "a", run)! - NOW), 3000);
  });

  it("announces the run at once, over the links and by broadcast", () => {
    const a = machine("a");
    a.handle({ kind: "wake" }, NOW - 59_000);
    a.handle({ kind: "linkUp", peer: "b" }, NOW);
    const kinds = publish(a, plan(10, 10)).map((effect) => effect.kind);
    assert.ok(kinds.includes("broadcast") && kinds.includes("send") && kinds.includes("assign"), kinds.join());
  });

  it("returns the same run for the same plan and announces nothing the second time", () => {
    const a = machine("a");
    const first = published(publish(a, plan(10, 10)));
    const again = publish(a, plan(10, 10), NOW + 1000);
    assert.deepEqual([first.created, published(again).created], [true, false]);
    assert.equal(published(again).run.spec.id, first.run.spec.id);
    const announcements = ["broadcast", "send", "assign"];
    assert.deepEqual(
      again.filter(({ kind }) => announcements.includes(kind)),
      [],
    );
  });
});

describe("a run that waits for agents", () => {
  it("gets one start time and a lineage on all members once the view is large enough", () => {
    const swarm = Swarm.of("ab");
    const run = publishAt(swarm, "b", 3);
    swarm.pass(3000);
    for (const id of "ab") assert.equal(startOf(swarm, id, run), null);
    swarm.start("c");
    swarm.link("a", "c");
    swarm.pass(5000);
    const { control } = swarm.of("a").machine.runs.get(run)!;
    assert.deepEqual([control.author, control.lineage], ["a", swarm.of("a").machine.view().lineage]);
    assert.ok(control.startAtMs! > NOW);
    for (const id of "bc") assert.deepEqual(swarm.of(id).machine.runs.get(run)!.control, control);
    for (const id of "abc") assert.equal(swarm.of(id).assignment?.startAtMs, control.startAtMs);
  });

  it("does not start without a majority, so that a minority cannot start it alone", () => {
    const membership = new Membership(member("a", { incarnation: 0, fromMs: Infinity }), new Outbox(), NOW);
    const { agreement } = membership;
    const before = agreement.view;
    agreement.take({ commits: [commitOf(before, change(before, "", "bc"))] }, NOW);
    membership.turn(NOW, NOW, true);
    const runs = new Runs();
    runs.merge(runOf(plan(10, 60, start(3)), null), NOW);
    const publisher = new Publisher(2000, runs, membership);
    assert.deepEqual(publisher.decide(NOW), []);
    const { view } = agreement;
    const present = set(view, "b");
    agreement.take({ heartbeats: [{ view: 2, window: windowOf(NOW), excluded: set(view, ""), present }] }, NOW);
    assert.deepEqual(
      publisher.decide(NOW).map(({ control }) => [control.startAtMs, control.lineage]),
      [[NOW + 2000, agreement.lineage.id]],
    );
    assert.deepEqual(publisher.decide(NOW), [], "once");
  });

  it("is not started by an agent that is about to switch to another swarm", () => {
    const a = machine("a");
    a.handle({ kind: "linkUp", peer: "x" }, NOW);
    const peerStatus = {
      lineage: "other",
      bornMs: 0,
      rank: 2,
      view: 1,
      digest: 0,
      sentAtMs: NOW,
      idleFrom: Infinity,
    } as const;
    const hear = (nowMs: number) => a.handle({ kind: "frame", from: "x", frame: { peerStatus } }, nowMs);
    hear(NOW);
    const { id } = published(publish(a, plan(10, 10))).run.spec;
    const startAtMs = (nowMs: number) => {
      hear(nowMs);
      a.handle({ kind: "wake" }, nowMs);
      return a.runs.get(id)!.control.startAtMs;
    };
    assert.deepEqual([NOW, NOW + PULL_EVERY_MS - 1].map(startAtMs), [null, null]);
    assert.ok(startAtMs(NOW + 2 * PULL_EVERY_MS)! > NOW, "the run starts once the switch has failed");
  });

  it("ends when it can no longer complete in time, and its plan can then be published again", () => {
    for (const [waitMs, isStarted] of [
      [NOT_AFTER_GRACE_MS - 5000, true],
      [NOT_AFTER_GRACE_MS, false],
    ] as const) {
      const swarm = Swarm.of("a");
      const run = publishAt(swarm, "a", 2);
      swarm.pass(waitMs, () => {}, waitMs);
      swarm.start("b");
      swarm.link("a", "b");
      swarm.pass(5000);
      assert.deepEqual(swarm.views(), ["2:ab"]);
      const { spec, control } = swarm.of("a").machine.runs.get(run)!;
      assert.equal(control.startAtMs !== null, isStarted);
      assert.ok((control.startAtMs ?? 0) + 60_000 <= spec.notAfterMs);
      assert.equal(publishAt(swarm, "a", 2) === run, isStarted);
    }
  });

  it("is started only by the first member in id order", () => {
    const swarm = Swarm.of("ab");
    const run = publishAt(swarm, "b", 3);
    swarm.start("0");
    swarm.link("a", "0");
    swarm.pass(5000);
    assert.equal(swarm.of("b").machine.runs.get(run)!.control.author, "0");
  });
});

describe("the limit on active runs", () => {
  it("refuses new runs until one ends, but still returns an existing run", () => {
    const a = machine("a");
    const named = (i: number) => plan(10, 10, { name: `p${i}` });
    for (let i = 0; i < MAX_ACTIVE_RUNS; i++) assert.equal(replyOf(publish(a, named(i))).kind, "published");
    assert.deepEqual(replyOf(publish(a, named(MAX_ACTIVE_RUNS))), { kind: "tooManyRuns" });
    assert.equal(published(publish(a, named(0))).created, false);
    assert.equal(replyOf(publish(a, named(MAX_ACTIVE_RUNS), NOW + 60_000)).kind, "published");
  });
});

describe("a key whose run was forgotten", () => {
  const publishAs = (swarm: Swarm, id: string, name: string, keyHash: string | null) => {
    const more = { document: "{}", planHash: name, keyHash };
    return replyOf(swarm.input(id, { kind: "publish", token: 1, plan: plan(10, 10, { name }), ...more }));
  };

  /** Returns two agents that ran `ci` under a key and then so many other runs that they have forgotten it. */
  function forgetful(): Swarm {
    const swarm = Swarm.of("ab");
    publishAs(swarm, "a", "ci", "feedfacefeed");
    swarm.pass(1000);
    for (let i = 0; i < RUNS_KEPT; i++) publishAs(swarm, "a", `other${i}`, null);
    swarm.pass(FORGET_AFTER_MS + 15_000);
    publishAs(swarm, "a", "last", null);
    swarm.pass(15_000);
    return swarm;
  }

  it("is refused by every member", () => {
    const swarm = forgetful();
    for (const id of "ab") assert.deepEqual(publishAs(swarm, id, "ci", "feedfacefeed"), { kind: "keySpent" });
  });

  it("is refused by later members after all agents that knew the run are gone", () => {
    const swarm = forgetful();
    for (const [id, gone] of [
      ["c", "a"],
      ["d", "b"],
    ] as const) {
      swarm.start(id);
      swarm.link(gone, id);
      swarm.pass(5000);
      swarm.crash(gone);
      swarm.pass(15_000);
    }
    assert.match(swarm.views().join(), /:cd$/);
    for (const id of "cd") assert.deepEqual(publishAs(swarm, id, "ci", "feedfacefeed"), { kind: "keySpent" });
  });

  it("is accepted by an agent that has not met the swarm, and all agents then withdraw the run", () => {
    const swarm = forgetful();
    swarm.start("c");
    const found = publishAs(swarm, "c", "ci", "feedfacefeed");
    swarm.link("a", "c");
    assert.ok(found.kind === "published" && found.created, "the new agent cannot know that the key is spent");
    swarm.pass(15_000, () => assert.equal(swarm.offered(), 0));
    const { id, publishedAtMs } = found.run.spec;
    for (const {
      machine: { runs },
    } of swarm.agents.values()) {
      const { stopAtMs, stopReason } = runs.get(id)!.control;
      assert.deepEqual(
        [stopAtMs, stopReason, runs.digest()],
        [publishedAtMs, "stopped", swarm.of("a").machine.runs.digest()],
      );
    }
  });
});

describe("stopping", () => {
  it("ends the assignment at once and returns the stopped runs", () => {
    const a = machine("a");
    const { run } = published(publish(a, plan(10, 10)));
    const effects = a.handle({ kind: "stop", token: 2, run: run.spec.id }, NOW + 3000);
    assert.deepEqual(replyOf(effects), { kind: "stopped", runs: [run.spec.id] });
    assert.equal(assignments(effects)[0]!.endAtMs, NOW + 3000);
  });

  it("interrupts iterations a second later, or after a graceful stop only once another stop comes", () => {
    const a = machine("a");
    const long = plan(10, 10);
    const { run } = published(publish(a, { ...long, scenarios: [{ ...long.scenarios[0]!, gracefulStopMs: 30_000 }] }));
    const stop = (atMs: number, isGraceful: boolean) => {
      const effects = a.handle({ kind: "stop", token: 2, run: "all", isGraceful }, NOW + atMs);
      return assignments(effects).map(({ endAtMs, interruptAtMs }) => [endAtMs, interruptAtMs]);
    };
    assert.deepEqual(stop(3000, true), [[NOW + 3000, undefined]]);
    assert.deepEqual(stop(4000, false), [[NOW + 3000, NOW + 5000]]);
    assert.deepEqual(stop(4500, false), []);
    assert.equal(a.runs.get(run.spec.id)!.control.stopReason, "stopped");
  });

  const none: readonly [string, string, number, Reply][] = [
    [
      "a run that has ended",
      `p-hash-${Math.floor(NOW / 2000).toString(36)}`,
      NOW + 60_000,
      { kind: "stopped", runs: [] },
    ],
    ["all runs when none is active", "all", NOW + 60_000, { kind: "stopped", runs: [] }],
    ["an unknown run", "x", NOW, { kind: "unknownRun" }],
  ];
  for (const [name, run, atMs, expected] of none) {
    it(`changes nothing for ${name}`, () => {
      const a = machine("a");
      publish(a, plan(10, 10));
      const effects = a.handle({ kind: "stop", token: 2, run }, atMs);
      assert.deepEqual(replyOf(effects), expected);
      assert.equal(
        effects.some((effect) => effect.kind === "broadcast"),
        false,
      );
    });
  }

  it("prevents a run that is waiting for agents from ever starting", () => {
    const swarm = Swarm.of("a");
    const run = publishAt(swarm, "a", 2);
    swarm.input("a", { kind: "stop", token: 2, run: "all" });
    swarm.start("b");
    swarm.link("a", "b");
    swarm.pass(5000);
    assert.deepEqual(swarm.views(), ["2:ab"]);
    assert.equal(startOf(swarm, "a", run), null);
    assert.equal(swarm.of("a").assignment, null);
  });
});

it("the id of a run has hyphens for the spaces of its plan's name", () => {
  const { run } = published(publish(machine("a"), { ...plan(10, 10), name: "My shop test" }));
  assert.match(run.spec.id, /^My-shop-test-\S+$/);
});
