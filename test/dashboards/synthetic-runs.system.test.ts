// Sends the dashboards' queries to a real Prometheus that holds synthetic runs, for cases that the judge does not reach.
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
import { ENDED_REVISION, REPORT_METERS as P } from "../../node/metrics/catalogue/report-meters.ts";
import { totalsOf } from "../../node/metrics/catalogue/totals.ts";
import { encodeV1 } from "../../node/outputs/remote-write/encode-v1.ts";
import { SeriesTable } from "../../node/outputs/remote-write/series-table.ts";
import { compress } from "../../node/outputs/remote-write/snappy.ts";
import { reading, sketchOf } from "../metrics/readings.ts";
import { DashboardQueries } from "../support/dashboard-queries.ts";
import { Prometheus, prometheusMissing } from "../support/prometheus.ts";
import { panelsOf } from "./queries.ts";

const skip = process.env["CI"] === undefined && prometheusMissing !== null ? prometheusMissing : false;
/** Each test has a period of its own, and they follow each other. */
const PERIOD_S = 3600;

describe("the dashboards' queries", { skip }, () => {
  let prometheus;
  let baseS = Math.floor(Date.now() / 3_600_000) * 3600 - 20 * PERIOD_S;
  before(async () => (prometheus = await Prometheus.start({ flags: ["--storage.tsdb.min-block-duration=24h"] })));
  after(() => prometheus?.stop());
  const test = (name, body) => it(name, () => body((baseS += PERIOD_S)));

  /** Pushes what `readingsAt` returns for each second of the period. */
  async function push(name, fromS, toS, readingsAt, { everyS = 5, mode = "native" } = {}) {
    const table = new SeriesTable(["loadswarm", name], mode, 1000 * (baseS + fromS - 1));
    const entries = [];
    for (let atS = fromS; atS <= toS; atS += everyS) {
      const own = readingsAt(atS).map((one) => ({ ...one, startMs: 1000 * (baseS + fromS) }));
      const added = [...totalsOf(own), reading(H.remoteWriteInterval, everyS)];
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

  async function open(name, fromS, toS, chosen = { run_id: "r" }) {
    const dashboard = DASHBOARDS[name]();
    const view = await DashboardQueries.open(dashboard, prometheus, baseS + fromS, baseS + toS, chosen);
    const panels = panelsOf(dashboard).filter(({ type }) => type !== "row");
    const panelOf = (title) => panels.find((one) => one.title === title);
    const query = (title, index = 0) => view.query(panelOf(title), panelOf(title).targets[index]);
    const rows = (title = "Requests (percentiles ${scope})") => view.rows(panelOf(title));
    return { view, query, rows, number: async (title) => Number((await query(title))[0]?.value[1]) };
  }
  const numbersOf = ([{ values }]) => values.map(([, text]) => Number(text));

  /** An agent reports a run that started at `startS`. It goes on until `toS`, unless it has a verdict. */
  function reportOf(run, startS, toS, { test: name = "shop", state = "running", verdict = "", tone = "good" } = {}) {
    const key = [run, startS === null ? "" : new Date(1000 * (baseS + startS)).toISOString()];
    const revision = verdict === "" ? baseS + toS - 45 : ENDED_REVISION;
    const times = { from: (startS ?? 0) - 5, to: toS, ...(startS !== null && { start: startS }) };
    return [
      reading(P.info, revision, ...key, name, "", "", verdict === "" ? state : "finished", verdict, verdict && tone),
      ...Object.entries(times).map(([edge, atS]) => reading(P.time, baseS + atS, ...key, edge)),
      reading(P.load, 1, ...key),
    ];
  }
  const ended = (run, startS, more) => () => reportOf(run, startS, startS + 60, { verdict: "PASSED", ...more });

  test("selects the newest run that has started, and compares it with the one before of the same test", async () => {
    await push("a", 0, 60, ended("y-older", 0, { test: "own" }));
    await push("a", 100, 160, ended("other", 100));
    await push("a", 200, 260, ended("m-newest", 200, { test: "own" }));
    await push("a", 300, 360, (atS) => reportOf("queued", null, atS + 45, { state: "queued" }));
    const { values } = (await open("run-comparison", 350, 360, {})).view;
    assert.deepEqual([values.run_id, values.base_id, values.shift], ["m-newest", "y-older", "200"]);
    assert.deepEqual(await (await open("run-comparison", 350, 500, { run_id: "queued" })).rows("By request"), []);
  });

  test("lists each repeat of an id once, and the time range says which is meant", async () => {
    await push("a", 0, 20, (atS) => reportOf("nightly", null, atS + 45, { state: "scheduled" }));
    await push("a", 25, 85, ended("nightly", 25));
    await push("b", 500, 560, ended("nightly", 500, { verdict: "FAILED", tone: "bad" }));
    const listed = await (await open("runs", -60, 600)).rows("Runs");
    assert.deepEqual(listed.map(({ result }) => result).sort(), ["FAILED bad", "PASSED good"]);
    const verdictAt = async (toS) =>
      (await (await open("run-overview", toS - 60, toS, { run_id: "nightly" })).rows("Verdict"))[0].status;
    assert.deepEqual(await Promise.all([-600, 85, 560, 3000].map(verdictAt)), [
      "PASSED good",
      "PASSED good",
      "FAILED bad",
      "FAILED bad",
    ]);
    const { values } = (await open("run-comparison", 500, 560, { run_id: "nightly" })).view;
    assert.deepEqual([values.base_id, values.shift], ["nightly", "475"]);
  });

  test("shows no figure of a run whose agents have all stopped reporting it", async () => {
    await push("a", 0, 60, (atS) => reportOf("silent", 0, atS + 45));
    const shownAt = async (toS) => {
      const { rows, number } = await open("run-overview", 0, toS, { run_id: "silent" });
      return [(await rows("Verdict"))[0].status, await number("Load sent")];
    };
    assert.deepEqual(
      [await shownAt(70), await shownAt(120)],
      [
        ["running", 1],
        ["last seen: running", Number.NaN],
      ],
    );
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
      reading(S.view, 1, "own"),
      reading(R.targetRate, 10, "r", "s"),
      reading(H.remoteWriteHighest, baseS + atS - 30),
    ];
    await push("a", 7, 1200, readingsAt, { everyS: 30 });
    const { query, number } = await open("run-overview", 300, 1200);
    for (const index of [0, 1]) {
      const rates = numbersOf(await query("Load: iterations per second", index));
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
      const { view, number } = await open("run-overview", 0, 60, { run_id: mode });
      assert.deepEqual(view.choices.metric, [`${mode}_count`]);
      assert.ok(Number.isFinite(await number("${metric:raw}")));
    });
  }

  /** An agent has sent `ok` requests of 20 ms and `failed` ones under this name. */
  const requestsOf = (request, ok, failed = 0) => [
    reading(R.runInfo, 1, "r", "plan"),
    reading(R.iterations, ok + failed, "r", "s"),
    reading(R.requests, ok, "r", "s", request, "2xx", "ok"),
    reading(R.requestDuration, sketchOf(new Array(Math.min(ok, 500)).fill(20)), "r", "s", request, "ok"),
    ...(failed > 0 ? [reading(R.requests, failed, "r", "s", request, "5xx", "fail")] : []),
  ];
  const MARKUP = `a"b\\c&$run_id|<b>\`'`;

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
      const { number, rows } = await open("run-overview", fromS, toS);
      const [row] = await rows();
      assert.deepEqual(
        [await number("Requests"), await number("Failed"), row.request, row.requests, row.failed],
        [ok + failed, failed / (ok + failed), MARKUP, ok + failed, failed],
        `from ${fromS} to ${toS}`,
      );
    }
  });

  test("counts failures that recur only long after a restart", async () => {
    await push("a", 0, 100, (atS) => requestsOf("pay", atS, atS));
    await push("a", 110, 400, (atS) => requestsOf("pay", atS - 110, atS < 300 ? 0 : 7));
    assert.equal((await (await open("run-overview", 202, 402)).rows())[0].failed, 7);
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
    const { view, rows } = await open("run-overview", 102, 302);
    assert.deepEqual(await rows(), [{ request: "pay", requests: 200_000, failed: 0, p95: 0.25 }]);
    assert.equal(view.values.scope, "since start");
  });

  test("counts in the range if the swarm becomes large only during it", async () => {
    const merged = (atS) => (atS < 200 ? [] : [reading(R.swarmRequests, atS, "r", "pay", "ok")]);
    await push("a", 0, 400, (atS) => [...requestsOf("pay", atS), ...merged(atS)]);
    assert.equal((await (await open("run-overview", 102, 302)).rows())[0].requests, 200);
  });

  test("takes the summary's count only if the range covers the whole run, and no filter is set", async () => {
    const report = (atS) => {
      const readings = reportOf("whole", 0, 115, { verdict: "PASSED" });
      return atS < 100 ? [] : [...readings, reading(P.requests, 1234, ...readings[0].labels.slice(0, 2), "ok")];
    };
    await push("a", 0, 150, (atS) => [...runOf("whole", 10 * Math.min(atS, 100)), ...report(atS)]);
    const count = async (fromS, toS, more) =>
      (await open("run-overview", fromS, toS, { run_id: "whole", ...more })).number("Requests");
    assert.deepEqual(
      [await count(-60, 200), await count(52, 200), await count(-60, 52), await count(-60, 200, { request: "pay" })],
      [1234, 500, 500, 1000],
    );
  });

  test("a link shows its own repeat, although the next one begins within its range", async () => {
    const repeat = (startS, more) => (atS) => [
      ...runOf("twice", atS - startS),
      reading(T.runPublish, baseS + startS - 1, "twice"),
      ...reportOf("twice", startS, startS + 45, more),
    ];
    await push("a", 0, 30, repeat(0, { verdict: "FAILED", tone: "bad" }));
    await push("b", 35, 65, repeat(35, { verdict: "PASSED" }));
    const { rows } = await open("run-overview", -5, 45, { run_id: "twice" });
    assert.deepEqual([(await rows("Verdict"))[0].status, (await rows())[0].requests], ["FAILED bad", 30]);
    const [{ "base requests": ofBase }] = await (
      await open("run-comparison", 30, 80, { run_id: "twice" })
    ).rows("By request");
    assert.equal(ofBase, 30);
  });

  test("a run that ends before its second push is not shown as waiting", async () => {
    await push("a", 0, 60, (atS) =>
      atS === 0 ? reportOf("brief", null, 45) : reportOf("brief", 1, 17, { verdict: "FAILED", tone: "bad" }),
    );
    assert.equal(
      (await (await open("run-overview", -4, 17, { run_id: "brief" })).rows("Verdict"))[0].status,
      "FAILED bad",
    );
    assert.equal((await (await open("runs", -4, 60)).rows("Runs")).length, 1);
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
      const { number, rows } = await open("run-overview", fromS, 300);
      assert.deepEqual([await number("Requests"), await number("Agents"), (await rows())[0].requests], [30, 1, 30]);
    }
  });

  test("finds the one agent of 200 that is silent, and the one that falls behind", async () => {
    const agent = (late) => (atS) => [
      ...runOf("r", 10 * atS),
      reading(S.agentInfo, 1, "1.0"),
      reading(S.view, 1, "own"),
      reading(R.iterationsDropped, late * atS, "r", "s", "late"),
    ];
    for (let i = 0; i < 200; i++) await push(`a${i}`, 0, i === 77 ? 40 : 100, agent(i === 99 ? 1 : 0));
    // An agent of another swarm crashes, and has a long interval.
    await push("stranger", 0, 30, () => [reading(S.agentInfo, 1, "1.0"), reading(S.view, 1, "other")], { everyS: 30 });
    const { number, query, rows, view } = await open("swarm-health", 0, 100);
    assert.equal(view.values.push_seconds, "5");
    assert.deepEqual(await Promise.all(["Agents", "Went silent", "Fell behind"].map(number)), [200, 1, 1]);
    const bars = (await query("Agents over time")).map(({ metric }) => metric.instance);
    const worstFirst = (await rows("Each agent")).toSorted((a, b) => b["worst state"] - a["worst state"]);
    assert.deepEqual([bars.length, bars.includes("a77"), bars.includes("a99")], [10, true, true]);
    assert.deepEqual(
      worstFirst.slice(0, 2).map(({ instance }) => instance),
      ["a77", "a99"],
    );
  });
});
