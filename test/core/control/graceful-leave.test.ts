// Tests graceful leave: the share moves first, then iterations finish, then results are handed over. Every step has a
// time limit.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DRAIN_GRACE_MS, LATE_DRAIN_MS, LEAVE_TIMEOUT_MS } from "../../../node/core/limits.ts";
import { plan, snapshot } from "../support.ts";
import { Swarm } from "../swarm.ts";

const LONG = plan(10, 600);

/** Returns a swarm that is running the plan and in which every agent has reported once. */
function busy(ids: string, of = LONG): { swarm: Swarm; run: string } {
  const swarm = Swarm.of(ids);
  const more = { document: "{}", planHash: "hash", keyHash: null };
  swarm.input("a", { kind: "publish", token: 1, plan: of, ...more });
  swarm.pass(3000);
  const run = swarm.of("a").assignment!.run;
  for (const id of ids) swarm.input(id, { kind: "report", snapshot: snapshot(id, 1, { run }) });
  return { swarm, run };
}

const hasLeft = (swarm: Swarm, id: string) => swarm.of(id).effects.some((effect) => effect.kind === "left");
const done = (id: string, run: string) => ({ kind: "report", snapshot: snapshot(id, 2, { run, done: true }) }) as const;

/** Returns how long it takes until the agent may exit, or Infinity if that exceeds the limit. */
function timeToExitMs(swarm: Swarm, id: string, maxMs: number): number {
  const fromMs = swarm.nowMs;
  for (let ms = 0; ms <= maxMs; ms += 50) {
    if (hasLeft(swarm, id)) return swarm.nowMs - fromMs;
    swarm.pass(50);
  }
  return Number.POSITIVE_INFINITY;
}

describe("a leaving agent", () => {
  it("generates its share until the other members take over, so the total rate stays exact", () => {
    const { swarm } = busy("abcd");
    swarm.input("d", { kind: "leave" });
    assert.equal(swarm.of("d").offered(swarm.nowMs), 0.25);
    swarm.pass(5000, () => assert.ok(Math.abs(swarm.offered() - 1) < 1e-6, String(swarm.offered())));
    assert.deepEqual(
      [swarm.of("d").offered(swarm.nowMs), swarm.of("a").offered(swarm.nowMs)].map((x) => x.toFixed(3)),
      ["0.000", "0.333"],
    );
    assert.equal(swarm.of("a").machine.members.get("d")!.state, "left");
    assert.deepEqual(
      swarm
        .of("a")
        .events()
        .flatMap((event) => (event.type === "left" ? [event.member] : [])),
      ["d"],
    );
  });

  it("ends its assignment when its share ends", () => {
    const { swarm } = busy("abcd");
    swarm.input("d", { kind: "leave" });
    swarm.pass(4000);
    const { untilMs } = swarm.of("d").machine.members.get("d")!;
    assert.equal(swarm.of("d").assignment!.endAtMs, untilMs);
  });

  for (const [name, isPartitioned] of [
    ["lets iterations in flight continue for a while after its share ends", false],
    ["gets no lease for draining if it is partitioned and the other members do not know of the leave", true],
  ] as const) {
    it(name, () => {
      const { swarm } = busy("abcd");
      if (isPartitioned) swarm.partition("d");
      swarm.input("d", { kind: "leave" });
      const { assignment: before } = swarm.of("d");
      while (swarm.of("d").assignment!.endAtMs === before!.endAtMs || swarm.nowMs < swarm.of("d").assignment!.endAtMs)
        swarm.pass(100);
      const { assignment, leaseMs } = swarm.of("d");
      assert.equal(assignment!.graceMs, DRAIN_GRACE_MS);
      assert.equal(leaseMs >= assignment!.endAtMs + DRAIN_GRACE_MS, !isPartitioned);
    });
  }

  it("waits for its iterations in flight, and hands over its last report", () => {
    const { swarm, run } = busy("abcd");
    swarm.input("d", { kind: "leave" });
    swarm.pass(4000);
    assert.equal(hasLeft(swarm, "d"), false);
    const effects = swarm.input("d", done("d", run));
    assert.ok(effects.some((effect) => effect.kind === "left"));
    const replicated = effects.flatMap((one) => (one.kind === "send" ? (one.frame.reports ?? []) : []));
    assert.ok(replicated.some(({ snapshot: { member, done } }) => member === "d" && done));
    assert.ok(effects.some((one) => one.kind === "send" && one.frame.goodbye === true));
  });

  it("waits for a late last report of its engine, but not forever", () => {
    const { swarm } = busy("abcd");
    swarm.input("d", { kind: "leave" });
    const tookMs = timeToExitMs(swarm, "d", 20_000);
    assert.ok(tookMs > LATE_DRAIN_MS && tookMs < LATE_DRAIN_MS + 4000, String(tookMs));
  });

  it("waits for the iterations of a run that ends during the leave", () => {
    const { swarm, run } = busy("abcd", plan(10, 2));
    swarm.input("d", { kind: "leave" });
    swarm.pass(4000);
    assert.equal(hasLeft(swarm, "d"), false);
    swarm.input("d", done("d", run));
    assert.equal(hasLeft(swarm, "d"), true);
  });

  it("exits as soon as the other members agree if no run is active", () => {
    const swarm = Swarm.of("abcd");
    swarm.input("d", { kind: "leave" });
    const tookMs = timeToExitMs(swarm, "d", 5000);
    assert.ok(tookMs < 1500, String(tookMs));
    // This lets the leaving agent's last frames arrive.
    swarm.pass(50);
    assert.match(swarm.of("a").view(), /:abc$/);
  });

  it("exits after a timeout if the other members do not agree", () => {
    const swarm = Swarm.of("abcd");
    swarm.partition("d");
    swarm.pass(1000);
    swarm.input("d", { kind: "leave" });
    const tookMs = timeToExitMs(swarm, "d", 20_000);
    assert.ok(tookMs >= LEAVE_TIMEOUT_MS && tookMs <= LEAVE_TIMEOUT_MS + 100, String(tookMs));
  });

  it("exits at once if it is alone", () => {
    const swarm = Swarm.of("a");
    swarm.input("a", { kind: "leave" });
    assert.equal(timeToExitMs(swarm, "a", 1000), 0);
  });

  it("ignores a second leave request and emits left only once", () => {
    const { swarm } = busy("abcd");
    swarm.input("d", { kind: "leave" });
    swarm.pass(700);
    const { incarnation } = swarm.of("d").machine.members.get("d")!;
    swarm.input("d", { kind: "leave" });
    assert.equal(swarm.of("d").machine.members.get("d")!.incarnation, incarnation);
    swarm.pass(LATE_DRAIN_MS + 10_000);
    assert.equal(swarm.of("d").effects.filter(({ kind }) => kind === "left").length, 1);
  });

  it("exits before the timeout when all members leave at once", () => {
    const swarm = Swarm.of("abcd");
    for (const id of "abcd") swarm.input(id, { kind: "leave" });
    for (const id of "abcd") assert.ok(timeToExitMs(swarm, id, LEAVE_TIMEOUT_MS) < LEAVE_TIMEOUT_MS, id);
  });

  it("does not join another swarm", () => {
    const swarm = Swarm.of("ab");
    swarm.start("x");
    swarm.pass(1000);
    swarm.input("x", { kind: "leave" });
    swarm.link("a", "x");
    swarm.pass(3000);
    assert.match(swarm.of("a").view(), /:ab$/);
  });

  it("shortens the graceful stop of a run that has just ended to its own drain time", () => {
    const [scenario] = plan(10, 10).scenarios;
    const { swarm } = busy("abc", plan(10, 10, { scenarios: [{ ...scenario!, gracefulStopMs: 30_000 }] }));
    const { assignment: before } = swarm.of("c");
    swarm.pass(10_000);
    const beganMs = swarm.nowMs;
    swarm.input("c", { kind: "leave" });
    swarm.pass(1000);
    const { endAtMs, graceMs } = swarm.of("c").assignment!;
    assert.equal(endAtMs, before!.endAtMs);
    assert.ok(endAtMs + graceMs! < beganMs + 1000 + DRAIN_GRACE_MS, String(graceMs));
  });
});
