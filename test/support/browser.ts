// Starts the Chromium that is on PATH, and checks its pages with axe-core.
// Needs: chromium

import { existsSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { type Browser, chromium, type Page } from "playwright-core";

const CHROMIUM = (process.env["PATH"] ?? "")
  .split(delimiter)
  .map((folder) => join(folder, "chromium"))
  .find(existsSync);

/** A test that needs the browser passes this as `skip`. In CI it fails instead. */
export const WITHOUT_CHROMIUM = CHROMIUM === undefined && !process.env["CI"] && "chromium is not installed";

/** Without these flags, Chromium contacts its maker's servers. */
const QUIET = "gpu quic background-networking component-update sync".split(" ").map((name) => `--disable-${name}`);

export function startBrowser(): Promise<Browser> {
  if (CHROMIUM === undefined) throw new Error("chromium is not on PATH");
  return chromium.launch({ executablePath: CHROMIUM, args: [...QUIET, "--no-first-run"] });
}

/** Returns the serious and critical violations of accessibility rules on the page. */
export async function violationsOn(page: Page): Promise<string[]> {
  // The debugger's evaluation is not subject to the page's content security policy.
  if (!(await page.evaluate("'axe' in window")))
    await page.evaluate(readFileSync(fileURLToPath(import.meta.resolve("axe-core/axe.min.js")), "utf8"));
  const { violations } = await page.evaluate("axe.run({ resultTypes: ['violations'], preload: false })");
  return violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .map(({ id, nodes }) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
}
