// Tests the series in a load thread's memory: their budgets, their bounds and how the main thread reads them.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_FOLDED_SERIES, MAX_TAG_VALUE_LENGTH } from "../../../node/budget/limits.ts";
import { Recorder } from "../../../node/engine/recording/recorder.ts";
import { allocateSeries, TOP } from "../../../node/engine/recording/series-layout.ts";
import { SeriesReader } from "../../../node/engine/recording/series-reader.ts";
import { mergeSeries } from "../../../node/metrics/series/merge.ts";
import { MAX_REASONS, MAX_REASONS_PER_STEP, MAX_SERIES, MAX_TAGS, OTHER } from "../../../node/metrics/series/series.ts";
import { Sketch } from "../../../node/metrics/sketch.ts";

const free = (name, value) => ({ name, value: String(value), isReserved: false });
const reserved = (name, value) => ({ name, value: String(value), isReserved: true });
const key = (...tags) => ({ metric: "m", tags });
const usedBytes = (memory) => 8 * new Float64Array(memory, 0, TOP + 1)[TOP];

function setUp(reader = new SeriesReader()) {
  const memory = allocateSeries();
  reader.add(memory);
  return { memory, reader, recorder: new Recorder(memory) };
}

test("a series of requests has the same sketches as dense ones, over the whole range", () => {
  const { recorder, reader } = setUp();
  const slot = recorder.intern(key(), "requests");
  const [duration, latency, waiting] = [Sketch.create(), Sketch.create(), Sketch.create()];
  const values = [-1, 0, ...Array.from({ length: 3000 }, (_, i) => 2 ** (i / 70 - 13))];
  for (const ms of values) {
    recorder.request(slot, 1, 2 ** 33);
    recorder.timings(slot, ms, ms * 3, ms / 2);
    duration.record(ms);
    latency.record(ms * 3);
    if (ms >= 0) waiting.record(ms / 2);
  }
  recorder.unanswered(slot, 5, 0);
  assert.deepEqual(reader.all()[0].value, {
    type: "requests",
    count: values.length,
    unanswered: 1,
    bytesSent: values.length + 5,
    bytesReceived: values.length * 2 ** 33,
    duration: duration.extract(),
    latency: latency.extract(),
    waiting: waiting.extract(),
  });
  assert.deepEqual(reader.overall(), duration.extract());
});

test("latencies count as the durations only if every bucket agrees, in every thread", () => {
  const first = setUp();
  const second = setUp(first.reader);
  const record = ({ recorder }, durationMs, latencyMs) => {
    const slot = recorder.intern(key(), "requests");
    recorder.timings(slot, durationMs, latencyMs, -1);
    recorder.request(slot, 0, 0);
  };
  for (const thread of [first, second]) for (const ms of [4.25, 7.75]) record(thread, ms, ms);
  const [{ value: before }] = first.reader.all();
  assert.equal(before.latency, before.duration);
  // The sums, the extremes and the pages stay equal.
  record(second, 5, 6);
  record(second, 7, 6);
  const latency = Sketch.create();
  for (const ms of [4.25, 7.75, 4.25, 7.75, 6, 6]) latency.record(ms);
  assert.deepEqual(first.reader.all()[0].value.latency, latency.extract());
});

test("a full thread takes no more memory for new values, even after a crash, but keeps every reserved key", () => {
  const { memory, recorder, reader } = setUp();
  for (let i = 0; i <= MAX_SERIES; i++) recorder.add(recorder.intern(key(free("id", i)), "counter"), 1);
  const fullBytes = usedBytes(memory);
  const successor = new Recorder(memory);
  for (let i = 0; i < 3 * MAX_SERIES; i++) successor.add(successor.intern(key(free("id", i)), "counter"), 1);
  assert.equal(usedBytes(memory), fullBytes);
  for (let i = 0; i < 50_000; i++) successor.add(successor.intern(key(reserved("step", i)), "counter"), 1);
  const series = reader.bounded(false);
  assert.equal(series.length, MAX_SERIES + 1 + 50_000);
  const sumOf = (id) => series.find(({ tags }) => tags[0].value === id).value.sum;
  assert.deepEqual([sumOf("7"), sumOf(OTHER)], [2, 2 * MAX_SERIES + 1]);
});

test("made-up tag names end under the reserved tags alone", () => {
  const { recorder, reader } = setUp();
  const kept = MAX_SERIES + MAX_FOLDED_SERIES;
  for (let i = 0; i < kept + 100; i++)
    recorder.add(recorder.intern(key(reserved("a", "b"), free(`n${i}`, 1)), "counter"), 1);
  const series = reader.all();
  assert.deepEqual([series.length, series[0].tags, series[0].value.sum], [kept + 1, [reserved("a", "b")], 100]);
});

test("failure reasons have their own budget, of which one step cannot use all", () => {
  const { recorder, reader } = setUp();
  const fail = (step, reason) =>
    recorder.failure(recorder.intern(key(reserved("name", step), free("reason", reason)), "failures"));
  const apart = () => reader.all().filter(({ tags }) => tags[1]?.name === "reason" && tags[1].value !== OTHER).length;
  for (let i = 0; i < MAX_SERIES; i++) recorder.intern(key(free("id", i)), "counter");
  for (let i = 0; i < 1000; i++) fail("pay", i);
  assert.equal(apart(), MAX_REASONS_PER_STEP);
  for (let i = 0; i < 1000; i++) fail(i, "ECONNRESET");
  assert.equal(apart(), MAX_REASONS);
  assert.equal(
    reader.all().reduce((sum, { value }) => sum + value.count, 0),
    2000,
  );
});

test("keys and samples are cut at whole characters, and values that are not finite are ignored", () => {
  const { recorder, reader } = setUp();
  const many = Array.from({ length: 200 }, (_, i) => free(`a${1000 + i}`, "😀".repeat(500)));
  const slot = recorder.intern(key(...many, reserved("z", "x".repeat(300))), "failures");
  assert.equal(recorder.failure(slot), true);
  recorder.setSample(slot, "€".repeat(500));
  recorder.setSample(slot, "later");
  assert.equal(recorder.failure(slot), false);
  for (const value of [Number.NaN, Infinity]) {
    recorder.add(recorder.intern(key(), "counter"), value);
    recorder.set(recorder.intern(key(), "gauge"), value, 1);
    recorder.observe(recorder.intern(key(), "trend"), value);
  }
  const [{ tags, value }, ...others] = reader.all();
  assert.deepEqual([value, others], [{ type: "failures", count: 2, sample: "€".repeat(85) }, []]);
  assert.deepEqual(
    [tags.length, tags[0].value.length, tags.at(-1).value.length],
    [MAX_TAGS, MAX_TAG_VALUE_LENGTH, 300],
  );
  assert.ok(tags[0].value.isWellFormed());
});

test("reading at any moments gives what one merge of everything gives, and leaves unchanged series alone", () => {
  const reader = new SeriesReader();
  const recorders = [0, 1, 2].map(() => setUp(reader).recorder);
  const quiet = recorders[0].intern(key(reserved("a", "quiet")), "rate");
  recorders[0].hit(quiet, true);
  const [first] = reader.bounded(false);
  for (let i = 1; i <= 24_000; i++) {
    const recorder = recorders[i % 3];
    const slot = recorder.intern(key(free("id", (i * 7919) % 9001), reserved("status", i % 2)), "requests");
    recorder.request(slot, 1, 2);
    recorder.timings(slot, i % 50, i % 70, i % 30);
    if (i % 6000 === 0) assert.deepEqual(reader.bounded(false), mergeSeries(reader.all(), []));
  }
  assert.equal(reader.bounded(false)[0], first);
  assert.ok(reader.all().length > 2 * MAX_SERIES);
  assert.equal(
    reader.bounded(true).reduce((sum, { value }) => sum + (value.count ?? 0), 0),
    24_000,
  );
});
