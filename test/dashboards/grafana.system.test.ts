// Opens the dashboards as Grafana does, on a real Prometheus that holds synthetic runs.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { DASHBOARDS } from "../../dashboards/main.ts";
import { customMeter } from "../../node/metrics/catalogue/custom.ts";
import { HEALTH_METERS as H, RUN_METERS as R, SWARM_METERS as S } from "../../node/metrics/catalogue/meters.ts";
import { totalsOf } from "../../node/metrics/catalogue/totals.ts";
import { encodeV1 } from "../../node/outputs/remote-write/encode-v1.ts";
import { SeriesTable } from "../../node/outputs/remote-write/series-table.ts";
import { compress } from "../../node/outputs/remote-write/snappy.ts";
import { reading, sketchOf } from "../metrics/readings.ts";
import { DashboardView } from "../support/grafana.ts";
import { Prometheus, prometheusMissing } from "../support/prometheus.ts";
import { panelsOf } from "./queries.ts";

const skip = process.env["CI"] === undefined && prometheusMissing !== null ? prometheusMissing : false;
/** Each test has a period of its own, and they follow each other. */
const PERIOD_S = 3600;

describe("a dashboard that is opened as in Grafana", { skip }, () => {
  let prometheus;
  let baseS = Math.floor(Date.now() / 3_600_000) * 3600 - 10 * PERIOD_S;
  before(async () => (prometheus = await Prometheus.start({ flags: ["--storage.tsdb.min-block-duration=24h"] })));
  after(() => prometheus?.stop());
  const test = (name, body) => it(name, () => body((baseS += PERIOD_S)));

  /** Pushes what `readingsAt` returns for each second of the period. An agent of 0.4 has no totals and no interval. */
  async function push(name, fromS, toS, readingsAt, { everyS = 5, mode = "native", isReleased = false } = {}) {
    const table = new SeriesTable(["loadswarm", name], mode, 1000 * (baseS + fromS - 1));
    const entries = [];
    for (let atS = fromS; atS <= toS; atS += everyS) {
      const own = readingsAt(atS).map((one) => ({ ...one, startMs: 1000 * (baseS + fromS) }));
      const added = isReleased ? [] : [...totalsOf(own), reading(H.remoteWriteInterval, everyS)];
      entries.push(...table.step([...own, ...added], 1000 * (baseS + atS)).entries);
    }
    const response = await fetch(`${prometheus.url}/api/v1/write`, {
      method: "POST",
      body: compress(encodeV1({ entries })),
    });
    assert.equal(await response.text(), "");
  }

  /** An agent of this run has sent `count` requests. */
  const runOf = (run, count) => [
    reading(R.runInfo, 1, run, "plan"),
    reading(R.iterations, count, run, "s"),
    reading(R.requests, count, run, "s", "pay", "2xx", "ok"),
  ];

  async function open(name, fromS, toS) {
    const dashboard = DASHBOARDS[name]();
    const view = await DashboardView.open(dashboard, prometheus, baseS + fromS, baseS + toS);
    const panels = [...panelsOf(dashboard).filter(({ type }) => type !== "row"), ...view.annotations];
    const query = (title, index = 0) => {
      const panel = panels.find((one) => one.title === title);
      return view.query(panel, panel.targets[index]);
    };
    return { view, query, number: async (title) => Number((await query(title))[0]?.value[1]) };
  }
  const numbersOf = ([{ values }]) => values.map(([, text]) => Number(text));

  test("selects the newest run, compares it with the one before, and lists none from before the range", async () => {
    await push("a", 0, 60, () => runOf("z-gone", 1));
    await push("a", 1000, 1060, () => runOf("y-older", 1));
    await push("a", 1100, 1160, () => runOf("m-newest", 1));
    assert.deepEqual((await open("run-overview", 900, 1800)).view.choices.run_id, ["m-newest", "y-older"]);
    const { view, query } = await open("run-comparison", 900, 1800);
    assert.deepEqual([view.values.base, (await query("Requests per second", 1)).length], ["y-older", 1]);
  });

  test("shows a pause of 20 s as a rate of 0", async () => {
    await push("a", 0, 300, (atS) => runOf("r", 10 * (atS - Math.min(20, Math.max(0, atS - 100)))));
    const rates = numbersOf(await (await open("run-overview", 30, 300)).query("Responses by status"));
    assert.deepEqual([Math.min(...rates), Math.max(...rates)], [0, 10]);
  });

  test("has no gaps and no lag if agents push every 30 s", async () => {
    const readingsAt = (atS) => [
      ...runOf("r", 10 * atS),
      reading(S.share, 1),
      reading(R.targetRate, 10, "r", "s"),
      reading(H.remoteWriteHighest, baseS + atS - 30),
    ];
    await push("a", 7, 1200, readingsAt, { everyS: 30 });
    const { query, number } = await open("run-overview", 300, 1200);
    for (const index of [0, 1]) {
      const rates = numbersOf(await query("Iterations per second: planned and started", index));
      assert.deepEqual(rates.map(Math.round), new Array(31).fill(10));
    }
    assert.equal(await number("Agents"), 1);
    assert.equal(await (await open("swarm-health", 300, 1200)).number("Push lag"), 0);
  });

  test("has ten lines in a top ten, although the busiest agents change", async () => {
    const busy = (i, atS) => reading(R.threadUtilization, (((i + atS / 5) % 15) + i / 100) / 20, "r", "1");
    for (let i = 0; i < 15; i++) await push(`a${i}`, 0, 100, (atS) => [...runOf("r", 1), busy(i, atS)]);
    const lines = await (await open("run-overview", 0, 100)).query("Load threads busy");
    assert.deepEqual(
      new Set(lines.map(({ metric }) => metric.instance)),
      new Set(Array.from({ length: 10 }, (_, i) => `a${i + 5}`)),
    );
  });

  for (const mode of ["native", "classic"]) {
    test(`offers a trend under its own name with ${mode} histograms`, async () => {
      const trend = customMeter(`${mode}_count`, "trend");
      const readingsAt = (atS) => {
        const sketch = sketchOf(new Array(atS + 1).fill(5));
        return [...runOf(mode, 1), reading(trend, sketch, mode, "s"), reading(H.eventLoopDelay, sketch)];
      };
      await push("a", 0, 60, readingsAt, { mode });
      const { view, number } = await open("run-overview", 0, 60);
      assert.deepEqual(view.choices.trend, [`${mode}_count`]);
      assert.ok(Number.isFinite(await number("Trend $trend: p95")));
    });
  }

  test("adds up the series by request if an agent of 0.4 took part, even one that was upgraded since", async () => {
    await push("a", 0, 200, (atS) => runOf("r", atS));
    await push("b", 0, 100, (atS) => runOf("r", atS), { isReleased: true });
    await push("b", 150, 200, () => runOf("r", 0));
    const { view, number } = await open("run-overview", 0, 200);
    assert.deepEqual([view.values.totals, await number("Requests")], ["loadswarm", 300]);
  });

  test("marks every crash on a long range", async () => {
    await push("a", 0, 3000, (atS) => [reading(S.events, Math.floor(atS / 415), "lost")]);
    for (const name of ["endurance", "swarm-health"]) {
      const [{ values }] = await (await open(name, 3000 - 24 * 3600, 3000)).query("Crashed");
      for (let crash = 1; crash < 7; crash++) {
        const isNear = ([atS]) => atS - baseS >= 415 * crash && atS - baseS <= 415 * crash + 120;
        assert.ok(values.some(isNear), `${name}: crash ${crash}`);
      }
    }
  });
});
