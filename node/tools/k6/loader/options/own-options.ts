// Reads loadswarm's own options of a script. They are under `options.ext.loadswarm`, so that the script stays valid for k6.

import { isMap, mapOrEmpty, mapValues } from "../../../../plan/syntax/is-map.ts";
import { didYouMean } from "../../../../plan/syntax/suggest.ts";
import type { Warn } from "./combine.ts";
import { type Entries, OptionError } from "./values.ts";

const PATH = ["options", "ext", "loadswarm"];
const KEYS = ["renewEvery", "startAfter"];

export interface OwnOptions {
  /** The plan's check judges this value. */
  readonly renewEvery: unknown;
  /** Maps a scenario to those after which it starts. */
  readonly startAfter: ReadonlyMap<string, readonly string[]>;
  /** False if a scenario calls the export `renew`, which then is an ordinary function of that name. */
  readonly mayRenew: boolean;
}

/** Returns the script's export `options` without loadswarm's own, and those. @throws OptionError */
export function takeOwnOptions(exported: Readonly<Entries>): { readonly rest: Entries; readonly own: OwnOptions } {
  const { ext, ...others } = exported;
  const { loadswarm = {}, ...foreign } = mapOrEmpty(ext);
  if (!isMap(loadswarm)) throw new OptionError(PATH, `must be an object with ${KEYS.join(" or ")}`);
  const unknown = Object.keys(loadswarm).find((key) => !KEYS.includes(key));
  if (unknown !== undefined) {
    const hint = didYouMean(unknown, KEYS) || `; there are ${KEYS.join(" and ")}`;
    throw new OptionError([...PATH, unknown], `is not an option of loadswarm${hint}`);
  }
  const scenarios = mapOrEmpty(exported["scenarios"]);
  const own = {
    renewEvery: loadswarm["renewEvery"] ?? undefined,
    startAfter: readStartAfter(loadswarm["startAfter"] ?? {}, Object.keys(scenarios)),
    mayRenew: Object.values(scenarios).every((scenario) => mapOrEmpty(scenario)["exec"] !== "renew"),
  };
  if (!isMap(ext) || !("loadswarm" in ext)) return { rest: exported, own };
  return { rest: Object.keys(foreign).length === 0 ? others : { ...others, ext: foreign }, own };
}

function readStartAfter(written: unknown, known: readonly string[]): Map<string, string[]> {
  const path = [...PATH, "startAfter"];
  if (!isMap(written)) throw new OptionError(path, 'must map scenarios to their predecessors, as in { load: "seed" }');
  const entries = Object.entries(written).map(([name, value]) => {
    const names = [value].flat();
    if (!names.every((one) => typeof one === "string"))
      throw new OptionError([...path, name], "must be the name of a scenario, or a list of names");
    const missing = [name, ...names].find((one) => !known.includes(one));
    if (missing === undefined) return [name, names] as const;
    const hint = didYouMean(missing, known);
    throw new OptionError(path, `names the scenario ${missing}, which the script does not have${hint}`);
  });
  return new Map(entries);
}

/** A flag such as --scenario may have left out a predecessor. Its dependent then waits for what that one would have. */
export function withStartAfter(scenarios: Entries, { startAfter }: OwnOptions, warn: Warn): Entries {
  return mapValues(scenarios, (scenario, name) => {
    const all = new Set(startAfter.get(name));
    for (const other of all) {
      if (Object.hasOwn(scenarios, other)) continue;
      warn(`scenario ${name} does not wait for ${other}, which is not part of this run`);
      for (const earlier of startAfter.get(other) ?? []) all.add(earlier);
    }
    const kept = [...all].filter((other) => Object.hasOwn(scenarios, other));
    return kept.length === 0 ? scenario : { ...(scenario as Entries), startAfter: kept };
  });
}
