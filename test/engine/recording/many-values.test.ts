// Tests that a tag with too many values leaves the other tags theirs, in a thread, in a merge and in an output.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Recorder } from "../../../node/engine/recording/recorder.ts";
import { allocateSeries } from "../../../node/engine/recording/series-layout.ts";
import { SeriesReader } from "../../../node/engine/recording/series-reader.ts";
import { Totals } from "../../../node/metrics/samples/totals.ts";
import { valueOf } from "../../../node/metrics/series/endpoints.ts";
import { mergeSeries } from "../../../node/metrics/series/merge.ts";
import { MAX_SERIES } from "../../../node/metrics/series/series.ts";

/** Returns a function that counts 1 in a new thread. */
function threadOf(reader) {
  const memory = allocateSeries();
  reader.add(memory);
  const recorder = new Recorder(memory);
  return (values) => {
    const tags = Object.entries(values).map(([name, value]) => ({ name, value: `${value}`, isReserved: false }));
    recorder.add(recorder.intern({ metric: "m", tags }, "counter"), 1);
  };
}

const sumOf = (list, tag, wanted) =>
  list.reduce((sum, one) => sum + (valueOf(one, tag) === wanted ? one.value.sum : 0), 0);

it("keeps the names beside an id, and a name that first comes when the thread is full", () => {
  const reader = new SeriesReader();
  const count = threadOf(reader);
  for (let order = 0; order < 3000; order++) for (const name of ["/cart", "/pay"]) count({ name, order, region: "eu" });
  count({ name: "/quit" });
  assert.equal(sumOf(reader.all(), "region", "eu"), 6000);
  const report = reader.bounded(true);
  assert.deepEqual(
    ["/cart", "/pay", "/quit"].map((name) => sumOf(report, "name", name)),
    [3000, 3000, 1],
  );
});

it("reports what one merge gives when the row of an evicted series is evicted later", () => {
  const reader = new SeriesReader();
  const [first, second, third] = [0, 1, 2].map(() => threadOf(reader));
  for (let order = 0; order < MAX_SERIES; order++) first({ name: "b", order });
  second({ name: "c", order: 1 });
  assert.equal(sumOf(reader.bounded(false), "name", "c"), 1);
  for (let i = 0; i < MAX_SERIES; i++) third({ name: `a${i}` });
  assert.equal(sumOf(reader.bounded(false), "name", "c"), 0);
  second({ name: "c", order: 1 });
  assert.deepEqual(reader.bounded(false), mergeSeries(reader.all(), []));
});

it("keeps the names beside an id in the totals of an output", () => {
  const totals = new Totals({ maxSeries: 200, inSeconds: false });
  for (let i = 0; i < 500; i++)
    totals.add({ metric: "m", type: "counter", tags: Object.entries({ name: "/pay", order: `${i}` }) }, 0, 1);
  const { series, sum } = totals.all().at(-1);
  assert.deepEqual([Object.fromEntries(series.tags), sum], [{ name: "/pay", order: "__other__" }, 300]);
});
