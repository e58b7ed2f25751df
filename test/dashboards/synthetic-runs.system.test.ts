// Opens the dashboards as Grafana does, on a real Prometheus that holds synthetic runs.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { DASHBOARDS } from "../../dashboards/main.ts";
import { customMeter } from "../../node/metrics/catalogue/custom.ts";
import {
  HEALTH_METERS as H,
  RUN_METERS as R,
  SWARM_METERS as S,
  TOTAL_METERS as T,
} from "../../node/metrics/catalogue/meters.ts";
import { totalsOf } from "../../node/metrics/catalogue/totals.ts";
import { encodeV1 } from "../../node/outputs/remote-write/encode-v1.ts";
import { SeriesTable } from "../../node/outputs/remote-write/series-table.ts";
import { compress } from "../../node/outputs/remote-write/snappy.ts";
import { reading, sketchOf } from "../metrics/readings.ts";
import { DashboardQueries } from "../support/dashboard-queries.ts";
import { Prometheus, prometheusMissing } from "../support/prometheus.ts";
import { linesOf, statOf, tableOf } from "./grafana/display.ts";
import { panelsOf } from "./queries.ts";

const skip = process.env["CI"] === undefined && prometheusMissing !== null ? prometheusMissing : false;
/** Each test has a period of its own, and they follow each other. */
const PERIOD_S = 3600;

describe("a dashboard that is opened as in Grafana", { skip }, () => {
  let prometheus;
  let baseS = Math.floor(Date.now() / 3_600_000) * 3600 - 20 * PERIOD_S;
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
    const view = await DashboardQueries.open(dashboard, prometheus, baseS + fromS, baseS + toS);
    const panels = [...panelsOf(dashboard).filter(({ type }) => type !== "row"), ...view.annotations];
    const query = (title, index = 0) => {
      const panel = panels.find((one) => one.title === title);
      return view.query(panel, panel.targets[index]);
    };
    const panelOf = (title, type) => panels.find((one) => one.title === title && one.type === type);
    const stat = async (title) => (await statOf(view, panelOf(title, "stat"))).text;
    /** Returns the texts of a table, with the header as the first row. */
    const table = async (title) => {
      const columns = (await tableOf(view, panelOf(title, "table"))).map(({ name, texts }) => [name, ...texts]);
      return columns[0].map((_, i) => columns.map((texts) => texts[i]));
    };
    return { view, query, stat, table, number: async (title) => Number((await query(title))[0]?.value[1]) };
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
    assert.equal(await (await open("swarm-health", 300, 1200)).number("Push lag (latest)"), 0);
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

  /** An agent has sent `ok` requests of 20 ms and `failed` ones under this name. */
  const requestsOf = (request, ok, failed = 0) => [
    reading(R.runInfo, 1, "r", "plan"),
    reading(R.iterations, ok + failed, "r", "s"),
    reading(R.requests, ok, "r", "s", request, "2xx", "ok"),
    reading(R.requestDuration, sketchOf(new Array(Math.min(ok, 500)).fill(20)), "r", "s", request, "ok"),
    ...(failed > 0 ? [reading(R.requests, failed, "r", "s", request, "5xx", "fail")] : []),
  ];
  const MARKUP = `a"b\\c&$run_id|<b>\`'`;
  const digits = (count) => count.toLocaleString();

  test("counts exactly in any range, while agents join, leave and restart, whatever their names", async () => {
    const lives = [
      ["steady", 0, 600],
      ["joins", 200, 600],
      ["leaves", 0, 300],
      ["twice", 0, 100],
      ["twice", 110, 400],
      ["twice", 450, 600],
      ...[MARKUP, "北京"].flatMap((name) => [
        [name, 0, 250],
        [name, 270, 600],
      ]),
    ];
    /** An agent sends 7 good requests a second, and one that fails during the first 150 s of the run. */
    const sent = (startS, atS) => [7 * (atS - startS), Math.max(0, Math.min(150, atS) - startS)];
    for (const [name, fromS, toS] of lives)
      await push(name, fromS, toS, (atS) => requestsOf(MARKUP, ...sent(fromS, atS)));
    for (const [fromS, toS] of [
      [-98, 702],
      [52, 262],
      [107, 422],
      [262, 422],
      [452, 552],
    ]) {
      const [ok, failed] = [0, 1].map((kind) => {
        const pushedBy = (atS, [, startS, endS]) => sent(startS, Math.min(endS, Math.max(startS, atS - 2)))[kind];
        return lives.reduce((sum, life) => sum + pushedBy(toS, life) - pushedBy(fromS, life), 0);
      });
      const expected = [digits(ok + failed), digits(failed), `${((100 * failed) / (ok + failed)).toFixed(2)}%`];
      const { stat, table } = await open("run-overview", fromS, toS);
      const range = `from ${fromS} to ${toS}`;
      assert.deepEqual([await stat("Requests"), await stat("Failed")], [expected[0], expected[2]], range);
      assert.deepEqual((await table("Requests"))[1].slice(0, 5), [MARKUP, "s", ...expected], range);
      const [header, row] = await (await open("run-comparison", fromS, toS)).table("Both runs");
      assert.deepEqual([header[1], ...row.slice(0, 5)], ["run_id", MARKUP, "r", ...expected], range);
    }
  });

  test("counts failures and crashes that recur only long after a restart", async () => {
    const lost = (count) => reading(S.events, count, "lost");
    await push("a", 0, 100, (atS) => [...requestsOf("pay", atS, atS), lost(3)]);
    await push("a", 110, 400, (atS) =>
      atS < 300 ? requestsOf("pay", atS - 110) : [...requestsOf("pay", atS - 110, 7), lost(1)],
    );
    const { stat, table } = await open("run-overview", 202, 402);
    assert.deepEqual([(await table("Requests"))[1][3], await stat("Crashed agents")], ["7", "1"]);
  });

  test("counts a large swarm's requests in the range although its reporter changes, and marks its percentiles", async () => {
    const merged = (atS) => [
      ...runOf("r", 0).slice(0, 2),
      reading(R.swarmRequests, 1000 * atS, "r", "pay", "ok"),
      reading(R.swarmRequests, Math.min(atS, 50), "r", "pay", "fail"),
      reading(R.swarmRequestDuration, 0.25, "r", "pay", "0.95"),
    ];
    await push("a", 0, 200, merged);
    await push("b", 205, 400, merged);
    const { view, table } = await open("run-overview", 102, 302);
    assert.deepEqual(await table("Requests"), [
      ["request", "requests", "failed", "failure rate", "p95 (since start)"],
      ["pay", digits(200_000), "0", "0.00%", "250 ms"],
    ]);
    assert.equal(view.values.named_p95, "p95 since start");
  });

  test("counts in the range if the swarm becomes large only during it", async () => {
    const merged = (atS) => (atS < 200 ? [] : [reading(R.swarmRequests, atS, "r", "pay", "ok")]);
    await push("a", 0, 400, (atS) => [...requestsOf("pay", atS), ...merged(atS)]);
    assert.equal((await (await open("run-overview", 102, 302)).table("Requests"))[1][2], "200");
  });

  test("takes the summary's count only if the range covers the whole run", async () => {
    const final = (atS) => (atS < 100 ? [] : [reading(R.finalRequests, 1234, "r", "ok")]);
    await push("a", 0, 150, (atS) => [...requestsOf("pay", 10 * Math.min(atS, 100)), ...final(atS)]);
    assert.equal(await (await open("run-overview", -60, 200)).stat("Requests"), digits(1234));
    assert.equal(await (await open("run-overview", 52, 200)).stat("Requests"), "500");
  });

  test("never shows that all load was sent after an agent has crashed", async () => {
    await push("a", 0, 150, (atS) => [
      ...runOf("r", 10 * Math.min(atS, 100)),
      reading(S.events, Number(atS >= 50), "lost"),
      ...(atS < 100 ? [] : [reading(R.finalLoad, 0.97, "r")]),
    ]);
    const sentIn = async (fromS, toS) => (await open("run-overview", fromS, toS)).stat("Planned load sent");
    assert.deepEqual(
      [
        await sentIn(-60, 40),
        await sentIn(-60, 80),
        await sentIn(-60, 200),
        await sentIn(22, 200),
        await sentIn(62, 200),
      ],
      ["100.00%", "Agent lost", "97.00%", "Agent lost", "100.00%"],
    );
  });

  test("counts only the latest repeat of a run, also if the one before ended just before the range", async () => {
    const repeat = (startS) => (atS) => [
      ...runOf("r", atS - startS),
      reading(T.runPublish, baseS + startS, "r"),
      reading(R.swarmRequests, atS - startS, "r", "pay", "ok"),
    ];
    await push("a", 0, 100, repeat(0));
    await push("b", 200, 230, repeat(200));
    for (const fromS of [-60, 150]) {
      const { stat, table } = await open("run-overview", fromS, 300);
      assert.deepEqual(
        [await stat("Requests"), await stat("Agents"), (await table("Requests"))[1][1]],
        ["30", "1", "30"],
      );
    }
  });

  for (const mode of ["native", "classic"]) {
    test(`has no empty panel in the open rows for a healthy run with ${mode} histograms`, async () => {
      await push("a", 0, 100, (atS) => [...requestsOf("pay", atS), reading(R.vus, 1, "r"), reading(S.share, 1)], {
        mode,
      });
      const { view, stat, table, query } = await open("run-overview", -800, 400);
      for (const panel of view.openPanels) {
        if (panel.type === "stat") assert.match(await stat(panel.title), /^\d|^None$/, panel.title);
        if (panel.type === "timeseries") assert.notDeepEqual(await linesOf(view, panel), [], panel.title);
        if (panel.type === "heatmap") assert.notDeepEqual(await query(panel.title), [], panel.title);
      }
      const [header, ...rows] = await table("Requests");
      assert.deepEqual(header, ["request", "scenario", "requests", "failed", "failure rate", "p50", "p95", "p99"]);
      assert.match(rows.join("\n"), /^pay,s,100,0,0.00%(,[\d.]+ ms){3}$/);
    });
  }

  test("marks every crash on a long range", async () => {
    await push("a", 0, 3000, (atS) => [reading(S.events, Math.floor(atS / 415), "lost")]);
    for (const name of ["endurance", "swarm-health"]) {
      const [{ values }] = await (await open(name, 3000 - 24 * 3600, 3000)).query("Crashed (red)");
      const own = values.filter(([atS]) => atS > baseS);
      assert.equal(own.length, 7, `each crash is one point, which Grafana draws as a line: ${own.join(" ")}`);
      for (let crash = 1; crash < 7; crash++) {
        const isNear = ([atS]) => atS - baseS >= 415 * crash && atS - baseS <= 415 * crash + 120;
        assert.ok(values.some(isNear), `${name}: crash ${crash}`);
      }
    }
  });
});
