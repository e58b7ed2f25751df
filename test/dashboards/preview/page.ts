// Renders a dashboard's query results as a self-contained HTML page and takes a screenshot of it.

import { execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { promisify } from "node:util";
import { grafanaFolder } from "../grafana/install.ts";
import type { DashboardData } from "./query-dashboard.ts";

const PLACES = [
  process.env["CHROMIUM"] ?? "",
  "/usr/bin/chromium",
  "/usr/bin/chromium-browser",
  "/usr/bin/google-chrome",
];
export const CHROMIUM = PLACES.find((path) => existsSync(path)) ?? null;

const TIMEOUT_MS = 60_000;

const UPLOT = createRequire(import.meta.url)
  .resolve("uplot")
  .replace(/uPlot\.[a-z.]+$/, "");
const own = (name: string): string => readFileSync(new URL(name, import.meta.url), "utf8");

const STYLE = `
* { box-sizing: border-box; margin: 0; }
body { padding: 0 16px 8px; background: #f4f5f5; color: #24292e; font: 12px Inter, "Liberation Sans", "DejaVu Sans", sans-serif; }
h1 { font-size: 16px; line-height: 48px; }
h2 { font-size: 14px; line-height: 30px; white-space: nowrap; overflow: hidden; text-overflow: ellipsis; }
header p { display: flex; flex-wrap: wrap; gap: 8px; margin-bottom: 10px; }
.control { padding: 0 8px; line-height: 30px; font-size: 14px; background: #fff; border: 1px solid #d0d1d6; }
.control b { margin-right: 8px; } .link { background: #e9eaeb; } .control:not(.link) + .link { margin-left: auto; }
.switch { display: inline-block; width: 26px; height: 14px; margin-left: 8px; vertical-align: -2px; border-radius: 7px; background: #3871dc; }
h1 small { float: right; font-size: 13px; font-weight: normal; color: #6a6d75; }
main { display: grid; grid-template-columns: repeat(24, minmax(0, 1fr)); grid-auto-rows: 30px; gap: 8px; }
section { display: flex; flex-direction: column; padding: 0 8px 6px; background: #fff; border: 1px solid #dcdde1; overflow: hidden; }
section.row { background: none; border: none; padding: 0; } section.row h2 { font-size: 17px; }
@media (max-width: 768px) { section { grid-column: span 24 !important; } }
.body { flex: 1; min-height: 0; display: flex; flex-direction: column; overflow: auto; } .body.right { flex-direction: row; }
.plot { flex: 1; min-width: 0; min-height: 0; overflow: hidden; }
.big { margin: auto; font-size: 38px; white-space: nowrap; } .empty { margin: auto; color: #6a6d75; font-size: 16px; }
i { display: inline-block; width: 14px; height: 4px; margin-right: 6px; vertical-align: 2px; }
.list span { display: inline-block; margin-right: 12px; } .legend { align-self: start; white-space: nowrap; } .legend td { padding: 2px 4px; }
th { text-align: left; } .number { text-align: right; }
.rows { width: 100%; border-collapse: collapse; font-size: 14px; white-space: nowrap; }
.rows td, .rows th { padding: 9px 8px; border-bottom: 1px solid #e4e5e8; }
`;

/** `units` is a script that defines the global `grafana`, with Grafana's functions that format values. */
export function pageOf(dashboard: DashboardData, units: string): string {
  // The data contains names from agents and plans, so "<" is escaped to keep them from closing the script element.
  const data = JSON.stringify(dashboard).replaceAll("<", "\\u003c");
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>Loadswarm</title>
<style>${readFileSync(`${UPLOT}uPlot.min.css`, "utf8")}${STYLE}</style>
<script>${units}</script>
<script>${readFileSync(`${UPLOT}uPlot.iife.min.js`, "utf8")}
globalThis.uPlot = uPlot; globalThis.DASHBOARD = ${data};</script></head>
<body><script type="module">${own("draw.mjs")}</script></body></html>
`;
}

export interface Picture {
  readonly file: string;
  readonly widthPx: number;
  readonly dashboard: DashboardData;
}

/** Saves a screenshot of each whole page in 128 colours. */
export async function takePictures(pictures: readonly Picture[]): Promise<void> {
  const [{ chromium }, { build }] = await Promise.all([import("playwright-core"), import("esbuild")]);
  const contents = `export { formattedValueToString, getValueFormat } from "@grafana/data";`;
  const stdin = { contents, resolveDir: grafanaFolder() };
  const { outputFiles } = await build({ stdin, bundle: true, minify: true, globalName: "grafana", write: false });
  await using browser = await chromium.launch({ executablePath: CHROMIUM });
  for (const { file, widthPx, dashboard } of pictures) {
    const page = await browser.newPage({ viewport: { width: widthPx, height: 400 }, locale: "en-US" });
    await page.setContent(pageOf(dashboard, outputFiles[0].text));
    const [error] = await page.pageErrors();
    if (error !== undefined) throw error;
    await page.screenshot({ path: file, fullPage: true });
    await promisify(execFile)("pngquant", ["--force", "--nofs", "--output", file, "128", file], {
      timeout: TIMEOUT_MS,
    });
  }
}
