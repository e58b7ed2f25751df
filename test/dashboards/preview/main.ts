// Implements `npm run dashboards:preview`, which fills four dashboards from a real run and saves them as pictures.
// It takes five minutes and needs prometheus, chromium and pngquant from Debian. It imitates Grafana with uPlot, using
// the same queries, grid, units, thresholds and annotations.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { fileOf } from "../../../dashboards/main.ts";
import { prometheusMissing } from "../../support/prometheus.ts";
import { CHROMIUM, heightPx, pageOf, takePicture } from "./page.ts";
import { type DashboardData, PICTURED, queryDashboard } from "./query-dashboard.ts";
import { runScenario, type PreviewScenario } from "./scenario.ts";

const HELP = `npm run dashboards:preview [-- --out DIR] [--redraw]
  --out DIR   output folder for the pictures (default: docs/img)
  --redraw    redraw from the cached query results, without a new run`;

/** The query results are cached, so that the drawing code can be changed without another run. */
const CACHE_FILE = new URL("../../../node_modules/.cache/dashboards-preview.json", import.meta.url);
const BEFORE_S = 12;
const AFTER_S = 8;

async function queryDashboards({ prometheus, base, run }: PreviewScenario): Promise<Record<string, DashboardData>> {
  const from = run.startS - BEFORE_S;
  const to = run.endS + AFTER_S;
  const windows: Readonly<Record<string, readonly [variables: Readonly<Record<string, string>>, from: number]>> = {
    "run-overview": [{ run_id: run.run }, from],
    "swarm-health": [{}, from],
    "run-comparison": [
      { base: base.run, run_id: run.run, shift: String(Math.round(run.startS - base.startS)) },
      base.startS - BEFORE_S,
    ],
    // The preview run lasts minutes instead of hours, so the window and the step are scaled down.
    endurance: [{ run_id: run.run, window: "60s", step: "20s" }, from],
  };
  const dashboards: Record<string, DashboardData> = {};
  for (const name of PICTURED) {
    const [variables, start] = windows[name]!;
    dashboards[name] = await queryDashboard(
      JSON.parse(readFileSync(fileOf(name), "utf8")),
      prometheus,
      variables,
      start,
      to,
    );
  }
  return dashboards;
}

async function perform(): Promise<Record<string, DashboardData>> {
  if (prometheusMissing !== null) throw new Error(prometheusMissing);
  const scenario = await runScenario((line) => console.log(line));
  try {
    return await queryDashboards(scenario);
  } finally {
    await scenario.stop();
  }
}

const { values } = parseArgs({
  options: { out: { type: "string" }, redraw: { type: "boolean" }, help: { type: "boolean" } },
});
if (values.help) console.log(HELP);
else {
  if (CHROMIUM === null) throw new Error("Chromium is not installed (apt-get install chromium)");
  const out = values.out ?? fileURLToPath(new URL("../../../docs/img", import.meta.url));
  mkdirSync(out, { recursive: true });
  const dashboards = values.redraw ? JSON.parse(readFileSync(CACHE_FILE, "utf8")) : await perform();
  mkdirSync(new URL(".", CACHE_FILE), { recursive: true });
  writeFileSync(CACHE_FILE, JSON.stringify(dashboards));
  for (const [name, one] of Object.entries<DashboardData>(dashboards)) {
    const file = join(out, `${name}.png`);
    await takePicture(pageOf(one), file, heightPx(one));
    console.log(`${file}: ${(readFileSync(file).length / 1000).toFixed(0)} kB`);
  }
}
