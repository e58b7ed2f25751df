// Tests that series add up to the same result in any order and grouping, and that overflow bounds them and loses no count.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { it } from "node:test";
import { summarise } from "../../../node/core/aggregation/summary.ts";
import { compareSeries, isEvictable, keyOf, mergeSeries, mergeValues } from "../../../node/metrics/series/merge.ts";
import {
  FAILURES,
  MAX_REASONS,
  MAX_REASONS_PER_STEP,
  MAX_SAMPLES,
  MAX_SERIES,
  OTHER,
} from "../../../node/metrics/series/series.ts";
import "../../../node/tools/table.ts";
import { decodeFrame, encodeFrame } from "../../../node/wire/codec.ts";
import { member, membersOf, NOW, plan, runOf, snapshot, threshold, totals } from "../../core/support.ts";
import { forSeeds } from "../../support/random.ts";
import { anyNumber, randomSeries, tag } from "./random-series.ts";

/** Merges two random items into one until `left` of them remain, as a gather over an arbitrary tree does. */
function mergedAtRandom(random, items, merge, left = 1) {
  const pool = [...items];
  const take = () => pool.splice(random.integer(0, pool.length - 1), 1)[0];
  while (pool.length > left) pool.push(merge(take(), take()));
  return pool;
}

function summaryOf(lists) {
  const thresholds = [threshold("p(95)<9", "http_req_duration", { tags: { status: "503" } })];
  const ids = ["a", "b", "c"];
  const snapshots = ids.map((id, i) => snapshot(id, 1, { done: true, totals: totals({ series: lists[i] ?? [] }) }));
  return summarise(
    runOf(plan(10, 10, { thresholds }), NOW),
    membersOf(...ids.map((id) => member(id))),
    snapshots,
    NOW + 70_000,
  );
}

const overWire = (series) => decodeFrame(encodeFrame({ seriesSlice: { offset: 0, series } })).seriesSlice.series;
const counted = (list) => list.reduce((sum, { value }) => sum + (value.count ?? value.total ?? 0), 0);

it("a few series give the same summary in any order and grouping, over the wire too", () => {
  forSeeds(60, (random) => {
    const lists = Array.from({ length: 6 }, () => randomSeries(random, random.integer(0, 60), 15));
    const expected = lists.reduce(mergeSeries, []);
    const groups = mergedAtRandom(random, lists, (a, b) => overWire(mergeSeries(a, b)), random.integer(1, 3));
    assert.deepEqual(groups.reduce(mergeSeries, []), expected);
    assert.deepEqual(summaryOf(groups), summaryOf([expected]));
  });
});

it("series that overflow every budget give the same summary in any order and grouping", () => {
  forSeeds(3, (random) => {
    const lists = Array.from({ length: 5 }, () => randomSeries(random, random.integer(2000, 7000), 4000));
    const expected = mergeSeries(lists.flat(), []);
    const groups = mergedAtRandom(random, lists, mergeSeries, random.integer(1, 3));
    assert.deepEqual(groups.reduce(mergeSeries, []), expected);
    const summary = summaryOf(groups);
    assert.deepEqual(summary, summaryOf([expected]));
    assert.equal(summary.overflow.tag, "user");
    assert.equal(counted(expected), counted(lists.flat()));
    const evictable = expected.filter(isEvictable);
    const reasons = evictable.filter(({ metric }) => metric === FAILURES).length;
    assert.deepEqual([evictable.length - reasons, reasons], [MAX_SERIES, MAX_REASONS]);
    assert.ok(expected.filter(({ value }) => value.sample).length <= MAX_REASONS + MAX_SAMPLES);
  });
});

const failure = (name, reason) => ({
  metric: FAILURES,
  tags: [tag("kind", "status"), tag("name", name), tag("reason", reason, false), tag("status", "503")],
  value: { type: "failures", count: 1, sample: reason },
});

it("each of 5,000 failing steps keeps its status and kind, while samples stay bounded", () => {
  const merged = mergeSeries(
    Array.from({ length: 5000 }, (_, i) => failure(`step ${i}`, "Busy")),
    [],
  );
  assert.equal(new Set(merged.map(({ tags }) => `${tags[0].value} ${tags[1].value} ${tags[3].value}`)).size, 5000);
  assert.equal(merged.filter(({ value }) => value.sample !== "").length, MAX_REASONS + MAX_SAMPLES);
});

it("a step with a different reason for every failure leaves room for the reasons of other steps", () => {
  const noisy = Array.from({ length: 1000 }, (_, i) => failure("a", `no order ${i}`));
  const merged = mergeSeries(noisy, [failure("b", "Busy")]).map(({ tags, value }) => [tags[2].value, value.count]);
  assert.equal(merged.length, MAX_REASONS_PER_STEP + 2);
  assert.deepEqual(
    [merged[0], merged.at(-1)],
    [
      [OTHER, 1000 - MAX_REASONS_PER_STEP],
      ["Busy", 1],
    ],
  );
});

it("one name with two types, and one tag that is reserved on one side only, stay apart", () => {
  const counter = { metric: "m", tags: [tag("t", "v")], value: { type: "counter", sum: 1 } };
  const rate = { ...counter, value: { type: "rate", hits: 1, total: 2 } };
  const unreserved = { ...counter, tags: [tag("t", "v", false)] };
  assert.deepEqual(mergeSeries([rate, unreserved], [counter]), [unreserved, counter, rate]);
});

it("counters add without rounding, so terms that cancel leave exactly the rest", () => {
  forSeeds(300, (random) => {
    const rest = anyNumber(random);
    const terms = Array.from({ length: 8 }, () => anyNumber(random)).flatMap((sum) => [sum, -sum || 0]);
    const counters = [rest, ...terms].map((sum) => ({ type: "counter", sum }));
    assert.deepEqual(mergedAtRandom(random, counters, mergeValues), [{ type: "counter", sum: rest }]);
    const nearest = Math.max(-Number.MAX_VALUE, Math.min(Number.MAX_VALUE, rest + terms[0]));
    assert.equal(mergeValues(counters[0], counters[1]).sum, nearest);
  });
});

it("a gauge keeps its latest value, and the greater of two that were set at the same time", () => {
  const gauge = (value, atMs) => ({ type: "gauge", value, atMs, min: value, max: value });
  assert.deepEqual([gauge(9, 1), gauge(-2, 2), gauge(-3, 2)].reduce(mergeValues), { ...gauge(-2, 2), min: -3, max: 9 });
});

it("the text of a key sorts as the key does", () => {
  forSeeds(20, (random) => {
    const list = randomSeries(random, 300, 10);
    for (let i = 1; i < list.length; i++) {
      const isSameKey = compareSeries(list[i - 1], { ...list[i], value: list[i - 1].value }) === 0;
      assert.ok(isSameKey ? keyOf(list[i - 1]) === keyOf(list[i]) : keyOf(list[i - 1]) < keyOf(list[i]));
    }
  });
});
