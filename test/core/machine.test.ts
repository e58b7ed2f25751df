// Tests the machine in a small swarm: joining, losing members, stalls, differing clocks and emitted events.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Effect, SwarmEvent } from "../../node/core/events.ts";
import type { Frame } from "../../node/core/frame.ts";
import { LEASE_RENEWAL_MS, SILENT_MS, WINDOW_MS } from "../../node/core/limits.ts";
import { machine, NOW, plan, publish, runOf, scenarioTotals, snapshot, totals } from "./support.ts";
import { Swarm } from "./swarm.ts";

const LONG = plan(10, 600);

function frames(effects: readonly Effect[], to?: string): Frame[] {
  return effects.flatMap((e) => (e.kind === "send" && (to === undefined || e.to === to) ? [e.frame] : []));
}

function events(effects: readonly Effect[]): SwarmEvent[] {
  return effects.flatMap((effect) => (effect.kind === "emit" ? [effect.event] : []));
}

/** Returns a swarm that is executing a long run. */
function busy(ids: string): Swarm {
  const swarm = Swarm.of(ids);
  swarm.input(ids[0]!, { kind: "publish", token: 1, plan: LONG, document: "{}", planHash: "hash", keyHash: null });
  swarm.pass(3000);
  return swarm;
}

/** Advances time and returns the minimum and maximum fraction of the rate that the swarm generated. */
function watched(swarm: Swarm, ms: number): { min: number; max: number } {
  let [min, max] = [Number.POSITIVE_INFINITY, 0];
  swarm.pass(ms, () => {
    min = Math.min(min, swarm.offered());
    max = Math.max(max, swarm.offered());
  });
  return { min, max };
}

const near = (actual: number, expected: number) =>
  assert.ok(Math.abs(actual - expected) < 1e-6, `${actual}, not ${expected}`);

describe("linked agents", () => {
  it("form one view, in whatever order and however late they join", () => {
    const swarm = Swarm.of("abc");
    assert.equal(swarm.views().length, 1);
    swarm.start("d");
    swarm.link("c", "d");
    swarm.pass(3000);
    assert.match(swarm.views().join(), /^\d+:abcd$/);
    assert.deepEqual(
      swarm
        .of("d")
        .machine.memberShares()
        .map(({ member, share }) => [member.id, share]),
      [
        ["a", 0.25],
        ["b", 0.25],
        ["c", 0.25],
        ["d", 0.25],
      ],
    );
  });

  it("merge their two swarms unless both are busy", () => {
    for (const [runs, together] of [
      [0, true],
      [1, true],
      [2, false],
    ] as const) {
      const swarm = Swarm.of("ab");
      for (const id of "xy") swarm.start(id);
      swarm.link("x", "y");
      swarm.pass(5000);
      for (const id of ["a", "x"].slice(0, runs)) {
        swarm.input(id, { kind: "publish", token: 1, plan: LONG, document: "{}", planHash: `of ${id}`, keyHash: null });
      }
      swarm.pass(3000);
      swarm.link("a", "x");
      swarm.pass(10_000);
      assert.equal(swarm.views().length, together ? 1 : 2, swarm.views().join());
      if (together) assert.match(swarm.views().join(), /:abxy$/);
    }
  });

  it("report another swarm's run only if they could not join that swarm", () => {
    for (const crashed of ["", "bc"]) {
      const swarm = busy("abc");
      for (const id of crashed) swarm.crash(id);
      swarm.pass(15_000);
      const runs = swarm.of("a").machine.runs.all();
      const newcomer = swarm.start("d").machine;
      swarm.input("d", { kind: "frame", from: "a", frame: { runs } });
      const reported = () => newcomer.runs.all().map((run) => newcomer.runsInOtherSwarm(run));
      assert.deepEqual(reported(), [false]);
      swarm.link("a", "d");
      swarm.pass(100);
      swarm.pass(3000, () => assert.deepEqual(reported(), [crashed !== ""]));
    }
  });

  it("know a swarm's runs as soon as they follow its lineage", () => {
    const swarm = busy("ab");
    const [run] = swarm.of("a").machine.runs.all();
    const c = swarm.start("c");
    swarm.link("a", "c");
    const followed = () => swarm.of("a").machine.view().lineage === c.machine.view().lineage;
    while (!followed()) swarm.pass(1, () => {}, 1);
    assert.deepEqual(c.machine.runs.all(), [run]);
  });

  for (const [name, clockMs] of [
    ["ahead", 3_600_000],
    ["behind", -3_600_000],
  ] as const) {
    it(`join just as fast and adopt swarm time if their clock is an hour ${name}`, () => {
      const swarm = busy("ab");
      const c = swarm.start("c", { clockMs });
      swarm.link("a", "c");
      swarm.pass(5000);
      assert.match(swarm.views().join(), /^\d+:abc$/);
      // The offset does not include the one millisecond that the first frame took to arrive.
      assert.ok(Math.abs(c.offsetMs + clockMs) < 0.6, String(c.offsetMs));
      near(c.offered(swarm.nowMs), 1 / 3);
    });
  }

  it("stay synchronised when the clock of a member with a share runs fast", () => {
    const swarm = new Swarm();
    swarm.start("a");
    const b = swarm.start("b", { drift: 400e-6 });
    swarm.start("c");
    swarm.link("a", "b");
    swarm.link("a", "c");
    swarm.pass(10_000);
    let apartMs = 0;
    swarm.pass(
      60_000,
      () => (apartMs = Math.max(apartMs, Math.abs(b.swarmMs(swarm.nowMs) - swarm.of("a").swarmMs(swarm.nowMs)))),
    );
    assert.ok(apartMs < 10, `the clocks are ${apartMs} ms apart; without synchronisation they would be 24 ms apart`);
  });

  it("do not request to join before they know swarm time", () => {
    const latencyMs = 50;
    const swarm = new Swarm(latencyMs);
    for (const id of "ab") swarm.start(id);
    swarm.link("a", "b");
    swarm.pass(10_000);
    const c = swarm.start("c");
    swarm.link("a", "c");
    let [echoedMs, requestedMs] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
    swarm.pass(
      3000,
      () => {
        const joinRequests = c
          .sent()
          .flatMap((frame) => frame.members ?? [])
          .filter(({ id, fromMs }) => id === "c" && fromMs === Infinity);
        if (joinRequests.length > 0) requestedMs = Math.min(requestedMs, swarm.nowMs);
        if (
          swarm
            .of("a")
            .sent("c")
            .some((frame) => frame.echo !== undefined)
        )
          echoedMs = Math.min(echoedMs, swarm.nowMs);
      },
      1,
    );
    assert.match(swarm.views().join(), /:abc$/);
    assert.ok(
      requestedMs >= echoedMs + latencyMs - 1,
      `the agent requested to join ${requestedMs - echoedMs} ms after the first echo was sent`,
    );
  });

  it("form one view again after a partition and never exceed the rate", () => {
    const swarm = busy("abcde");
    swarm.partition("de");
    const during = watched(swarm, 12_000);
    near(during.max, 1);
    assert.equal(swarm.of("a").view(), `${swarm.of("a").machine.view().number}:abc`);
    assert.equal(swarm.of("d").offered(swarm.nowMs), 0, "the minority generates no load");
    swarm.heal();
    swarm.link("a", "d");
    swarm.link("b", "e");
    const after = watched(swarm, 10_000);
    near(after.max, 1);
    assert.match(swarm.views().join(), /^\d+:abcde$/);
    near(swarm.offered(), 1);
  });
});

describe("an agent that joins during a run", () => {
  it("takes over its share without a gap or an excess in the total rate", () => {
    const swarm = busy("abc");
    const d = swarm.start("d");
    swarm.link("b", "d");
    const { min, max } = watched(swarm, 5000);
    assert.ok(max <= 1 + 1e-6, String(max));
    assert.ok(min >= 1 - 1e-6, String(min));
    near(d.offered(swarm.nowMs), 0.25);
  });
});

describe("an agent whose process is gone", () => {
  it("is probed by its peers and replaced within seconds, without exceeding the rate", () => {
    const swarm = busy("abcd");
    for (const agent of swarm.agents.values()) agent.effects.length = 0;
    swarm.crash("d");
    const { min, max } = watched(swarm, 4000);
    assert.ok(swarm.of("a").effects.some((effect) => effect.kind === "probe" && effect.member.id === "d"));
    assert.ok(max <= 1 + 1e-6, String(max));
    near(min, 0.75);
    near(swarm.offered(), 1);
    assert.match(swarm.views().join(), /^\d+:abc$/);
    assert.deepEqual(
      swarm
        .of("a")
        .events()
        .flatMap((event) => (event.type === "lost" ? [event.member] : [])),
      ["d"],
    );
    assert.equal(swarm.of("a").machine.members.get("d")!.state, "lost");
  });

  it("is not removed for a closed link alone, without a refused dial", () => {
    const swarm = Swarm.of("abcd");
    for (const id of "abc") swarm.unlink(id, "d");
    swarm.pass(3000);
    assert.match(swarm.views().join(), /^\d+:abcd$/);
  });

  it("is not suspected by a peer that still has a link to it, even after a refused dial", () => {
    const swarm = Swarm.of("ab");
    swarm.input("a", { kind: "refused", peer: "b" });
    swarm.input("a", { kind: "refused", peer: "stranger" });
    swarm.pass(300);
    const suspicions = swarm
      .of("a")
      .sent()
      .flatMap((frame) => frame.suspicions ?? []);
    assert.deepEqual(suspicions, []);
  });
});

describe("an agent that is too slow", () => {
  it("gives part of its share to the other members while the total rate stays exact", () => {
    const swarm = busy("abc");
    const { run } = swarm.of("c").assignment!;
    for (let sequence = 1; sequence <= 2; sequence++) {
      const counts = { scheduled: 1000 * sequence, started: 600 * sequence, dropped: [400 * sequence] };
      const report = snapshot("c", sequence, { run, totals: totals({ scenarios: [scenarioTotals(counts)] }) });
      swarm.input("c", { kind: "report", snapshot: report });
      swarm.pass(1000);
    }
    const { min, max } = watched(swarm, 5000);
    assert.ok(max <= 1 + 1e-6 && min >= 1 - 1e-6, `${min} to ${max}`);
    const kept = 0.6 * 0.9;
    assert.ok(
      Math.abs(swarm.of("c").offered(swarm.nowMs) - kept / 3) < 1e-3,
      String(swarm.of("c").offered(swarm.nowMs)),
    );
  });
});

describe("an agent whose lower rate nobody has acknowledged yet", () => {
  it("keeps its share, unless its engine has died and so forgotten what it sent", () => {
    const sends = [{}, { hasDied: true }].map((more) => {
      const swarm = busy("abc");
      const { run } = swarm.of("c").assignment!;
      swarm.input("c", { kind: "report", snapshot: { ...snapshot("c", 1, { run }), ...more } });
      swarm.partition("c");
      swarm.input("c", { kind: "scale", token: 2, run, factor: 0.5 });
      return swarm.of("c").assignment!.segments.every(({ stripe }) => stripe.width > 0);
    });
    assert.deepEqual(sends, [true, false]);
  });
});

describe("a stalled agent", () => {
  /**
   * Returns the frames that `b`, one of three agents, sends around a stall of twice the silence timeout. `first` is its
   * first input afterwards.
   */
  function stalled(first: "wake" | "frame"): Frame[] {
    const swarm = busy("abc");
    const b = swarm.of("b");
    const frame = swarm
      .of("a")
      .sent("b")
      .findLast((one) => one.heartbeats !== undefined)!;
    const localMs = swarm.nowMs + 2 * SILENT_MS;
    const before = frames(b.machine.handle({ kind: "wake" }, swarm.nowMs));
    const inputs =
      first === "wake"
        ? [{ kind: "wake" } as const]
        : [{ kind: "frame", from: "a", frame } as const, { kind: "wake" } as const];
    const effects = inputs.flatMap((input) => [...b.machine.handle(input, localMs)]);
    for (let ms = 10; ms < WINDOW_MS; ms += 10) effects.push(...b.machine.handle({ kind: "wake" }, localMs + ms));
    return [...before, ...frames(effects)];
  }
  for (const first of ["wake", "frame"] as const) {
    it(`suspects no member for the silence during the stall if its first input is a ${first}`, () => {
      assert.deepEqual(
        stalled(first).flatMap((frame) => frame.suspicions ?? []),
        [],
      );
    });
  }

  it("has given its load threads a lease that ends within a second", () => {
    const swarm = busy("abc");
    const b = swarm.of("b");
    assert.ok(
      b.leaseMs <= swarm.nowMs + LEASE_RENEWAL_MS,
      "the lease ends within the renewal time (swarm time is true time here)",
    );
    assert.ok(b.leaseMs > swarm.nowMs + LEASE_RENEWAL_MS / 2);
  });
});

describe("agents whose turns come late", () => {
  /** Counts the frames that `a` sends to `b`, on the same side, while the swarm is partitioned into halves. */
  function framesInPartition(lateMs: number): number {
    const swarm = Swarm.of("abcdefgh", { lateMs });
    swarm.partition("abcd");
    const before = swarm.of("a").sent("b").length;
    swarm.pass(10_000);
    return swarm.of("a").sent("b").length - before;
  }

  it("batch updates for longer than the delay alone explains", () => {
    const [inTime, late] = [framesInPartition(0), framesInPartition(60)];
    assert.ok(late < 0.75 * inTime, `${late} frames instead of ${inTime}`);
  });
});

describe("the lease of the load threads", () => {
  it("is unlimited for a single agent and continually renewed in a swarm", () => {
    const swarm = new Swarm();
    const a = swarm.start("a");
    assert.deepEqual(
      a.effects.filter(({ kind }) => kind === "lease"),
      [{ kind: "lease", untilMs: Infinity, shareKeptSinceMs: 1_700_000_000_000 }],
    );
    swarm.start("b");
    swarm.link("a", "b");
    swarm.pass(5000);
    assert.ok(Number.isFinite(a.leaseMs));
    swarm.pass(3000, () => assert.ok(a.leaseMs > swarm.nowMs));
  });

  it("is on the agent's local clock", () => {
    const swarm = Swarm.of("ab");
    const c = swarm.start("c", { clockMs: 1_000_000 });
    swarm.link("a", "c");
    swarm.pass(5000);
    const aheadMs = c.leaseMs - c.localMs(swarm.nowMs);
    assert.ok(aheadMs > 0 && aheadMs <= LEASE_RENEWAL_MS + 5, String(aheadMs));
  });
});

describe("the list of effects that a call returns", () => {
  it("is not modified by the next call", () => {
    const a = machine("a");
    a.handle({ kind: "wake" }, NOW);
    const nothing = a.handle({ kind: "refused", peer: "x" }, NOW);
    assert.deepEqual(nothing, []);
    publish(a, LONG, NOW);
    assert.deepEqual(nothing, []);
  });
});

describe("run events", () => {
  it("report scheduled, running and finished once each, at the right time", () => {
    const swarm = new Swarm();
    const a = swarm.start("a");
    const more = { document: "{}", planHash: "hash", keyHash: null };
    swarm.pass(3000);
    swarm.input("a", { kind: "publish", token: 1, plan: plan(10, 5), ...more });
    swarm.pass(20_000);
    const emitted = a
      .events()
      .flatMap((event) => (event.type === "run" ? [[event.state, Math.round(event.atMs - NOW)]] : []));
    assert.deepEqual(emitted, [
      ["scheduled", 3000],
      ["running", 5000],
      ["finished", 10_000],
    ]);
  });

  it("report a stop at once", () => {
    const a = machine("a");
    publish(a, LONG);
    const effects = a.handle({ kind: "stop", token: 2, run: "all" }, NOW + 1);
    assert.deepEqual(
      events(effects).map((event) => event.type === "run" && event.state),
      ["stopped"],
    );
  });

  const theirs = { ...runOf(plan(10, 10), NOW), control: { ...runOf(plan(10, 10), NOW).control, lineage: "theirs" } };
  for (const [name, run] of [
    ["had ended when it was received", runOf(plan(10, 1), NOW - 5000)],
    ["belongs to another swarm", theirs],
  ] as const) {
    it(`are not emitted for a run that ${name}`, () => {
      const a = machine("a");
      a.handle({ kind: "wake" }, NOW);
      assert.deepEqual(events(a.handle({ kind: "frame", from: "b", frame: { runs: [run] } }, NOW)), []);
      assert.deepEqual(events(a.handle({ kind: "wake" }, NOW + 20_000)), []);
    });
  }
});

describe("a plan with onMinority: hold", () => {
  it("is assigned to ignore the lease, unlike other plans", () => {
    for (const onMinority of ["hold", "stop"] as const) {
      const a = machine("a");
      const given = publish(a, plan(10, 10, { onMinority })).find((effect) => effect.kind === "assign");
      assert.equal(given?.assignment.ignoresLease, onMinority === "hold");
    }
  });
});

describe("reports from other agents", () => {
  it("are kept for known runs only", () => {
    const swarm = Swarm.of("ab");
    swarm.crash("b");
    swarm.pass(10_000);
    const a = swarm.of("a").machine;
    const nowMs = swarm.nowMs;
    const hear = (frame: Frame, from = "b") => a.handle({ kind: "frame", from, frame }, nowMs);
    const report = { since: 0, snapshot: snapshot("b", 1, { run: "r" }) };
    const ask: Frame = { query: { id: 1, run: "r", have: [{ member: "b", sequence: 0 }] } };
    const held = () => frames(hear(ask, "c"), "c").flatMap((frame) => frame.reports ?? []).length;
    hear({ reports: [report] });
    assert.equal(held(), 0);
    hear({ runs: [runOf(LONG, null)], reports: [report] });
    assert.equal(held(), 1);
  });
});
