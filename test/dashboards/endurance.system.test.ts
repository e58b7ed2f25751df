// Evaluates queries with promtool against synthetic runs, for cases that a short real run does not reach.
// Kind: simulated, because it uses no clock.
// Needs: prometheus

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { endurance } from "../../dashboards/endurance.ts";
import { plannedRate } from "../../dashboards/panels.ts";
import { runOverview } from "../../dashboards/run-overview.ts";
import { queriesOf, resolve } from "./queries.ts";

const isMissing = spawnSync("promtool", ["--version"]).error !== undefined;
const skip =
  isMissing && process.env["CI"] === undefined ? "promtool is not installed (apt-get install prometheus)" : false;
const folder = mkdtempSync(join(tmpdir(), "loadswarm-endurance-"));
after(() => rmSync(folder, { recursive: true }));

const VARIABLES = { run_id: "r", step_seconds: "60", __range: "20m" };
/** The interval between an agent's pushes, in seconds. */
const PUSH_S = 5;
const RATE = 100;

/** Returns the series of a run from `fromS` to `toS` that misses `missed` iterations at 400 s. */
function series(fromS: number, toS: number, missed: number): object[] {
  const values = (valueAt: (atS: number) => number | null) => {
    const texts = Array.from({ length: 1200 / PUSH_S }, (_, i) => valueAt(i * PUSH_S));
    // A series that has ended gets a single stale marker.
    return texts.map((value, i) => value ?? (i > 0 && texts[i - 1] !== null ? "stale" : "_")).join(" ");
  };
  const offered = (atS: number) => RATE * (Math.min(atS, toS) - fromS) - (atS >= 400 ? missed : 0);
  const isKnown = (atS: number) => atS >= fromS && atS <= toS + 60;
  const labels = 'instance="a",run_id="r"';
  return [
    { series: `loadswarm_swarm_share_ratio{instance="a"}`, values: values(() => 1) },
    { series: `loadswarm_run_info{${labels}}`, values: values((atS) => (isKnown(atS) ? 1 : null)) },
    {
      series: `loadswarm_agent_target_rate{${labels}}`,
      values: values((atS) => (atS >= fromS && atS < toS ? RATE : null)),
    },
    {
      series: `loadswarm_agent_iterations_total{${labels}}`,
      values: values((atS) => (isKnown(atS) ? offered(atS) : null)),
    },
  ];
}

function assertValue(expr: string, input_series: object[], eval_time: string, value: number): void {
  const file = join(folder, "test.yaml");
  const promql_expr_test = [{ expr, eval_time, exp_samples: [{ labels: "{}", value }] }];
  writeFileSync(file, JSON.stringify({ tests: [{ interval: `${PUSH_S}s`, input_series, promql_expr_test }] }));
  const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", file], { encoding: "utf8" });
  assert.equal(status, 0, stdout + stderr);
}

describe("the count of steps below the planned rate", { skip }, () => {
  const { expr } = queriesOf(endurance()).find(({ panel }) => panel === "Steps below the plan")!;
  for (const [name, fromS, toS, missed, expected] of [
    ["is 0 for a run that missed nothing but started and ended mid-step", 85, 700, 0, 0],
    ["is 0 for a run that ended just before the end of a step", 85, 715, 0, 0],
    ["is 0 for a run that ended just after the end of a step", 85, 725, 0, 0],
    ["is 1 for a run that missed two seconds of iterations", 85, 700, 2 * RATE, 1],
  ] as const) {
    it(name, () => {
      assertValue(resolve(expr, VARIABLES), series(fromS, toS, missed), "20m", expected);
    });
  }
});

describe("the planned rate", { skip }, () => {
  const agent = (instance: string, shares: string, rates: string) => [
    { series: `loadswarm_swarm_share_ratio{instance="${instance}"}`, values: shares },
    { series: `loadswarm_run_info{instance="${instance}",run_id="r"}`, values: "1 1 1" },
    { series: `loadswarm_agent_target_rate{instance="${instance}",run_id="r"}`, values: rates },
  ];
  for (const [what, shares, rates] of [
    ["leaves", "0.5 0 stale", "50 stale _"],
    ["crashes", "0.5 _ _", "50 _ _"],
  ] as const) {
    it(`stays the same when an agent ${what}`, () => {
      const both = [...agent("a", "0.5 1 1", "50 100 100"), ...agent("b", shares, rates)];
      assertValue(resolve(plannedRate('run_id="r"', "[20s]"), {}), both, "10s", RATE);
    });
  }
});

describe("when the agent b crashes after 50 s and the agent a takes over", { skip }, () => {
  const exprOf = (title: string) =>
    resolve(queriesOf(runOverview()).find(({ panel }) => panel === title)!.expr, {
      run_id: "r",
      __rate_interval: "20s",
      __range: "5m",
    });
  const both = (metric: string, a: string, b: string, more = "") =>
    Object.entries({ a, b }).map(([name, values]) => ({ series: `${metric}{instance="${name}"${more}}`, values }));

  it("its VUs are not counted twice", () => {
    const input = [
      ...both("loadswarm_swarm_share_ratio", "0.5x10 1x10", "0.5x10"),
      ...both("loadswarm_run_info", "1x21", "1x10", `,run_id="r"`),
      ...both("loadswarm_vus", "30x10 60x10", "30x10", `,run_id="r"`),
    ];
    assertValue(exprOf("VUs"), input, "60s", 60);
  });

  it("the failures that it had reported for the swarm do not look like a burst", () => {
    const labels = `,run_id="r",request="pay",outcome="fail"`;
    const input = both("loadswarm_swarm_requests_total", "_x10 0 110+10x10", "0+10x10", labels);
    assertValue(`round(sum(${exprOf("Failed requests by step")}))`, input, "60s", 2);
  });
});

it("the total of requests covers only the latest repeat of a run", { skip }, () => {
  const agent = (instance, publishedAtS, requests) => [
    { series: `loadswarm_run_publish_time_seconds{instance="${instance}",run_id="r"}`, values: `${publishedAtS}` },
    { series: `loadswarm_agent_requests_total{instance="${instance}",run_id="r"}`, values: `${requests}` },
  ];
  const { expr } = queriesOf(runOverview()).find((query) => query.panel === "Requests");
  assertValue(resolve(expr, VARIABLES), [...agent("a", 1, 100), ...agent("b", 2, 3), ...agent("c", 2, 4)], "1m", 7);
});
