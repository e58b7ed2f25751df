// Derives a plan's scenarios from a script's options, with k6's defaults and its shortcuts such as `duration`.

import { mapValues } from "../../../../plan/syntax/is-map.ts";
import { didYouMean } from "../../../../plan/syntax/suggest.ts";
import { scenarioOfShortcuts } from "../../plan/options.ts";
import { checkBrowsers } from "./browser.ts";
import type { Warn } from "./combine.ts";
import { inSegment } from "./segment.ts";
import { type Entries, OptionError } from "./values.ts";

/** k6's defaults for the scenario keys that a loadswarm plan requires. */
const DEFAULTS: Readonly<Record<string, Entries>> = {
  "shared-iterations": { vus: 1, iterations: 1 },
  "per-vu-iterations": { vus: 1, iterations: 1 },
  "constant-vus": { vus: 1 },
};

export function usesShortcuts({ scenarios = {} }: Readonly<Entries>): boolean {
  return Object.keys(scenarios as Entries).length === 0;
}

/** `functions` are the names of the script's exported functions. @throws OptionError */
export function scenariosOf(options: Readonly<Entries>, functions: readonly string[], warn: Warn): Entries {
  refuseConflicts(options);
  const given = usesShortcuts(options) ? { default: fromShortcuts(options, warn) } : (options.scenarios as Entries);
  checkBrowsers(given);
  if (!usesShortcuts(options) && "vus" in options) warn("vus has no effect, because each scenario sets its own VUs");
  const whole = mapValues(given, (scenario, name) => planned(name, scenario as Entries, functions, warn));
  return inSegment(withVus(whole as Record<string, Entries>, warn), options);
}

/** Scripts turn a scenario off by giving it no VUs. If that leaves none, all stay, so that the plan's check refuses them. */
function withVus(scenarios: Record<string, Entries>, warn: Warn): Record<string, Entries> {
  const kindOf = ([, each]: [string, Entries]) => (each.maxVUs === 0 && each.preAllocatedVUs === 0 ? "off" : "on");
  const { on, off = [] } = Object.groupBy(Object.entries(scenarios), kindOf);
  if (on === undefined) return scenarios;
  for (const [name] of off) warn(`scenario ${name} has no VUs, so it does not run`);
  return Object.fromEntries(on);
}

/** @throws OptionError if the options set the load in two ways */
export function refuseConflicts(options: Readonly<Entries>): void {
  const isSet = (name: string): boolean =>
    name in options && (typeof options[name] !== "object" || Object.keys(options[name] as object).length > 0);
  const [first, ...others] = ["scenarios", "stages", "iterations", "duration"].filter(isSet);
  if (first === undefined || first === "iterations" || others.length === 0) return;
  throw new OptionError([first], `and ${others[0]} cannot be used together; remove one of them`);
}

function fromShortcuts(options: Readonly<Entries>, warn: Warn): Entries {
  const { vus = 1 } = options;
  const scenario = scenarioOfShortcuts(options);
  if (scenario.executor !== "per-vu-iterations") return scenarioOfShortcuts({ ...options, vus });
  if (vus !== 1) warn("vus has no effect, because stages is empty, so one VU runs one iteration");
  return scenario;
}

function planned(name: string, given: Entries, functions: readonly string[], warn: Warn): Entries {
  const path = ["options", "scenarios", name];
  const { options: _options, exec = "default", ...scenario } = given;
  if (!functions.includes(exec as string)) {
    if (!("exec" in given))
      throw new OptionError(["default"], `is not an exported function, and scenario ${name} needs it`);
    const near = didYouMean(exec as string, functions);
    throw new OptionError([...path, "exec"], `is ${exec}, and the script exports no such function${near}`);
  }
  if (scenario.executor === "externally-controlled") {
    warn(`scenario ${name} runs as constant-vus; change its VUs with \`loadswarm scale --vus N\``);
    const { maxVUs: _maxVUs, ...rest } = scenario;
    return { ...rest, executor: "constant-vus", exec };
  }
  // Without `maxVUs`, k6 never starts more than `preAllocatedVUs`.
  const maxVUs = scenario.maxVUs ?? scenario.preAllocatedVUs;
  return { ...DEFAULTS[String(scenario.executor)], ...scenario, maxVUs, exec };
}
