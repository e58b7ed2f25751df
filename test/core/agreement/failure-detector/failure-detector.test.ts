// These tests cover the failure detector: silence is reported after a timeout, a refused dial at once, and a slow or
// isolated agent does not suspect healthy members.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { FailureDetector } from "../../../../node/core/agreement/failure-detector/failure-detector.ts";
import {
  LAG_FACTOR,
  SILENT_ALONE_MS,
  SILENT_MS,
  SILENT_ROUND_TRIPS,
  STALL_MS,
  DEGRADED_ALONE_MS,
  DEGRADED_MS,
  WINDOW_MS,
} from "../../../../node/core/limits.ts";
import { NOW } from "../../support.ts";

function detectorOf(ids: string, atMs = NOW): FailureDetector {
  const one = new FailureDetector(atMs);
  one.watch([...ids], atMs);
  return one;
}

/** Returns the newly silent members. A frame from "x" is recorded first, so that the observer is not isolated. */
function silent(one: FailureDetector, nowMs: number): string[] {
  one.heard("x", nowMs);
  return one.silent(nowMs);
}

function isDegraded(one: FailureDetector, nowMs: number): boolean {
  return nowMs >= one.degradedFromMs();
}

describe("silence", () => {
  it("is reported once, after the timeout", () => {
    const one = detectorOf("abx");
    one.heard("b", NOW + 100);
    assert.deepEqual(silent(one, NOW + SILENT_MS - 1), []);
    assert.deepEqual(silent(one, NOW + SILENT_MS), ["a"]);
    assert.deepEqual(silent(one, NOW + SILENT_MS), []);
    assert.deepEqual(silent(one, NOW + SILENT_MS + 100), ["b"]);
  });

  it("has a longer timeout after a late frame, until the member has been punctual for a while", () => {
    for (const [punctualFrames, extraMs] of [
      [0, 600],
      [7, 0],
    ]) {
      const one = detectorOf("ax");
      const lastMs = NOW + 800 + punctualFrames * WINDOW_MS;
      for (let atMs = NOW + 800; atMs <= lastMs; atMs += WINDOW_MS) one.heard("a", atMs);
      const dueMs = lastMs + SILENT_MS + extraMs;
      assert.deepEqual([silent(one, dueMs - 1), silent(one, dueMs)], [[], ["a"]]);
    }
  });

  it("is measured again from the next frame", () => {
    const one = detectorOf("a");
    one.silent(NOW + SILENT_ALONE_MS);
    one.heard("a", NOW + 2000);
    assert.deepEqual(one.silent(NOW + 2000 + SILENT_ALONE_MS - 1), []);
    assert.deepEqual(one.silent(NOW + 2000 + SILENT_ALONE_MS), ["a"]);
  });

  it("has a longer timeout for an idle peer, until the swarm becomes active", () => {
    for (const becomesActive of [false, true]) {
      const one = detectorOf("ax");
      one.heard("a", NOW, 1000);
      one.heard("x", NOW + 1000);
      if (becomesActive) one.becomeActive(NOW + 100);
      const [degradedMs, reportedMs] = becomesActive
        ? [NOW + 100 + DEGRADED_MS, NOW + 100 + SILENT_MS]
        : [NOW + 1000 + DEGRADED_MS, NOW + 1000 + SILENT_MS];
      assert.deepEqual(
        [degradedMs - 1, degradedMs].map((ms) => isDegraded(one, ms)),
        [false, true],
      );
      assert.deepEqual([silent(one, reportedMs - 1), silent(one, reportedMs)], [[], ["a"]]);
    }
  });

  it("is not reported for a member that is no longer observed", () => {
    const one = detectorOf("ab");
    one.watch(["b"], NOW);
    one.heard("a", NOW + 5000);
    assert.deepEqual(one.silent(NOW + 10_000), ["b"]);
  });

  it("is measured from when observation began, and a new list of members does not reset it", () => {
    const one = detectorOf("a");
    one.watch(["a", "b", "x"], NOW + 1000);
    assert.deepEqual(silent(one, NOW + SILENT_MS), ["a"]);
    assert.deepEqual(silent(one, NOW + 1000 + SILENT_MS), ["b"]);
  });

  it("has a longer timeout if there is no second observer", () => {
    const one = detectorOf("a");
    assert.deepEqual([one.silent(NOW + SILENT_ALONE_MS - 1), one.silent(NOW + SILENT_ALONE_MS)], [[], ["a"]]);
  });

  it("starts short-lease mode before it is reported, and later if there is no second observer", () => {
    const alone = detectorOf("a");
    assert.deepEqual(
      [NOW + DEGRADED_ALONE_MS - 1, NOW + DEGRADED_ALONE_MS].map((ms) => isDegraded(alone, ms)),
      [false, true],
    );
    const one = detectorOf("ab");
    one.heard("b", NOW + DEGRADED_MS);
    assert.deepEqual(
      [NOW + DEGRADED_MS - 1, NOW + DEGRADED_MS].map((ms) => isDegraded(one, ms)),
      [false, true],
    );
    one.heard("a", NOW + DEGRADED_MS);
    assert.equal(isDegraded(one, NOW + DEGRADED_MS), false);
  });

  it("never starts short-lease mode if no member is observed", () =>
    assert.equal(isDegraded(detectorOf(""), NOW + 1e6), false));
});

describe("a refused dial", () => {
  it("is reported once", () => {
    const one = detectorOf("a");
    assert.deepEqual([one.refused("a"), one.refused("a")], [true, false]);
  });

  it("can be reported again after the next frame from the member", () => {
    const one = detectorOf("a");
    one.refused("a");
    one.heard("a", NOW);
    assert.equal(one.refused("a"), true);
  });

  it("is not reported for a member that is not observed", () => assert.equal(detectorOf("a").refused("x"), false));

  it("supersedes a report of silence and is not followed by one", () => {
    const one = detectorOf("ab");
    one.silent(NOW + SILENT_MS);
    assert.equal(one.refused("a"), true);
    one.heard("b", NOW + SILENT_MS);
    assert.equal(one.refused("b"), true);
    assert.deepEqual(one.silent(NOW + 10_000), []);
  });

  it("is forgotten when the member rejoins in a newer view", () => {
    const one = detectorOf("a");
    one.refused("a");
    one.reset("a", NOW + 5000);
    assert.deepEqual(one.silent(NOW + 5000 + SILENT_ALONE_MS - 1), []);
    assert.deepEqual(
      one.silent(NOW + 5000 + SILENT_ALONE_MS),
      ["a"],
      "the member is reported as silent although it was suspected as closed before",
    );
  });
});

describe("an agent that hears few of its neighbours", () => {
  const nine = "abcdefghi";
  const isHeard = (one: FailureDetector, ids: string, atMs: number) => [...ids].forEach((id) => one.heard(id, atMs));

  it("suspects no member, however long that lasts", () => {
    const one = detectorOf(nine);
    for (let ms = 0; ms <= 10_000; ms += 250) {
      isHeard(one, "ab", NOW + ms);
      assert.deepEqual(one.silent(NOW + ms), []);
    }
  });

  it("still suspects silent neighbours if a majority's heartbeats reach it through the others", () => {
    const one = detectorOf(nine);
    isHeard(one, "ab", NOW + SILENT_MS);
    assert.deepEqual(one.silent(NOW + SILENT_MS, true), [..."cdefghi"]);
  });

  const gaps = [
    ["at once after a short gap", SILENT_MS / 2, "cdefghi"],
    ["only later after a long gap", 2 * SILENT_MS, ""],
  ] as const;
  for (const [name, forMs, suspected] of gaps) {
    it(`suspects silent neighbours ${name} between majorities`, () => {
      const one = detectorOf(nine);
      const againMs = NOW + SILENT_MS / 2 + forMs;
      one.silent(againMs - forMs, true);
      isHeard(one, "ab", againMs - 1);
      assert.deepEqual(one.silent(againMs - 1), []);
      for (const ms of [0, 1]) assert.deepEqual(one.silent(againMs + ms, true), ms === 0 ? [...suspected] : []);
    });
  }

  it("suspects silent neighbours if it hears at least a quarter of all neighbours", () => {
    const one = detectorOf(nine);
    isHeard(one, "abc", NOW + SILENT_MS);
    assert.deepEqual(one.silent(NOW + SILENT_MS), [..."defghi"]);
  });

  it("waits a full timeout after its isolation ends, and schedules a turn for then", () => {
    const one = detectorOf(nine);
    const againMs = NOW + 2 * SILENT_MS;
    for (let atMs = NOW; atMs < againMs; atMs += 250) one.silent(atMs);
    isHeard(one, "abcd", againMs);
    assert.deepEqual(one.silent(againMs), []);
    const dueMs = againMs - 250 + SILENT_MS;
    assert.deepEqual([one.nextMs(againMs), one.nextMs(againMs + DEGRADED_MS)], [againMs + DEGRADED_MS, dueMs]);
    isHeard(one, "abcd", dueMs);
    assert.deepEqual(one.silent(dueMs), [..."efghi"]);
  });
});

describe("distant neighbours", () => {
  it("get a timeout that is longer by `SILENT_ROUND_TRIPS` round trips", () => {
    const one = detectorOf("abx");
    one.turn(NOW, NOW, 200);
    const dueMs = NOW + SILENT_MS + SILENT_ROUND_TRIPS * 200;
    assert.deepEqual([silent(one, dueMs - 1), silent(one, dueMs)], [[], ["a", "b"]]);
  });
});

describe("a slow agent", () => {
  it("does not count its own stall as silence of its neighbours", () => {
    const one = detectorOf("ab");
    one.turn(NOW, NOW);
    assert.equal(one.turn(NOW + 100, NOW + 3000), 2900);
    assert.deepEqual([one.silent(NOW + 3000), isDegraded(one, NOW + 3000)], [[], false]);
  });

  it("measures a stall from the later of its last turn and the time at which the turn was due", () => {
    const one = detectorOf("a");
    one.turn(NOW, NOW);
    one.turn(NOW + 100, NOW + 900);
    assert.equal(one.turn(NOW + 100, NOW + 1800), 0, "the last turn was 900 ms ago");
    assert.equal(one.turn(NOW + 5000, NOW + 5000 + STALL_MS - 1), 0);
    assert.equal(one.turn(NOW + 6000, NOW + 5999), 0, "the turn came early");
    assert.equal(one.turn(NOW + 6000, NOW + 6000 + STALL_MS), STALL_MS);
  });

  it("extends its timeout in proportion to its own lag, until the lag has decayed", () => {
    const one = detectorOf("a");
    one.turn(NOW, NOW);
    one.turn(NOW, NOW + 200);
    one.heard("a", NOW + 200);
    const dueMs = NOW + 200 + SILENT_ALONE_MS + LAG_FACTOR * 200;
    assert.equal(one.nextMs(NOW + 200 + DEGRADED_ALONE_MS), dueMs);
    assert.deepEqual(one.silent(dueMs - 1), []);
    assert.deepEqual(one.silent(dueMs), ["a"]);
    one.heard("a", dueMs);
    for (let i = 0; i < 200; i++) one.turn(dueMs + i, dueMs + i);
    assert.deepEqual(one.silent(dueMs + SILENT_ALONE_MS + 1), ["a"]);
  });
});

describe("the frames that a slow agent processes", () => {
  const rows: readonly [string, number, number, number][] = [
    ["of many", DEGRADED_MS, WINDOW_MS, 0],
    ["of many", DEGRADED_MS, WINDOW_MS + 300, 300],
    ["of many", DEGRADED_MS, STALL_MS + 500, STALL_MS - WINDOW_MS],
    ["of two", DEGRADED_ALONE_MS, 300, 300],
    ["of two", DEGRADED_ALONE_MS, STALL_MS + 500, STALL_MS],
  ];
  for (const [which, usualMs, lateMs, soonerMs] of rows) {
    it(`may be old, so one member ${which} that lags ${lateMs} ms is degraded ${soonerMs} ms sooner`, () => {
      const ids = which === "of two" ? "a" : "ab";
      const one = detectorOf(ids);
      one.turn(NOW, NOW);
      one.turn(NOW, NOW + lateMs);
      for (const id of ids) one.heard(id, NOW + lateMs);
      assert.equal(one.degradedFromMs(), NOW + lateMs + usualMs - soonerMs);
    });
  }
});

describe("the next turn", () => {
  it("is due at the start of short-lease mode, then at the silence timeout, then never", () => {
    const one = detectorOf("a");
    assert.equal(one.nextMs(NOW), NOW + DEGRADED_ALONE_MS);
    assert.equal(one.nextMs(NOW + DEGRADED_ALONE_MS), NOW + SILENT_ALONE_MS);
    one.silent(NOW + SILENT_ALONE_MS);
    assert.equal(one.nextMs(NOW + SILENT_ALONE_MS), Infinity);
    assert.equal(detectorOf("").nextMs(NOW), Infinity);
  });

  it("is due at the earliest deadline of all neighbours", () => {
    const one = detectorOf("ab");
    one.heard("a", NOW + 300);
    assert.equal(one.nextMs(NOW + 300), NOW + DEGRADED_MS);
    one.heard("b", NOW + 600);
    assert.equal(one.nextMs(NOW + 600), NOW + 300 + DEGRADED_MS);
  });
});
