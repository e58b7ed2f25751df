// Combines a script's options with k6's variables and flags. A flag overrides a variable, which overrides the script.

import { didYouMean } from "../../plan/syntax/suggest.ts";
import { type Option, OPTIONS } from "./table.ts";
import { type Entries, objectOf } from "./values.ts";

export interface OptionSources {
  /** The script's export `options`. */
  readonly exported: Readonly<Entries>;
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** A flag that was not given is absent, null, false or an empty list. */
  readonly flags: Readonly<Entries>;
}

export type Warn = (warning: string) => void;

/** A source that sets one of these options replaces all of them. */
const LOAD = ["duration", "iterations", "stages", "scenarios"];

const readExported = objectOf(Object.fromEntries(Object.entries(OPTIONS).map(([name, { read }]) => [name, read])));

/** Returns the options that have an effect, under k6's names. @throws OptionError */
export function combineOptions({ exported, variables, flags }: OptionSources, warn: Warn): Entries {
  const layers = [fromScript(exported, warn), fromVariables(variables, warn), fromFlags(flags)];
  return layers.reduce((lower, upper) => {
    if (!LOAD.some((name) => name in upper)) return { ...lower, ...upper };
    if ("scenarios" in lower) warn("options.scenarios is not used, because a flag or a K6_ variable sets the load");
    return { ...Object.fromEntries(Object.entries(lower).filter(([name]) => !LOAD.includes(name))), ...upper };
  });
}

function fromScript(exported: Readonly<Entries>, warn: Warn): Entries {
  const entries = Object.entries(readExported(exported, ["options"]) as Entries).filter(([name]) => {
    const why = Object.hasOwn(OPTIONS, name)
      ? OPTIONS[name]!.noEffect
      : `k6 has no such option${didYouMean(name, Object.keys(OPTIONS))}`;
    if (why !== undefined) warn(`options.${name} has no effect: ${why}`);
    return why === undefined;
  });
  return Object.fromEntries(entries);
}

function fromVariables(variables: OptionSources["variables"], warn: Warn): Entries {
  const layer: Entries = {};
  for (const [name, option] of Object.entries(OPTIONS)) {
    const { variable, noEffect } = option;
    const value = variable === undefined ? undefined : variables[variable];
    if (value === undefined || value === "") continue;
    if (noEffect !== undefined) warn(`${variable} has no effect: ${noEffect}`);
    else layer[name] = readGiven(option, option.fromItems === undefined ? value : value.split(","), variable!);
  }
  return layer;
}

function fromFlags(flags: Readonly<Entries>): Entries {
  const layer: Entries = {};
  for (const [name, option] of Object.entries(OPTIONS)) {
    const value = option.flag === undefined ? null : (flags[option.flag] ?? null);
    if (value === null || value === false || (Array.isArray(value) && value.length === 0)) continue;
    layer[name] = readGiven(option, value, `--${option.flag}`);
  }
  return layer;
}

function readGiven({ read, fromItems }: Option, value: unknown, source: string): unknown {
  return read(fromItems === undefined ? value : fromItems([value].flat() as string[]), [source]);
}
