// Checks the alert rules with `promtool test rules`, and their metrics against the catalogue.
// Kind: simulated, because it uses no clock.
// Needs: prometheus

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, it } from "node:test";
import { parse as parseYaml } from "yaml";
import { METERS } from "../../node/metrics/catalogue/meters.ts";
import { temporaryFolder } from "../support/cli.ts";
import { parse } from "./queries.ts";

const isMissing = spawnSync("promtool", ["--version"]).error !== undefined;
const skip = isMissing && process.env["CI"] === undefined ? "promtool is not installed" : false;
const { spec } = parseYaml(readFileSync(new URL("../../k8s/components/alerts/rules.yaml", import.meta.url), "utf8"));
const [{ rules }] = spec.groups;
const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));

const ITERATIONS = { 'loadswarm_agent_iterations_total{run_id="r"}': "0+1500x80" };
const dropped = (reason, values) => ({
  [`loadswarm_agent_iterations_dropped_total{run_id="r",reason="${reason}"}`]: values,
});

/** Each alert has series with which it fires at minute 10, and others with which none fires at any time. A value is 15 s. */
const CASES = {
  LoadswarmNoQuorum: {
    firing: [{ "loadswarm_quorum{}": "1x20 0x60" }],
    quiet: [{ "loadswarm_quorum{}": "1x20 0x3 1x60" }, { "loadswarm_quorum{}": "1x20 0" }],
  },
  LoadswarmLoadNotSent: {
    firing: [{ ...ITERATIONS, ...dropped("late", "0+30x80") }],
    quiet: [
      { ...ITERATIONS, ...dropped("late", "0+5x80") },
      { ...ITERATIONS, ...dropped("late", "0x20 900x60") },
      { ...ITERATIONS, ...dropped("max_duration", "0+900x80") },
    ],
  },
  LoadswarmPushesFail: {
    firing: [
      { 'loadswarm_remote_write_requests_total{code="400"}': "0+3x80" },
      { 'loadswarm_otlp_exports_total{result="failed"}': "0+3x80" },
    ],
    quiet: [
      { 'loadswarm_remote_write_requests_total{code="204"}': "0+3x80" },
      { 'loadswarm_remote_write_requests_total{code="none"}': "0x10 0+3x4 12x60" },
    ],
  },
  LoadswarmAgentsSilent: {
    firing: [{ "loadswarm_agent_info{}": "1x28" }, { "loadswarm_agent_info{}": "1x4" }],
    quiet: [{ "loadswarm_agent_info{}": "1x28 stale" }, { "loadswarm_agent_info{}": "1x80" }],
  },
  LoadswarmClockOff: {
    firing: [{ "loadswarm_clock_offset_seconds{}": "-180x80" }],
    quiet: [{ "loadswarm_clock_offset_seconds{}": "0.3x80" }, { "loadswarm_clock_offset_seconds{}": "0x8 300x2 0x70" }],
  },
  LoadswarmRunLastsADay: {
    firing: [{ 'loadswarm_run_start_time_seconds{run_id="r"}': "-86300x80" }],
    quiet: [{ 'loadswarm_run_start_time_seconds{run_id="r"}': "-80000x80" }],
  },
};

function check(series, expr, samples) {
  const input_series = Object.entries(series).map(([name, values]) => ({
    series: name.replace("{", '{job="loadswarm",instance="a",'),
    values,
  }));
  const times = samples.length > 0 ? [10] : Array.from({ length: 15 }, (_, minute) => minute + 1);
  const promql_expr_test = times.map((minute) => ({ expr, eval_time: `${minute}m`, exp_samples: samples }));
  const tests = [{ interval: "15s", input_series, promql_expr_test }];
  writeFileSync(join(folder, "rules.json"), JSON.stringify(spec));
  writeFileSync(
    join(folder, "test.json"),
    JSON.stringify({ rule_files: ["rules.json"], evaluation_interval: "15s", tests }),
  );
  const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", "test.json"], {
    cwd: folder,
    encoding: "utf8",
  });
  assert.equal(status, 0, JSON.stringify(series) + stdout + stderr);
}

for (const { alert, expr } of rules) {
  it(`${alert} fires for its fault alone`, { skip }, () => {
    const firing = 'count by (alertname) (ALERTS{alertstate="firing"})';
    for (const series of CASES[alert].firing) check(series, firing, [{ labels: `{alertname="${alert}"}`, value: 1 }]);
    for (const series of CASES[alert].quiet) check(series, firing, []);
  });

  it(`${alert} reads metrics and labels of the catalogue`, () => {
    for (const { metric, labels } of parse(expr).selectors.filter((one) => one.metric !== "ALERTS")) {
      const meter = METERS.find(({ name }) => name === metric);
      assert.ok(meter && labels.every((label) => meter.labels.includes(label)), metric);
    }
  });
}
