// Combines a script's options with k6's variables and flags. A flag overrides a variable, which overrides the script,
// which overrides k6's configuration file.

import { pathText } from "../../../../plan/syntax/diagnostics.ts";
import { didYouMean } from "../../../../plan/syntax/suggest.ts";
import type { K6Command } from "../../flags.ts";
import { NO_SPANS, type Option, OPTIONS } from "../../plan/option-table.ts";
import { withoutBrowserThresholds } from "./browser.ts";
import { FROM_ITEMS, READERS } from "./readers.ts";
import { Selection } from "./selection.ts";
import { anything, type Entries, objectOf, OptionError } from "./values.ts";

export interface OptionSources {
  /** The script's export `options`. */
  readonly exported: Readonly<Entries>;
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** A flag that was not given is absent, null, false or an empty list. */
  readonly flags: Readonly<Entries>;
  /** Only `loadswarm k6` sets this. */
  readonly k6?: Pick<K6Command, "config" | "features" | "secretSources"> | undefined;
}

export type Warn = (warning: string) => void;

/** Returns false to drop an option. `source` says where the option was set, for use in warnings. */
type Filter = (name: string, source: string) => boolean;

/** These are the experimental features of k6 2.4, except for native tracing. */
export const FEATURES: Readonly<Record<string, string>> = {
  "native-histograms": "write trends to Prometheus as native histograms",
  "merge-run-tags": "merge the tags of the configuration file, the script, K6_TAGS and --tag by name",
  "freeze-env": "make __ENV read-only",
  "async-metric-context": "keep groups and tags across await and in callbacks, and let group() take an async function",
};

/** These options define the load. If one is set, all four are ignored in every source with a lower priority. */
const LOAD = ["duration", "iterations", "stages", "scenarios"];

const readerOf = ({ type }: Option) => (type === undefined ? anything : READERS[type]);
const readOptions = objectOf(Object.fromEntries(Object.entries(OPTIONS).map(([name, row]) => [name, readerOf(row)])));

/** Returns the options that have an effect, under k6's names. @throws OptionError */
export function combineOptions(sources: OptionSources, warn: Warn): Entries {
  const options = merged(sources, warn, (name, source) => {
    const why = OPTIONS[name]!.noEffect;
    if (why !== undefined) warn(`${source} has no effect: ${why}`);
    return why === undefined;
  });
  if (options.paused === true) throw new OptionError(["paused"], `cannot be used, because ${OPTIONS.paused!.refused}`);
  return withoutBrowserThresholds(options, warn);
}

/** Returns all options, even those that loadswarm ignores, for output that k6 may read. @throws OptionError */
export function allOptions(sources: OptionSources, warn: Warn): Entries {
  return merged(sources, warn, () => true);
}

function merged({ exported, variables, flags, k6 }: OptionSources, warn: Warn, keeps: Filter): Entries {
  const selection = new Selection(k6 === undefined ? {} : flags, warn);
  const layers = selection.withoutShortcuts([
    k6 === undefined ? {} : fromObject(k6.config.options, `${k6.config.file}: `, warn, keeps),
    fromObject(k6 === undefined ? exported : withoutFeatures(exported, warn), "options.", warn, keeps),
    fromVariables(variables, keeps),
    fromFlags(flags),
  ]);
  const options = selection.applyTo(layers.reduce((lower, upper) => overridden(lower, upper, warn)));
  const features = knownFeatures(k6?.features ?? ((options.features ?? []) as string[]), warn);
  if (features.length > 0) options.features = features;
  else delete options.features;
  if (features.includes("merge-run-tags")) options.tags = Object.assign({}, ...layers.map(({ tags }) => tags));
  if (k6 === undefined) return options;
  for (const name of features)
    options.tags = { ...(options.tags as object), [`k6_feature_${name.replaceAll("-", "_")}`]: "true" };
  // Agents send more log lines if the log goes to a file, so tell them that it does. They do not need the file's name.
  if ([flags["console-output"] ?? variables["K6_CONSOLE_OUTPUT"]].flat().at(-1)) options.consoleOutput = true;
  if (k6.secretSources?.length) options.secretSources = k6.secretSources;
  // Since k6 2.1, --vus without a duration, iterations or stages also replaces the scenarios.
  const isAlone = layers.slice(2).some((layer) => "vus" in layer) && !LOAD.slice(0, 3).some((name) => name in options);
  return isAlone ? overridden(options, { iterations: options.vus }, warn) : options;
}

function overridden(lower: Entries, upper: Entries, warn: Warn): Entries {
  const both = { ...upper, ...("dns" in upper ? { dns: { ...(lower.dns as object), ...(upper.dns as object) } } : {}) };
  if (!LOAD.some((name) => name in upper)) return { ...lower, ...both };
  if ("scenarios" in lower)
    warn("options.scenarios is not used, because a flag, a K6_ variable or another source sets the load");
  return { ...Object.fromEntries(Object.entries(lower).filter(([name]) => !LOAD.includes(name))), ...both };
}

function withoutFeatures({ features, ...others }: Readonly<Entries>, warn: Warn): Entries {
  if (features) warn("options.features has no effect: as in k6, use --features, K6_FEATURES or the configuration file");
  return others;
}

function knownFeatures(names: readonly string[], warn: Warn): string[] {
  return names.filter((name) => {
    if (Object.hasOwn(FEATURES, name)) return true;
    const unknown = `k6 2.4 has no such feature${didYouMean(name, Object.keys(FEATURES))}`;
    warn(`the feature ${name} has no effect: ${name === "native-tracing" ? NO_SPANS : unknown}`);
    return false;
  });
}

/** Reads the options of a script or a configuration file. `prefix` goes before option names in messages. */
function fromObject(written: Readonly<Entries>, prefix: string, warn: Warn, keeps: Filter): Entries {
  let options: Entries;
  try {
    options = readOptions(written, ["options"]) as Entries;
  } catch (error) {
    if (error instanceof OptionError && error.path.length > 1)
      error.message = `${prefix}${pathText(error.path.slice(1))} ${error.problem}`;
    throw error;
  }
  const entries = Object.entries(options).filter(([name]) => {
    if (Object.hasOwn(OPTIONS, name)) return keeps(name, `${prefix}${name}`);
    warn(`${prefix}${name} has no effect: k6 has no such option${didYouMean(name, Object.keys(OPTIONS))}`);
    return false;
  });
  return Object.fromEntries(entries);
}

function fromVariables(variables: OptionSources["variables"], keeps: Filter): Entries {
  const layer: Entries = {};
  for (const [name, option] of Object.entries(OPTIONS)) {
    const variable = `K6_${name.replace(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})/g, "_").toUpperCase()}`;
    const value = option.hasNoVariable ? undefined : variables[variable];
    if (value === undefined || value === "" || !keeps(name, variable)) continue;
    layer[name] = readGiven(option, option.type && FROM_ITEMS[option.type] ? value.split(",") : value, variable);
  }
  return layer;
}

/** @throws OptionError */
export function fromFlags(flags: Readonly<Entries>): Entries {
  const layer: Entries = {};
  for (const [name, option] of Object.entries(OPTIONS)) {
    // Skip the flags that are not script options. The command reads those itself.
    if (option.type === undefined || option.commands === "run") continue;
    const value = option.flag === undefined ? null : (flags[option.flag] ?? null);
    if (value === null || value === false || (Array.isArray(value) && value.length === 0)) continue;
    layer[name] = readGiven(option, value, `--${option.flag}`);
  }
  return layer;
}

/** The last value of a flag that was repeated wins, unless the flag takes a list. */
function readGiven(option: Option, value: unknown, source: string): unknown {
  const items = [value].flat() as string[];
  const fromItems = option.type && FROM_ITEMS[option.type];
  return readerOf(option)(fromItems === undefined ? items.at(-1) : fromItems(items), [source]);
}
