// Tests how tags and custom metrics are exported, by what a receiver, a collector, a scraper and Prometheus get.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createExposition, MAX_SCRAPED_SERIES } from "../../node/api/exposition.ts";
import { Cardinality, MAX_SERIES } from "../../node/metrics/catalogue/cardinality.ts";
import { labelsOf, readingKey } from "../../node/metrics/catalogue/reading.ts";
import { OtlpExport } from "../../node/outputs/otlp/otlp.ts";
import { Collector } from "../outputs/otlp/collector.ts";
import { Receiver } from "../outputs/remote-write/receiver.ts";
import { counter, gauge, push, read, SERIES, STEP } from "./custom-series.ts";
import { requestSeries, seriesWith } from "./series.ts";

describe("tags and custom metrics", () => {
  for (const protocol of ["1.0", "2.0"])
    it(`reach a receiver of remote write ${protocol}`, async () => {
      await using receiver = await Receiver.start();
      await push(receiver.url, protocol);
      const named = (name) => receiver.received[0].written.series.filter(({ labels }) => labels[0][1] === name);
      const values = (name) => named(name).map(({ samples }) => samples.at(-1).value);
      const { labels } = named("loadswarm_requests_total")[0];
      const { job, tag_job, tag_le, tag_area, le } = Object.fromEntries(labels);
      assert.deepEqual([job, tag_job, tag_le, tag_area, le], ["loadswarm", "mine", "x", "browse", undefined]);
      assert.equal(new Set(labels.map(([name]) => name).filter((name) => /^tag_a_b_\w{8}$/.test(name))).size, 2);
      assert.deepEqual(values("loadswarm_counter_orders_total"), [3]);
      assert.deepEqual(values("loadswarm_gauge_orders_total"), [-4, 9]);
      assert.deepEqual(values("loadswarm_rate_hits_total"), [3, 1]);
      const histogram = named("loadswarm_trend_profit")[0].histograms.at(-1);
      assert.deepEqual([histogram.countInt, histogram.zeroCountInt, histogram.sum], [6, 1, 1017]);
      // At schema 6, a magnitude of 1 has the index 0, and one of 8 has the index 192.
      assert.deepEqual(
        [histogram.negativeSpans.map(({ offset }) => offset), histogram.negativeDeltas],
        [
          [0, 191],
          [1, 1],
        ],
      );
    });

  it("reach a collector with their types, and with negative buckets", async () => {
    await using collector = await Collector.start();
    const hooks = { collect: () => read(SERIES), now: Date.now, onEvent() {}, onError: assert.fail };
    await new OtlpExport({ url: collector.url, intervalMs: 3_600_000, resource: {}, ...hooks }).leave();
    const metrics = Object.fromEntries(collector.exported[0].metrics.map((metric) => [metric.name, metric]));
    assert.equal(metrics.loadswarm_counter_orders_total.isMonotonic, true);
    const attributes = { run_id: "r-1", scenario: "shop", tag_kind: "odd" };
    assert.deepEqual(metrics.loadswarm_counter_orders_total.points[0].attributes, attributes);
    assert.equal(metrics.loadswarm_gauge_orders_total.kind, "gauge");
    const { scale, min, max, zeroCount, negative } = metrics.loadswarm_trend_profit.points[0];
    const bounds = negative.bucketCounts.flatMap((n, i) =>
      Array(n).fill(2 ** ((negative.offset + i + 1) / 2 ** scale)),
    );
    assert.deepEqual([min, max, zeroCount, bounds], [-8, 1024, 1, [1, 8, 8]]);
  });

  it("are served to a scraper, in one family for each metric", async () => {
    const { text } = await createExposition()(read(SERIES));
    for (const line of [
      'loadswarm_counter_orders_total{run_id="r-1",scenario="shop",tag_kind="odd"} 3',
      'loadswarm_gauge_orders_total{run_id="r-1",tag_shard="a"} -4',
      'loadswarm_rate_hits_total{run_id="r-1",result="fail"} 1',
      'loadswarm_trend_profit_bucket{run_id="r-1",le="0.0"} 4',
      'loadswarm_trend_profit_bucket{run_id="r-1",le="10.0"} 5',
      "# TYPE loadswarm_gauge_orders_total gauge",
    ])
      assert.equal(text.split("\n").filter((each) => each === line).length, 1, line);
  });

  it("lose their tags at the lean level, where a gauge is its latest value", () => {
    const readings = read(SERIES, "lean");
    assert.ok(readings.flatMap(labelsOf).every(([name]) => !name.startsWith("tag_")));
    assert.deepEqual(
      readings.filter(({ meter }) => meter.name.includes("_gauge_")).map(({ value }) => value),
      [-4],
    );
  });
});

describe("the series limit", () => {
  const many = (count, seriesOf) => Array.from({ length: count }, (_, i) => seriesOf(count - i)).flat();
  const sumOf = (readings, pattern) =>
    readings.filter(({ meter }) => pattern.test(meter.name)).reduce((sum, { value }) => sum + value, 0);

  it("holds while tag values and metrics multiply, loses no count, and lets no counter fall or end", () => {
    const cardinality = new Cardinality();
    let before = new Map();
    for (const count of [10, 150, 600, 1500]) {
      const series = many(count, (i) => [
        requestSeries({ ...STEP, user: `u${i}` }, count),
        seriesWith("orders", { [`tag${i % 900}`]: `v${i}` }, counter(count)),
        seriesWith("depth", { user: `u${i}` }, gauge(1)),
        ...(count > 600 ? [seriesWith(`metric${i}`, {}, counter(count))] : []),
      ]);
      const late = count === 600 || count === 1500 ? [requestSeries({ ...STEP, name: "late" }, 1)] : [];
      const readings = cardinality.admit(read([...series, ...late]), () => 1);
      assert.ok(readings.length <= MAX_SERIES, String(readings.length));
      assert.equal(sumOf(readings, /^loadswarm_requests_total/), count * count + late.length);
      assert.equal(sumOf(readings, /^loadswarm_counter_/), count * count * (count > 600 ? 2 : 1));
      assert.ok(
        readings.every(
          ({ meter, value }) => meter.type !== "gauge" || /^loadswarm_(planned_)?vus$/.test(meter.name) || value === 1,
        ),
      );
      const counters = readings.filter(({ meter }) => meter.type === "counter");
      const now = new Map(counters.map(({ meter, labels, tags, value }) => [readingKey(meter, labels, tags), value]));
      assert.equal(now.size, counters.length);
      for (const [key, value] of before) assert.ok(now.get(key) >= value, key);
      before = now;
    }
  });

  it("leaves room for names beside a tag with many values, and keeps the constant tags of many steps", () => {
    const users = many(2000, (i) => requestSeries({ ...STEP, user: `u${i}` }, 1));
    const steps = many(150, (i) => requestSeries({ ...STEP, name: `step${i}`, area: `a${i}` }, 1));
    const labels = new Cardinality()
      .admit(read([...users, ...steps]), () => 1)
      .filter(({ meter }) => meter.name === "loadswarm_requests_total")
      .map((one) => Object.fromEntries(labelsOf(one)));
    assert.equal(labels.filter(({ request, tag_area }) => request.slice(4) === tag_area?.slice(1)).length, 150);
    assert.ok(labels.some(({ request, tag_user }) => request === "pay" && tag_user === "__other__"));
  });

  it("holds a counter to which a negative amount was added", () => {
    const cardinality = new Cardinality();
    const exported = (sum) =>
      sumOf(
        cardinality.admit(read([seriesWith("n", {}, counter(sum))]), () => 1),
        /_counter_/,
      );
    assert.deepEqual([-1, 5, 0, 3, 8].map(exported), [0, 5, 5, 5, 8]);
  });

  it("bounds a scrape of 5,000 steps", async () => {
    const { text } = await createExposition()(read(many(5000, (i) => requestSeries({ ...STEP, name: `s${i}` }, 1))));
    const lines = text.split("\n").filter((line) => line.startsWith("loadswarm_"));
    const counts = lines
      .filter((line) => line.startsWith("loadswarm_requests_total"))
      .map((line) => line.split(" ")[1]);
    assert.ok(lines.length <= MAX_SCRAPED_SERIES);
    assert.equal(
      counts.reduce((sum, count) => sum + Number(count), 0),
      5000,
    );
  });
});
