// What the dashboard of long runs says of a run whose every second is known.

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
/** How often an agent pushes. */
const PUSH_S = 5;
const RATE = 100;

/** A run from one second to another, of which so many iterations were not offered at 400 s. */
function series(fromS: number, toS: number, missed: number): object[] {
  const values = (valueAt: (atS: number) => number | null) => {
    const texts = Array.from({ length: 1200 / PUSH_S }, (_, i) => valueAt(i * PUSH_S));
    // A series that has ended says so once.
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

describe("short steps", { skip }, () => {
  const { expr } = queriesOf(endurance()).find(({ panel }) => panel === "Short steps")!;
  for (const [name, fromS, toS, missed, expected] of [
    ["none in a run that offered everything, though it began and ended within steps", 85, 700, 0, 0],
    ["nor where it ended just before one did", 85, 715, 0, 0],
    ["nor just after", 85, 725, 0, 0],
    ["one where a second was missed", 85, 700, 2 * RATE, 1],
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
