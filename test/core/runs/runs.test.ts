// Tests the run store: one publication makes one run, the number of runs is bounded, and the oldest are forgotten.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  MAX_ACTIVE_RUNS,
  MAX_WALL_CLOCK_ERROR_MS,
  MAX_ENDED_RUNS,
  FORGET_AFTER_MS,
  FORGOTTEN_KEPT,
  NOT_AFTER_GRACE_MS,
  MAX_PLAN_CHARACTERS,
  PEER_RUNS_FACTOR,
  RUNS_KEPT,
} from "../../../node/core/limits.ts";
import type { RunControl, RunRecord } from "../../../node/core/records.ts";
import { firstControl } from "../../../node/core/runs/run-record.ts";
import { Runs } from "../../../node/core/runs/runs.ts";
import { NOW, plan, runOf } from "../support.ts";
import { Swarm } from "../swarm.ts";

/** Returns the id of a run that is published at `ms` without a key. */
const idAt = (ms: number, hash = "01234567") => `p-${hash}-${Math.floor(ms / 2000).toString(36)}`;

describe("the run store", () => {
  const RATE = plan(10, 10);

  it("lets a record without an accepted permit neither change a permitted run nor take its room", () => {
    const permitted = runOf(RATE, NOW + 2000);
    const unsigned = (id) => ({
      spec: { ...permitted.spec, id, refusal: "unsigned" },
      control: firstControl("b", NOW, null),
    });
    for (const records of [
      [permitted, unsigned("r")],
      [unsigned("r"), permitted],
    ]) {
      const runs = new Runs();
      for (const record of records) runs.merge(record, NOW);
      assert.deepEqual(runs.get("r"), permitted);
    }
    const flooded = new Runs();
    for (let i = 0; i < 2 * MAX_ACTIVE_RUNS; i++) flooded.merge(unsigned(`u${i}`), NOW);
    assert.equal(flooded.all().length, PEER_RUNS_FACTOR * MAX_ACTIVE_RUNS);
    assert.ok(flooded.hasRoomFor("", NOW));
    assert.equal(flooded.merge(permitted, NOW), permitted);
  });

  it("converges on one spec and start when two agents publish a run at the same moment", () => {
    const mine = runOf(RATE, NOW + 2000);
    const theirs = { spec: { ...mine.spec, author: "b", notAfterMs: 5 }, control: firstControl("b", NOW + 1990, null) };
    const [here, there] = [new Runs(), new Runs()];
    here.merge(mine, NOW);
    there.merge(theirs, NOW);
    assert.notEqual(here.merge(theirs, NOW), null);
    there.merge(mine, NOW);
    assert.deepEqual(here.get("r"), there.get("r"));
    assert.equal(here.get("r")!.spec.author, "a");
    assert.equal(here.get("r")!.control.startAtMs, NOW + 1990);
  });

  it("returns null for a record that it already knows", () => {
    const runs = new Runs();
    assert.notEqual(runs.merge(runOf(RATE, NOW), NOW), null);
    assert.equal(runs.merge(runOf(RATE, NOW), NOW), null);
  });

  it("maps a plan to the same run while that is active, and to a new run afterwards", () => {
    const runs = new Runs();
    const first = runs.idFor("p", "0123456789", null, NOW);
    assert.equal(first, idAt(NOW));
    runs.merge(runOf(RATE, NOW, first), NOW);
    assert.equal(runs.idFor("p", "0123456789", null, NOW + 9999), first);
    assert.equal(runs.idFor("p", "0123456789", null, NOW + 10_000), idAt(NOW + 10_000));
    assert.equal(runs.idFor("p", "abcdef0123", null, NOW), idAt(NOW, "abcdef01"));
  });

  it("always maps a key to the same run, even for a plan with another name", () => {
    const runs = new Runs();
    const first = runs.idFor("p", "hash", "feedfacefeed", NOW);
    runs.merge(runOf(RATE, NOW, first), NOW);
    assert.equal(runs.idFor("p", "hash", "feedfacefeed", NOW + 1e9), first);
    assert.equal(runs.idFor("q", "other", "feedfacefeed", NOW), first);
    assert.notEqual(runs.idFor("p", "hash", "0123456789ab", NOW), first);
  });

  it("forgets and reports the oldest ended run when too many have ended, regardless of active runs", () => {
    const forgotten: string[] = [];
    const runs = new Runs((id) => forgotten.push(id));
    for (let i = 0; i < MAX_ACTIVE_RUNS; i++) runs.merge(runOf(RATE, NOW, `active-${i}`), NOW);
    // The run that arrives first ends last, which shows that the end time decides.
    for (let i = 0; i <= RUNS_KEPT; i++) runs.merge(runOf(RATE, NOW - 600_000 - i * 1000, `ended-${i}`), NOW);
    assert.deepEqual(forgotten, [`ended-${RUNS_KEPT}`]);
    assert.equal(runs.all().length, MAX_ACTIVE_RUNS + RUNS_KEPT);
  });

  it("forgets all excess ended runs even if no new run has arrived", () => {
    const runs = new Runs();
    for (let i = 0; i < RUNS_KEPT + 5; i++) runs.merge(runOf(RATE, NOW, `r${i}`), NOW);
    const endMs = NOW + 10_000;
    for (const [afterMs, left] of [
      [FORGET_AFTER_MS - 1, RUNS_KEPT + 5],
      [FORGET_AFTER_MS, RUNS_KEPT],
    ] as const) {
      runs.forgetOldest(endMs + afterMs);
      assert.equal(runs.all().length, left);
    }
  });

  it("does not treat a plan republished right after a stop as a duplicate", () => {
    const runs = new Runs();
    const first = runOf(RATE, NOW + 2000, idAt(NOW, "h"));
    const over = { ...first, control: { ...first.control, stopAtMs: NOW + 500, stopReason: "stopped" as const } };
    const again = runOf(RATE, NOW + 3000, idAt(NOW + 2000, "h"));
    for (const run of [over, again]) runs.merge(run, NOW + 1000);
    assert.equal(runs.duplicateToEnd(over, NOW + 1000), null);
    assert.equal(runs.duplicateToEnd(again, NOW + 1000), null);
    assert.equal(
      runs.duplicateToEnd(first, NOW + 1000)?.spec.id,
      again.spec.id,
      "the run would be a duplicate without the stop",
    );
  });

  it("does not forget a run that has just ended", () => {
    const forgotten: string[] = [];
    const runs = new Runs((id) => forgotten.push(id));
    for (let i = 0; i < RUNS_KEPT + 3; i++) runs.merge(runOf(RATE, NOW - 20_000, `ended-${i}`), NOW);
    assert.deepEqual(forgotten, []);
  });

  it("never reuses the id of a forgotten run, and late gossip does not restore it", () => {
    const runs = new Runs();
    for (let i = 1; i <= RUNS_KEPT + 5; i++) {
      const nowMs = NOW + i * 600_000;
      const id = runs.idFor("p", "0123456789", null, nowMs);
      assert.equal(id, idAt(nowMs));
      runs.merge(runOf(RATE, nowMs, id), nowMs);
    }
    const first = idAt(NOW + 600_000);
    assert.equal(runs.get(first), undefined, "the run was forgotten");
    assert.equal(runs.merge(runOf(RATE, NOW, first), NOW + 1e9), null);
    assert.notEqual(runs.idFor("p", "0123456789", null, NOW + 600_000), first);
  });
});

describe("runs from a peer", () => {
  const RATE = plan(10, 10, { start: { minAgents: 1, delayMs: 5000 } });
  const LATEST = NOW + MAX_WALL_CLOCK_ERROR_MS;
  const good = runOf(RATE, NOW + 5000);
  const from = (spec: Partial<RunRecord["spec"]>, control: Partial<RunControl> = {}): RunRecord => {
    return { spec: { ...good.spec, ...spec }, control: { ...good.control, sequence: 1, ...control } };
  };
  const rows: readonly [string, RunRecord, boolean][] = [
    ["that were published by a clock a day ahead", from({ publishedAtMs: LATEST }), true],
    ["that were published more than a day ahead", from({ publishedAtMs: LATEST + 1 }), false],
    ["that start a day plus their delay ahead", from({}, { startAtMs: LATEST + 5000 }), true],
    ["that start more than a day plus their delay ahead", from({}, { startAtMs: LATEST + 5001 }), false],
    ["that end a day ahead", from({ notAfterMs: LATEST + 15_000 + NOT_AFTER_GRACE_MS }), true],
    ["that end more than a day ahead", from({ notAfterMs: LATEST + 15_001 + NOT_AFTER_GRACE_MS }), false],
  ];
  for (const [name, run, isTaken] of rows) {
    it(`${name} ${isTaken ? "are accepted" : "are refused and counted, and change no known run"}`, () => {
      const runs = new Runs();
      assert.equal(runs.merge(run, NOW) !== null, isTaken);
      assert.equal(runs.get("r") !== undefined, isTaken);
      assert.equal(runs.refused, isTaken ? 0 : 1);
      const waiting = new Runs();
      waiting.merge(runOf(RATE, null), NOW);
      const before = waiting.get("r");
      waiting.merge(run, NOW);
      assert.equal(waiting.get("r") === before, !isTaken);
    });
  }

  it("are refused beyond the limits on the number and size of active runs, in any lineage", () => {
    for (const [text, room] of [
      ["{}", MAX_ACTIVE_RUNS],
      ["x".repeat(MAX_PLAN_CHARACTERS / 4), 4],
    ] as const) {
      const runs = new Runs();
      const max = PEER_RUNS_FACTOR * room;
      for (let i = 0; i < max + 3; i++) {
        const run = runOf(RATE, null, `r${i}`);
        assert.equal(runs.hasRoomFor(text, NOW), i < room);
        runs.merge({ ...run, spec: { ...run.spec, document: text } }, NOW);
        const elsewhere = { ...run.control, sequence: 1, startAtMs: NOW, lineage: "elsewhere" };
        runs.merge({ spec: { ...run.spec, document: text }, control: elsewhere }, NOW);
      }
      assert.deepEqual([runs.all().length, runs.active(NOW).length], [max, 0]);
      assert.equal(runs.refused, 6, "three runs were each refused twice");
    }
  });

  it("that have just ended are refused beyond the limits on number and size", () => {
    for (const [text, max] of [
      ["{}", MAX_ENDED_RUNS],
      ["x".repeat(MAX_PLAN_CHARACTERS / 4), 4 * PEER_RUNS_FACTOR],
    ] as const) {
      const runs = new Runs();
      for (let i = 0; i < max + 3; i++) {
        const run = runOf(RATE, NOW - 20_000, `r${i}`);
        runs.merge({ ...run, spec: { ...run.spec, document: text } }, NOW);
      }
      assert.equal(runs.all().length, max);
    }
  });

  it("are forgotten oldest first when the plans of ended runs are too large", () => {
    const forgotten: string[] = [];
    const runs = new Runs((id) => forgotten.push(id));
    for (let i = 0; i < 3; i++) {
      assert.deepEqual(forgotten, []);
      const nowMs = NOW + 2 * i * FORGET_AFTER_MS;
      const run = runOf(RATE, nowMs, `r${i}`);
      runs.merge({ ...run, spec: { ...run.spec, document: "x".repeat(0.6 * MAX_PLAN_CHARACTERS) } }, nowMs);
    }
    assert.deepEqual(forgotten, ["r0"]);
  });
});

describe("a run that was forgotten", () => {
  const RATE = plan(10, 10);
  const endMs = NOW + 10_000;
  const run = runOf(RATE, NOW);
  const published = (atMs: number): RunRecord => {
    const again = runOf(RATE, atMs + 2000);
    return { ...again, spec: { ...again.spec, publishedAtMs: atMs } };
  };

  /** Returns the run store of an agent that knew run `r` and has forgotten it. */
  function forgetful(): Runs {
    const runs = new Runs();
    for (let i = 0; i <= RUNS_KEPT; i++) runs.merge(i === 0 ? run : runOf(RATE, NOW + i, `other-${i}`), NOW);
    runs.forgetOldest(endMs + FORGET_AFTER_MS);
    assert.deepEqual([runs.get("r"), runs.isForgotten("r"), runs.isForgotten("other-1")], [undefined, true, false]);
    return runs;
  }

  it("is not restored by late gossip", () => {
    const runs = forgetful();
    const stopped = {
      ...run,
      control: { ...run.control, sequence: 1, stopAtMs: NOW + 1, stopReason: "stopped" as const },
    };
    const late = [run, stopped, published(endMs + FORGET_AFTER_MS - 1)];
    for (const record of late) assert.equal(runs.merge(record, endMs + FORGET_AFTER_MS), null);
    assert.equal(runs.get("r"), undefined);
  });

  it("is sent to peers, which remember its id if they never knew the run and have space", () => {
    const nowMs = endMs + FORGET_AFTER_MS;
    const [sent, newcomer, knowing] = [forgetful().forgotten(), new Runs(), new Runs()];
    assert.deepEqual(sent, [{ id: "r", endedMs: endMs }]);
    knowing.merge(run, nowMs);
    for (const runs of [newcomer, knowing]) runs.takeForgotten(sent, nowMs);
    assert.deepEqual([newcomer.isForgotten("r"), knowing.isForgotten("r")], [true, false]);
    assert.equal(newcomer.merge(run, nowMs), null);
    newcomer.takeForgotten(
      Array.from({ length: 2 * FORGOTTEN_KEPT }, (_, i) => ({ id: `x${i}`, endedMs: 9e15 })),
      nowMs,
    );
    assert.equal(newcomer.forgotten().length, FORGOTTEN_KEPT);
    assert.ok(
      newcomer.isForgotten("r") && newcomer.forgotten().every(({ endedMs }) => endedMs <= nowMs),
      "end times in the future are capped at the current time",
    );
  });

  it("keeps its key, so a run that an unaware agent publishes under it is withdrawn", () => {
    const nowMs = endMs + FORGET_AFTER_MS;
    const [here, there, newcomer] = [forgetful(), forgetful(), new Runs()];
    newcomer.merge(published(nowMs), nowMs);
    for (const runs of [here, there]) runs.merge(newcomer.get("r")!, nowMs + 50);
    newcomer.merge(here.get("r")!, nowMs + 100);
    for (const runs of [here, there, newcomer]) {
      const { stopAtMs, stopReason } = runs.get("r")!.control;
      assert.deepEqual(
        [stopAtMs, stopReason, runs.active(nowMs + 100).some(({ spec }) => spec.id === "r")],
        [nowMs, "stopped", false],
      );
    }
  });
});

describe("a newcomer to a swarm with many or large ended runs", () => {
  const rows: readonly [string, string, number, number][] = [
    ["many runs", "{}", RUNS_KEPT + 5, 0],
    ["large runs", "x".repeat(0.4 * MAX_PLAN_CHARACTERS), 3, 12_000],
  ];
  for (const [name, document, count, everyMs] of rows) {
    it(`converges with the members and causes no further state pulls (${name})`, () => {
      const swarm = Swarm.of("ab");
      for (let i = 0; i < count; i++) {
        swarm.input("a", { kind: "publish", token: 1, plan: plan(10, 1), document, planHash: `${i}`, keyHash: null });
        swarm.pass(everyMs);
      }
      swarm.pass(FORGET_AFTER_MS + 5000);
      swarm.start("c");
      swarm.link("a", "c");
      swarm.pass(5000);
      const digests = [...swarm.agents.values()].map(({ machine }) => machine.runs.digest());
      assert.equal(new Set(digests).size, 1);
      for (const agent of swarm.agents.values()) agent.effects.length = 0;
      swarm.pass(5000);
      const sent = [...swarm.agents.values()]
        .flatMap((agent) => agent.sent())
        .filter(({ hello, pull }) => hello || pull);
      assert.deepEqual(sent, []);
    });
  }
});

describe("the digest of runs", () => {
  const RATE = plan(10, 10);
  const stopped = {
    ...runOf(RATE, NOW),
    control: { ...runOf(RATE, NOW).control, stopAtMs: NOW, stopReason: "stopped" as const },
  };
  const rows: readonly [string, RunRecord[], RunRecord[], boolean][] = [
    [
      "does not depend on the order of arrival",
      [runOf(RATE, NOW, "x"), runOf(RATE, NOW, "y")],
      [runOf(RATE, NOW, "y"), runOf(RATE, NOW, "x")],
      true,
    ],
    ["changes with an additional run", [runOf(RATE, NOW, "x")], [runOf(RATE, NOW, "x"), runOf(RATE, NOW, "y")], false],
    ["changes with a stop", [runOf(RATE, NOW)], [stopped], false],
    [
      "changes with the control register",
      [runOf(RATE, NOW)],
      [{ ...runOf(RATE, NOW), control: { ...runOf(RATE, NOW).control, sequence: 1 } }],
      false,
    ],
    [
      "covers the runs of other lineages, which some members may have missed",
      [runOf(RATE, NOW, "x")],
      [
        runOf(RATE, NOW, "x"),
        { ...runOf(RATE, NOW, "y"), control: { ...runOf(RATE, NOW, "y").control, lineage: "theirs" } },
      ],
      false,
    ],
    ["does not change when a run is merged again", [runOf(RATE, NOW)], [runOf(RATE, NOW), runOf(RATE, NOW)], true],
  ];
  for (const [name, one, other, same] of rows) {
    it(name, () => {
      const [a, b] = [one, other].map((records) => {
        const runs = new Runs();
        for (const record of records) {
          runs.merge(record, NOW);
          runs.digest();
        }
        return runs.digest();
      });
      assert.equal(a === b, same);
    });
  }

  it("is 0 when no run is known", () => assert.equal(new Runs().digest(), 0));
});
