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

const NEXT = "loadswarm_next_push_seconds{}";
/** Returns the values of an agent that pushes every three minutes. */
const rarely = (valueOf: (push: number) => number): string =>
  Array.from({ length: 7 }, (_, push) => `${valueOf(push)} _x11`).join(" ");
const RARE = { [NEXT]: rarely(() => 180) };
const RARE_ITERATIONS = { ...RARE, 'loadswarm_agent_iterations_total{run_id="r"}': rarely((push) => 1000 * push) };

/** Each alert has series with which it fires at minute 10, and others with which none fires at any time. A value is 15 s. */
const CASES = {
  LoadswarmNoQuorum: {
    firing: [{ "loadswarm_quorum{}": "1x20 0x60" }, { ...RARE, "loadswarm_quorum{}": rarely((push) => +(push < 2)) }],
    quiet: [{ "loadswarm_quorum{}": "1x20 0x3 1x60" }, { "loadswarm_quorum{}": "1x20 0", [NEXT]: "5x21 _x24 5x35" }],
  },
  LoadswarmLoadNotSent: {
    firing: [
      { ...ITERATIONS, ...dropped("late", "0+30x80") },
      {
        ...RARE_ITERATIONS,
        ...dropped(
          "late",
          rarely((push) => 20 * push),
        ),
      },
    ],
    quiet: [
      { ...ITERATIONS, ...dropped("late", "0+5x80") },
      {
        ...RARE_ITERATIONS,
        ...dropped(
          "late",
          rarely((push) => 5 * push),
        ),
      },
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
    firing: [{ [NEXT]: "5x4" }],
    quiet: [{ [NEXT]: "5x4 0 stale" }, { [NEXT]: "5x4 0" }, { [NEXT]: "5x80" }, { [NEXT]: rarely(() => 180) }],
  },
  LoadswarmClockOff: {
    firing: [
      { "loadswarm_clock_offset_seconds{}": "-180x80" },
      { "loadswarm_clock_offset_seconds{}": rarely(() => 3) },
    ],
    quiet: [
      { "loadswarm_clock_offset_seconds{}": "0.3x80" },
      { "loadswarm_clock_offset_seconds{}": "0x8 300x2 0x70" },
      { "loadswarm_clock_offset_seconds{}": "0x8 300" },
    ],
  },
  LoadswarmRunLastsADay: {
    firing: [
      { 'loadswarm_run_start_time_seconds{run_id="r"}': "-86300x80" },
      { 'loadswarm_run_start_time_seconds{run_id="r"}': rarely(() => -86300) },
    ],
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
  promtool({ interval: "15s", input_series, promql_expr_test });
}

function promtool(test): void {
  writeFileSync(join(folder, "rules.json"), JSON.stringify(spec));
  writeFileSync(
    join(folder, "test.json"),
    JSON.stringify({ rule_files: ["rules.json"], evaluation_interval: test.interval, tests: [test] }),
  );
  const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", "test.json"], {
    cwd: folder,
    encoding: "utf8",
  });
  assert.equal(status, 0, JSON.stringify(test.input_series) + stdout + stderr);
}

for (const { alert, record, expr } of rules) {
  if (alert !== undefined)
    it(`${alert} fires for its fault alone`, { skip }, () => {
      const firing = 'count by (alertname) (ALERTS{alertstate="firing"})';
      for (const series of CASES[alert].firing) check(series, firing, [{ labels: `{alertname="${alert}"}`, value: 1 }]);
      for (const series of CASES[alert].quiet) check(series, firing, []);
    });

  it(`${alert ?? record} reads metrics and labels of the catalogue`, () => {
    for (const { metric, labels } of parse(expr).selectors) {
      const meter = METERS.find(({ name }) => name === metric);
      const isRecorded = rules.some((rule) => rule.record === metric);
      assert.ok(isRecorded || (meter && labels.every((label) => meter.labels.includes(label))), metric);
    }
  });
}

/** Each swarm has the values of its agents, one for each minute, and the agents for which the alert ever fires. */
for (const [what, agents, silent] of [
  ["a crash", { a: "5x10", b: "5x90" }, ["a"]],
  ["the loss of all pushes", { a: "5x10", b: "5x10" }, ["a", "b"]],
  ["a crash with a long interval", { a: "600 _x9 600", b: "600 _x9 ".repeat(9).trim() }, ["a"]],
  ["an agent that leaves with a long interval", { a: "600 _x9 0 stale" }, []],
  ["a replacement after six minutes", { a: "5x10", b: "5x90", c: "_x16 5x74" }, []],
  ["a restart under the same name", { a: "5x10 _x4 5x75" }, []],
  ["a start under the same name an hour after leaving", { a: "5x10 0 stale _x58 5x20" }, []],
  ["a replacement that later leaves", { a: "5x10", b: "5x30 0 stale", c: "_x11 5x19 0 stale" }, []],
  ["a second crash that is not replaced", { a: "5x10", b: "5x30", c: "_x11 5x79" }, ["b"]],
  ["three crashes and one replacement", { a: "5x9", b: "5x10", c: "5x10", d: "_x11 5x79" }, ["b", "c"]],
])
  it(`after ${what}, LoadswarmAgentsSilent names ${silent.join(" and ") || "nobody"}`, { skip }, () => {
    const input_series = Object.entries(agents).map(([name, values]) => ({
      series: `loadswarm_next_push_seconds{job="loadswarm",instance="${name}"}`,
      values,
    }));
    const exp_samples = silent.map((name) => ({ labels: `{instance="${name}"}`, value: 1 }));
    const firing = 'ALERTS{alertname="LoadswarmAgentsSilent",alertstate="firing"}';
    const promql_expr_test = [firing, `max_over_time(${firing}[2h])`].map((alerts) => ({
      expr: `max by (instance) (${alerts})`,
      eval_time: "85m",
      exp_samples,
    }));
    promtool({ interval: "1m", input_series, promql_expr_test });
  });
