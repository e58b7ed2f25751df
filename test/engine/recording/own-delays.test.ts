// Tests that every time which the generator may have lengthened by 2 ms or more is reported.
// Process: its own, because it changes the thread's record of stalls.

import assert from "node:assert/strict";
import { test } from "node:test";
import { addedTimeOf } from "../../../node/engine/recording/added-time.ts";
import { OwnDelays } from "../../../node/engine/recording/own-delays.ts";
import {
  ADDED_DELAY,
  ADDED_TO_ANY,
  ADDED_TO_ARRIVAL,
  ADDED_TO_SETUP,
  PAUSE,
  STARVED,
} from "../../../node/metrics/series/series.ts";
import { Read } from "../../../node/timing/receive-times.ts";
import { noteWork, stalledBetween } from "../../../node/timing/stalls.ts";
import { forSeeds } from "../../support/random.ts";

// The only stall lasts from 100 to 110 ms after a time that the real clock never reaches.
const BASE_MS = 1e12;
noteWork(BASE_MS + 100);
noteWork(BASE_MS + 110);

function setUp() {
  const samples = [];
  const observe = (metric, value) => samples.push({ metric, value });
  const delays = OwnDelays.of({ intern: ({ metric }) => metric, observe, add: observe });
  return { delays, valuesOf: (name) => samples.filter(({ metric }) => metric === name).map(({ value }) => value) };
}

/** Records an exchange whose times count from `BASE_MS`. If `read` is null, its end has no kernel timestamp. */
function record({
  start = 120,
  written = start,
  sentBy = written,
  end = 150,
  duration = end - start,
  read = {},
  ...more
}) {
  const { delays, valuesOf } = setUp();
  const [startMs, writtenMs, sentByMs, endMs] = [start, written, sentBy, end].map((ms) => BASE_MS + ms);
  const ending = Object.assign(new Read(), { readMs: endMs }, read);
  const endDoubt = read === null ? undefined : ending.endResponse();
  const times = { startMs, writtenMs, sentByMs, firstByteMs: endMs, endMs, endDoubt };
  delays.onExchange({ ...times, error: null, ...more }, duration);
  return Object.assign(valuesOf, { follow: () => ending.noteLaterBytes() });
}

const unread = (ms) => ({ endResponse: () => ms });
const setup = { blockedMs: 12, connectingMs: 3, tlsMs: 15 };
const busy = { ...setup, addedMs: 3 };

for (const [what, exchange, toDuration, toArrival = [], toSetup = []] of [
  ["a read that is under 2 ms late", { read: { lateMs: 1.9 } }, []],
  ["a read that is 2 ms late", { read: { lateMs: 2 } }, [2]],
  ["a late read with a greater doubt", { read: { lateMs: 2, doubtMs: 7 } }, [7]],
  ["two small delays", { read: { lateMs: 1, unread: unread(1.5) } }, [2.5]],
  ["a delay beyond the whole duration", { read: { unread: unread(99) } }, [30]],
  ["a read that was late since before the write", { written: 145, read: { lateMs: 20 } }, [5]],
  ["a stall that a timestamp corrects", { start: 90, end: 110 }, []],
  ["a stall before a read without a timestamp", { start: 90, end: 110, read: null }, [10]],
  ["a stall before a failure", { start: 90, end: 110, read: null, error: {} }, []],
  ["a stall before the write", { start: 90, written: 115 }, [10]],
  ["a stall during the write", { start: 90, sentBy: 115 }, [10], [10]],
  ["a stall while connecting", { start: 90, written: 120, duration: 30, setup }, [], [], [8]],
  ["short work for a script's setup", { written: 150, end: 160, duration: 10, setup: busy }, [], [], [3]],
  ["short work for a plan's setup", { written: 150, end: 160, setup: busy }, [3], [], [3]],
  ["short work for a stream's setup", { written: 150, end: 160, setup: busy, eventDoubtMs: 0 }, [3], [3], [3]],
  ["a stall while the target was in its handshake", { start: 90, written: 120, setup: { ...setup, addedMs: 1 } }, [3]],
  ["a stall before a request that was never written", { written: -BASE_MS, setup: { ...busy, addedMs: 0 } }, []],
  ["short work before the write and a read that is a little late", { written: 121.5, read: { lateMs: 1 } }, [2.5]],
  ["a long upload and a read that is a little late", { written: 130, read: { lateMs: 1 } }, []],
  ["a broker's quick acknowledgement", { written: 123, end: 123, firstByteMs: 0 }, []],
  ["a doubtful first byte", { firstByteDoubtMs: 2 }, [], [2]],
  ["a stall before a stream's request", { start: 90, written: 115, eventDoubtMs: 1 }, [10], [11]],
  ["a stall before a stream whose events are exact", { start: 90, written: 115, eventDoubtMs: 0 }, [10], [10]],
]) {
  test(`only the times that may be 2 ms too long are reported after ${what}`, () => {
    const valuesOf = record(exchange);
    assert.deepEqual([ADDED_DELAY, ADDED_TO_ARRIVAL, ADDED_TO_SETUP].map(valuesOf), [toDuration, toArrival, toSetup]);
    const all = [...toDuration, ...toArrival];
    assert.deepEqual(valuesOf(ADDED_TO_ANY), all.length > 0 ? [Math.max(...all)] : []);
  });
}

test("a doubtful end is reported once other bytes turn out to follow the response", () => {
  const valuesOf = record({ read: { doubtMs: 6 } });
  assert.deepEqual(valuesOf(ADDED_DELAY), []);
  valuesOf.follow();
  assert.deepEqual([ADDED_DELAY, ADDED_TO_ANY].map(valuesOf), [[6], [6]]);
});

test("short work before the write and a small doubt add up in the time to the first byte", () => {
  assert.deepEqual(record({ written: 121.5, firstByteDoubtMs: 1 })(ADDED_TO_ANY), [2.5]);
});

test("a request with a doubtful first byte and a doubtful end is counted once", () => {
  const valuesOf = record({ firstByteDoubtMs: 3, read: { doubtMs: 6 } });
  valuesOf.follow();
  assert.deepEqual([ADDED_DELAY, ADDED_TO_ANY].map(valuesOf), [[6], [6]]);
});

test("a child's delays are reported, and its pauses are sampled evenly from the start of the run", () => {
  for (const [runMs, pauses] of [
    [1_000, [53, 6, 0, 0]],
    [20, [6, 0]],
  ]) {
    const { delays, valuesOf } = setUp();
    delays.onBatch({ elapsedMs: 200, busyMs: 0, cpuMs: 0, addedMs: [1, 2], pausesMs: [100] }, runMs);
    assert.deepEqual([valuesOf(ADDED_DELAY), valuesOf(PAUSE)], [[2], pauses]);
  }
});

test("a child is starved only if it is always busy, gets little CPU and sees pauses", () => {
  const starved = [{}, { busyMs: 940 }, { cpuMs: 260 }, { pausesMs: [90] }].map((more) => {
    const { delays, valuesOf } = setUp();
    delays.onBatch({ elapsedMs: 1_000, busyMs: 960, cpuMs: 240, pausesMs: [60, 50], ...more }, 700);
    return valuesOf(STARVED);
  });
  assert.deepEqual(starved, [[700], [], [], []]);
});

test("no bound of 2 ms or more goes unreported, and a later end never lowers one", () => {
  let reported = 0;
  forSeeds(2000, (random) => {
    const upTo = (ms) => (random.next() < 0.4 ? 0 : random.integer(0, 8 * ms) / 8);
    const start = 96 + upTo(16);
    const written = start + upTo(2);
    const [sentBy, end] = [written + upTo(2), written + 5 + upTo(10)];
    const [lateMs, blockedMs, firstByteDoubtMs] = [upTo(2), upTo(1), upTo(2)];
    const read = { lateMs, unread: unread(blockedMs) };
    const valuesOf = record({ start, written, sentBy, end, firstByteDoubtMs, read });

    const [startMs, writtenMs, sentByMs, endMs] = [start, written, sentBy, end].map((ms) => BASE_MS + ms);
    const instants = { startMs, writtenMs, sentByMs, firstByteMs: endMs, firstByteDoubtMs, endMs };
    const [added, later] = [lateMs, lateMs + 1].map((ms) =>
      addedTimeOf(instants, { durationMs: end - start, earlyMs: 0, lateMs: ms, blockedMs }, stalledBetween),
    );
    const expected = [added.toDurationMs, added.toArrivalMs, added.toAnyMs].map((ms) => (ms >= 2 ? [ms] : []));
    assert.deepEqual([ADDED_DELAY, ADDED_TO_ARRIVAL, ADDED_TO_ANY].map(valuesOf), expected);
    assert.ok(Object.keys(added).every((key) => later[key] >= added[key]));
    reported += valuesOf(ADDED_TO_ANY).length;
  });
  assert.ok(reported > 200 && reported < 1800, `${reported} requests were reported`);
});

test("a time that is no number is a bug, and does not pass as exact", () => {
  assert.throws(() => record({ setup: { ...setup, tlsMs: Number.NaN } }), /every bound is a number/);
});
