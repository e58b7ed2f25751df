// Holds what the dashboards' queries return from a real store against the summary of a plain HTTP run.

import assert from "node:assert/strict";
import { DASHBOARDS } from "../../dashboards/main.ts";
import { verdictOf } from "../../node/summary/judging/verdict.ts";
import { DashboardQueries } from "../support/dashboard-queries.ts";
import { until } from "../support/until.ts";
import { panelsOf } from "./queries.ts";

/** Opens a dashboard from shortly before the run until now. */
export async function opened(name, store, { run, startedAt }) {
  const dashboard = DASHBOARDS[name]();
  const [fromS, toS] = [Date.parse(startedAt) / 1000 - 5, Date.now() / 1000];
  const queries = await DashboardQueries.open(dashboard, store, fromS, toS, {
    run_id: run,
    base: run,
    step_seconds: "5",
  });
  const panels = panelsOf(dashboard).filter(({ type }) => type !== "row");
  return { queries, panels, rows: (title) => queries.rows(panels.find((one) => one.title === title)) };
}

export async function assertReported(store, summary) {
  const { word, tone, headline } = verdictOf(summary);
  const listed = async () => (await opened("runs", store, summary)).rows("Runs");
  await until("the verdict is pushed", async () => (await listed()).some((row) => row.result === `${word} ${tone}`));
  const [row, ...others] = await listed();
  assert.deepEqual(
    [row.run_id, row.result, row.started, others],
    [summary.run, `${word} ${tone}`, Date.parse(summary.startedAt), []],
  );
  assert.ok(Math.abs(1000 * row.p95 - summary.metrics.http_req_duration["p(95)"]) < 0.001, `${row.p95} s`);
  const { rows } = await opened("run-overview", store, summary);
  assert.equal((await rows("Verdict"))[0].status, `${word} ${tone}`);
  assert.equal((await rows("Why"))[0].headline, headline);
  assert.equal((await rows("Thresholds")).length, summary.thresholds.length);
  assert.equal((await rows("What happened")).filter(({ from }) => from).length, summary.timeline?.length ?? 0);
}

/** Every query must be accepted. Each panel needs a value, unless it has words for having none. */
export async function assertAnswered(name, store, summary) {
  const { queries, panels } = await opened(name, store, summary);
  for (const marks of queries.annotations) await queries.query(marks, marks.targets[0]);
  for (const panel of panels) {
    const results = (await Promise.all(panel.targets.map((target) => queries.query(panel, target)))).flat();
    const isNumber = ([, text]) => Number.isFinite(Number(text));
    const hasValue = results.some(
      ({ value, values = [], histograms }) => histograms ?? (value ? [value] : values).some(isNumber),
    );
    const mayBeEmpty = panel.fieldConfig.defaults.noValue?.length > 1;
    assert.ok(hasValue || mayBeEmpty, `${name}: ${panel.title} has no value`);
  }
}
