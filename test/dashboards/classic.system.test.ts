// Evaluates every histogram query with promtool against the classic histograms that an agent would push, and some with
// VictoriaMetrics.
// Needs: prometheus

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { DASHBOARDS } from "../../dashboards/main.ts";
import { classicHistogram } from "../../node/metrics/histograms/classic.ts";
import { BOUNDS } from "../../node/metrics/sketch.ts";
import { until } from "../support/until.ts";
import { VictoriaMetrics, victoriaMetricsMissing } from "../support/victoria-metrics.ts";
import { OF_RANGES, parse, queriesOf, resolve } from "./queries.ts";

const isMissing = spawnSync("promtool", ["--version"]).error !== undefined;
const skip = isMissing && process.env["CI"] === undefined ? "promtool is not installed" : false;
const VARIABLES = {
  run_id: "r",
  protocol: "grpc",
  metric: "t",
  step_seconds: "60",
  __rate_interval: "20s",
  __range: "5m",
};

it("every histogram query sees responses of 45 s in classic histograms", { skip }, (t) => {
  const queries = Object.values(DASHBOARDS)
    .filter((build) => build !== DASHBOARDS["run-comparison"])
    .flatMap((build) => queriesOf(build()))
    .filter(({ expr, type }) => expr.includes("histogram_") || type === "heatmap")
    // These have a part that the series below do not match.
    .filter(({ expr }) => !OF_RANGES.test(expr) && !/request!=""|outcome="ok"/.test(expr))
    .map(({ expr }) => resolve(expr, VARIABLES));
  assert.ok(queries.length > 15);
  const buckets = queries.flatMap((expr) => parse(expr).selectors).filter(({ metric }) => metric.endsWith("_bucket"));
  const points = classicHistogram({ index: [BOUNDS.findIndex((ms) => ms > 45_000)], count: [1], sum: 45_000 });
  const input_series = [...new Set(buckets.map(({ metric }) => metric.replace(/_bucket$/, "")))].flatMap((name) =>
    points.map(({ suffix, le, value }) => ({
      series: `${name}${suffix}{run_id="r",protocol="grpc",le="${le ?? ""}"}`,
      values: `0+${value}x120`,
    })),
  );
  const promql_expr_test = queries.map((expr) => ({
    expr: expr.includes("quantile") ? `count(count((${expr}) > 30 <= 60))` : `count(count((${expr}) > 0))`,
    eval_time: "10m",
    exp_samples: [{ labels: "{}", value: 1 }],
  }));
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-classic-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "test.yaml");
  writeFileSync(file, JSON.stringify({ tests: [{ interval: "5s", input_series, promql_expr_test }] }));
  const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", file], { encoding: "utf8" });
  assert.equal(status, 0, stdout + stderr);
});

const skipsVictoria = process.env["CI"] === undefined ? (victoriaMetricsMissing ?? false) : false;

it("the percentiles and the heatmap read the ranges of VictoriaMetrics", { skip: skipsVictoria }, async (t) => {
  const victoria = await VictoriaMetrics.start();
  t.after(() => victoria.stop());
  const atS = Math.floor(Date.now() / 1000) - 60;
  const series = 'loadswarm_agent_request_duration_seconds_bucket{run_id="r",vmrange="4.400e+01...4.600e+01"}';
  const body = [15, 10, 5, 0].map((agoS) => `${series} ${100 - agoS} ${1000 * (atS - agoS)}\n`).join("");
  await fetch(`${victoria.url}/api/v1/import/prometheus`, { method: "POST", body });
  const all = queriesOf(DASHBOARDS["run-overview"]());
  const resultsOf = ({ expr }) => victoria.query(resolve(expr, VARIABLES), atS);
  await until("the samples can be read", () => victoria.number(`count(${series})`, atS));
  const [{ value }] = await resultsOf(all.find(({ panel }) => panel === "p95"));
  assert.ok(value[1] > 44 && value[1] <= 46, value[1]);
  const [{ metric }] = await resultsOf(all.find(({ expr }) => OF_RANGES.test(expr)));
  assert.equal(metric.le, "4.600e+01");
});
