// Agents have no browser. This file refuses the scenarios that need one, and leaves out the thresholds on its metrics.

import { type Entries, OptionError } from "./values.ts";

/** Selects a metric of `k6/browser`. A script's own metric may begin with `browser_` too, and keeps its thresholds. */
const BROWSER_METRIC = /^browser_(?:data_(?:sent|received)|http_req_(?:duration|failed)|web_vital_[a-z]+)\s*(?:\{|$)/;

/** Returns the names of the scenarios that need a browser. */
export function browserScenarios(scenarios: Readonly<Entries>): string[] {
  return Object.keys(scenarios).filter((name) => "browser" in Object((scenarios[name] as Entries)["options"]));
}

/** @throws OptionError that says how to run the other scenarios */
export function refuseBrowsers(scenarios: Readonly<Entries>): void {
  const needy = browserScenarios(scenarios);
  if (needy.length === 0) return;
  const others = Object.keys(scenarios).filter((name) => !needy.includes(name));
  const advice =
    others.length === 0
      ? "no scenario is left that runs without one"
      : `run the other scenarios with \`loadswarm k6 run --scenario ${others.join(",")}\``;
  const path = ["options", "scenarios", needy[0]!, "options", "browser"];
  throw new OptionError(path, `cannot be used, because agents have no browser; ${advice}`);
}

/** Nothing records these metrics, so their thresholds would pass without having been tested. */
export function withoutBrowserThresholds(options: Entries, warn: (warning: string) => void): Entries {
  const { scenarios = {}, thresholds = {} } = options as Record<string, Entries | undefined>;
  const skipped = Object.keys(thresholds).filter((selector) => BROWSER_METRIC.test(selector));
  if (skipped.length === 0 || browserScenarios(scenarios).length > 0) return options;
  warn(`the thresholds on a browser's metrics are not checked, because no browser runs: ${skipped.join("; ")}`);
  const kept = Object.entries(thresholds).filter(([selector]) => !skipped.includes(selector));
  return { ...options, thresholds: Object.fromEntries(kept) };
}
