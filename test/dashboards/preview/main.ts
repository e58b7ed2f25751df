// Implements `npm run dashboards:preview`, which fills four dashboards from a real run and saves them as pictures.
// It takes five minutes and needs prometheus, chromium and pngquant from Debian. Grafana's own code computes the texts
// and colours, and uPlot draws them in an imitation of Grafana's grid.

import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { prometheusMissing } from "../../support/prometheus.ts";
import { CHROMIUM, takePictures } from "./page.ts";
import { PICTURED } from "./pictures.ts";
import { type DashboardData, queryDashboards } from "./query-dashboard.ts";
import { runScenario } from "./scenario.ts";

const HELP = `npm run dashboards:preview [-- --out DIR] [--cases DIR] [--redraw]
  --out DIR     output folder for the pictures (default: docs/img)
  --cases DIR   also draw the run overview of a healthy run, an outage and a lost agent, wide and narrow
  --redraw      redraw from the cached query results, without a new run`;

/** The query results are cached, so that the drawing code can be changed without another run. */
const CACHE_FILE = new URL("../../../node_modules/.cache/dashboards-preview.json", import.meta.url);
/** Grafana puts all panels in one column below 769 pixels. */
const WIDTHS_PX = { wide: 1408, narrow: 600 };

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
  options: {
    out: { type: "string" },
    cases: { type: "string" },
    redraw: { type: "boolean" },
    help: { type: "boolean" },
  },
});
if (values.help) console.log(HELP);
else {
  if (CHROMIUM === null) throw new Error("Chromium is not installed (apt-get install chromium)");
  const { out = fileURLToPath(new URL("../../../docs/img", import.meta.url)), cases } = values;
  for (const folder of [out, cases ?? out, new URL(".", CACHE_FILE)]) mkdirSync(folder, { recursive: true });
  const dashboards = values.redraw ? JSON.parse(readFileSync(CACHE_FILE, "utf8")) : await perform();
  writeFileSync(CACHE_FILE, JSON.stringify(dashboards));
  const pictures = Object.entries<DashboardData>(dashboards).flatMap(([name, dashboard]) => {
    if (PICTURED.includes(name)) return { file: join(out, `${name}.png`), widthPx: WIDTHS_PX.wide, dashboard };
    if (cases === undefined) return [];
    return Object.entries(WIDTHS_PX).map(([size, widthPx]) => ({
      file: join(cases, `${name}-${size}.png`),
      widthPx,
      dashboard,
    }));
  });
  await takePictures(pictures);
  for (const { file } of pictures) console.log(`${file}: ${(statSync(file).size / 1000).toFixed(0)} kB`);
}
