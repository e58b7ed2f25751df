// Tests what is found in one endpoint's durations over time. They are recorded as a load thread records them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { slownessOf } from "../../../node/core/aggregation/slowness.ts";
import { AnswerTimes } from "../../../node/engine/recording/answer-times.ts";
import { Recorder } from "../../../node/engine/recording/recorder.ts";
import { allocateSeries } from "../../../node/engine/recording/series-layout.ts";
import { SeriesReader } from "../../../node/engine/recording/series-reader.ts";
import { Troubles } from "../../../node/engine/recording/troubles.ts";
import { intervalMs } from "../../../node/metrics/results.ts";
import { ANSWER_TIMES, stretchesOf } from "../../../node/metrics/series/answer-times.ts";
import { PER_SECOND, perSlotOf, TROUBLE } from "../../../node/metrics/series/per-second.ts";
import { Random } from "../../../sim/base/random.ts";

const FOUR_HOURS = 14_400;

function recorded(record) {
  const [memory, reader] = [allocateSeries(), new SeriesReader("a")];
  record(new Recorder(memory));
  reader.add(memory);
  return reader.bounded(true);
}

/** `tookMs(atS, random)` is the target. Requests come at `rate`, or from `vus` VUs without a think time. */
function seriesOf(tookMs, { seconds, rate = 15, vus, seed = 1, endpoints = 1 }) {
  const random = new Random(seed);
  return recorded((recorder) => {
    const [times] = Array.from({ length: endpoints }, (_, i) => new AnswerTimes(recorder, `/${i}`, 0));
    for (let vu = 0; vu < (vus ?? 1); vu++)
      for (let atMs = 0, ms = 0; atMs < 1000 * seconds; atMs += vus ? ms : 1000 / rate) {
        ms = tookMs(atMs / 1000, random);
        // The requests that are in flight at the end are missing, as they are in a live summary.
        if (atMs + ms <= 1000 * seconds) times.add(atMs, ms);
      }
    times.flush();
  });
}

function found(tookMs, { seconds = 40, loadIn = () => [{ value: 100 }], ...load } = {}) {
  const series = seriesOf(tookMs, { seconds, ...load });
  const rows = (key) =>
    perSlotOf(series.filter((one) => one.metric === PER_SECOND.answered && one.tags[0].value === key));
  const stretches = stretchesOf(series.filter(({ metric }) => metric === ANSWER_TIMES));
  return slownessOf(stretches, { rows, knownUntilMs: 1000 * seconds, loadIn, widthMs: intervalMs(1000 * seconds) });
}

function assertOne(all, kind, fromS, untilS, slackS = 1) {
  assert.deepEqual(
    all.map((one) => one.kind),
    [kind],
  );
  const offMs = Math.max(Math.abs(all[0].fromMs - 1000 * fromS), Math.abs(all[0].untilMs - 1000 * untilS));
  assert.ok(offMs <= 1000 * slackS, JSON.stringify(all));
}

const usual = (random) => random.between(10, 40);
const step =
  (fromS, untilS, ms, share = 1) =>
  (atS, random) =>
    atS >= fromS && atS < untilS && random.next() < share ? ms : usual(random);
const LOADS = [{ rate: 15 }, { rate: 1000 }, { vus: 10 }];

test("a step is slow, with its durations, also if one request in ten stays prompt", () => {
  for (const load of LOADS)
    for (const share of [1, 0.9]) {
      const all = found(step(10, 20, 2000, share), load);
      assertOne(all, "slow", 10, 20, load.vus ? 2 : 1);
      assert.ok(Math.abs(all[0].slowMs - 2000) < 100 && Math.abs(all[0].usualMs - 23) < 5, JSON.stringify(all));
    }
});

test("a step keeps its times in the fourth hour", () => {
  assertOne(found(step(12_345, 12_355, 900), { seconds: FOUR_HOURS, rate: 5 }), "slow", 12_345, 12_355);
});

test("pauses of 2 s every 6 s are one period of several spells, and a single one is none", () => {
  const pauses = (untilS) => (atS, random) =>
    usual(random) + (atS >= 6 && atS < untilS ? 1000 * Math.max(0, 2 - (atS % 6)) : 0);
  for (const load of LOADS) {
    const all = found(pauses(36), load);
    assertOne(all, "slow", 6, 32, 1.5);
    assert.equal(all[0].spells, 5);
    assert.deepEqual(found(pauses(12), load), []);
  }
});

test("pauses of 1.5 s every 6 s count together where each has few requests", () => {
  for (const rate of [5, 8, 12, 25])
    for (const fromS of [4, 4.2, 4.5, 4.8]) {
      const pauses = (atS) => 10 + (atS >= fromS ? 1000 * Math.max(0, 1.5 - ((atS - fromS) % 6)) : 0);
      const all = found(pauses, { rate });
      assertOne(all, "slow", fromS, fromS + 31.5, 1.2);
      assert.equal(all[0].spells, 6);
    }
});

test("pauses at a low rate are found also if they go on for the whole of a longer run", () => {
  const pauses = (atS) => 10 + 1000 * Math.max(0, 1.5 - ((atS + 1.5) % 6));
  assertOne(found(pauses, { rate: 5, seconds: 122 }), "slow", 4.5, 120, 1.2);
});

test("a steady rise is slowing and nothing else, in half a minute and in four hours", () => {
  for (const load of [{ seconds: 30 }, { seconds: 30, vus: 10 }, { seconds: FOUR_HOURS, rate: 3 }])
    for (const toMs of [130, 856]) {
      const rising = (atS, random) => (45 + ((toMs - 45) * atS) / load.seconds) * random.between(0.8, 1.2);
      assertOne(found(rising, load), "slowing", 0, load.seconds, load.seconds / 8);
    }
});

test("a rise that begins late is dated from then", () => {
  const rising = (atS, random) => usual(random) + Math.max(0, atS - 7200) / 10;
  assertOne(found(rising, { seconds: FOUR_HOURS, rate: 3 }), "slowing", 7200, FOUR_HOURS, 1500);
});

test("a rise counts only while the load stays the same", () => {
  const rising = (atS) => 20 + 4 * atS;
  const rampUntil =
    (endS) =>
    ({ fromMs }) => [{ value: 100 * Math.min(endS, fromMs / 1000) }];
  assert.deepEqual(found(rising, { loadIn: rampUntil(40) }), []);
  assertOne(found(rising, { loadIn: rampUntil(8) }), "slowing", 8, 40, 4);
});

test("long polls, two speeds, a tail and a wide distribution are nothing, whenever the results are read", () => {
  const healthy = [
    (_, random) => (random.next() < 0.5 ? 8000 : random.between(10, 8000)),
    step(0, Infinity, 1200, 0.5),
    (_, random) => (random.next() < 0.02 ? random.between(1000, 14_000) : usual(random)),
    (_, random) => 20 * 100 ** random.next(),
  ];
  for (const [i, target] of healthy.entries())
    for (let seed = 1; seed <= 60; seed++)
      for (const load of [{ rate: 2 }, { rate: 100 }, { vus: 20 }])
        assert.deepEqual(
          found(target, { ...load, seed, seconds: 3 * seed }),
          [],
          `${i} ${seed} ${JSON.stringify(load)}`,
        );
});

test("four hours of durations from 1 ms to 1 minute take a bounded number of counts", () => {
  const series = seriesOf((_, random) => 60_000 ** random.next(), { seconds: FOUR_HOURS, rate: 30 });
  const cellsOf = (metric) =>
    series.filter((one) => one.metric === metric).flatMap(({ value }) => value.sketch.index).length;
  assert.ok(cellsOf(ANSWER_TIMES) <= 40 * 320 && cellsOf(PER_SECOND.answered) <= 25 * FOUR_HOURS);
});

test("a thread with many endpoints records fewer stretches, which still show a step and a rise", () => {
  const many = { seconds: FOUR_HOURS, rate: 5, endpoints: 100 };
  const series = seriesOf((_, random) => 60_000 ** random.next(), many).filter((one) => one.metric === ANSWER_TIMES);
  assert.equal(stretchesOf(series).length, 96);
  assertOne(found(step(12_345, 12_355, 900), many), "slow", 12_345, 12_355);
  for (const seconds of [130, 600, 3600, 8300, FOUR_HOURS]) {
    const rising = (atS, random) => (45 + (100 * atS) / seconds) * random.between(0.8, 1.2);
    assertOne(found(rising, { ...many, seconds }), "slowing", 0, seconds, seconds / 8);
  }
});

test("the stretches of threads with few and with many endpoints add up to the wider ones", () => {
  const [fine, coarse] = [1, 100].map((endpoints) =>
    seriesOf((atS) => 10 + atS, { seconds: 600, endpoints }).filter(({ metric }) => metric === ANSWER_TIMES),
  );
  assert.deepEqual(stretchesOf([...fine, ...coarse]), stretchesOf([...coarse, ...coarse]));
});

test("a thread that is in trouble again and again records ten such times, and then only longer ones", () => {
  const series = recorded((recorder) => {
    const troubles = new Troubles(recorder);
    for (let second = 0; second < FOUR_HOURS; second++)
      if (second % 60 < (second > 12_000 ? 30 : 10)) troubles.suffered("/a", 1000 * second, 1000 * second);
      else troubles.answered();
  });
  const spans = series.filter(({ metric }) => metric === TROUBLE.span);
  assert.equal(spans.length, 11);
  assert.ok(spans.every(({ tags }) => tags[0].name === "agent" && tags[0].value === "a"));
});
