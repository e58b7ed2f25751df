// Checks the option that gives a scenario a browser, and leaves out the thresholds on its metrics if none has one.

import { BROWSER_METRICS, browserScenarios } from "../../plan/browser.ts";
import { type Bundle, REMOVED_BROWSER } from "../../runtime/contract.ts";
import { type Entries, OptionError } from "./values.ts";

/** @throws OptionError */
export function checkBrowsers(scenarios: Readonly<Entries>): void {
  for (const name of browserScenarios({ scenarios })) {
    if (Object(Object(scenarios[name]).options.browser).type !== "chromium")
      throw new OptionError(["options", "scenarios", name, "options", "browser", "type"], 'must be "chromium"');
  }
}

/** Nothing records these metrics, so their thresholds would pass without having been tested. */
export function withoutBrowserThresholds(options: Entries, warn: (warning: string) => void): Entries {
  const thresholds = (options["thresholds"] ?? {}) as Entries;
  const skipped = Object.keys(thresholds).filter((selector) => BROWSER_METRICS.has(selector.split("{")[0]!.trim()));
  if (skipped.length === 0 || browserScenarios(options).length > 0) return options;
  warn(`the thresholds on a browser's metrics are not checked, because no browser runs: ${skipped.join("; ")}`);
  const kept = Object.entries(thresholds).filter(([selector]) => !skipped.includes(selector));
  return { ...options, thresholds: Object.fromEntries(kept) };
}

/** Names what a script wants of a browser and cannot get. @throws OptionError */
export function checkBrowserUse({ code, modules }: Bundle, options: Entries, warn: (warning: string) => void): void {
  if (modules.includes("k6/browser")) {
    if (code.includes(".connectOverCDP("))
      warn("connectOverCDP will fail, because no allow-list would cover that browser; use browser.newPage()");
    return;
  }
  const [name] = browserScenarios(options);
  if (name !== undefined && code.includes(REMOVED_BROWSER))
    throw new OptionError(["options", "scenarios", name], `uses a browser module that ${REMOVED_BROWSER}`);
}
