// Evaluates a query of the endurance dashboard with promtool against synthetic runs.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { endurance } from "../../dashboards/endurance.ts";
import { queriesOf, resolve } from "./queries.ts";

const isMissing = spawnSync("promtool", ["--version"]).error !== undefined;
const skip =
  isMissing && process.env["CI"] === undefined ? "promtool is not installed (apt-get install prometheus)" : false;
const folder = mkdtempSync(join(tmpdir(), "loadswarm-endurance-"));
after(() => rmSync(folder, { recursive: true }));

const VARIABLES = { run_id: "r", step: "1m", window: "1h", __range: "20m" };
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
    { series: `loadswarm_target_rate{${labels}}`, values: values((atS) => (atS >= fromS && atS < toS ? RATE : null)) },
    { series: `loadswarm_iterations_total{${labels}}`, values: values((atS) => (isKnown(atS) ? offered(atS) : null)) },
  ];
}

describe("the count of steps below the planned rate", { skip }, () => {
  const { expr } = queriesOf(endurance()).find(({ panel }) => panel === "Steps below the planned rate")!;
  for (const [name, fromS, toS, missed, expected] of [
    ["is 0 for a run that missed nothing but started and ended mid-step", 85, 700, 0, 0],
    ["is 0 for a run that ended just before the end of a step", 85, 715, 0, 0],
    ["is 0 for a run that ended just after the end of a step", 85, 725, 0, 0],
    ["is 1 for a run that missed two seconds of iterations", 85, 700, 2 * RATE, 1],
  ] as const) {
    it(name, () => {
      const file = join(folder, "test.yaml");
      const promql_expr_test = [
        { expr: resolve(expr, VARIABLES), eval_time: "20m", exp_samples: [{ labels: "{}", value: expected }] },
      ];
      const test = { interval: `${PUSH_S}s`, input_series: series(fromS, toS, missed), promql_expr_test };
      writeFileSync(file, JSON.stringify({ tests: [test] }));
      const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", file], { encoding: "utf8" });
      assert.equal(status, 0, stdout + stderr);
    });
  }
});
