// Finds the package in which Python has crashed, from the traceback that its module faulthandler prints.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { orElse } from "../../../common/or-else.ts";

/** This folder among a run's packages describes each compiled one. worker.py reads it too. */
export const DESCRIPTIONS = ".compiled";

export interface Description {
  readonly title: string;
  readonly tags: readonly string[];
  /** Its top-level modules. */
  readonly modules: readonly string[];
}

/** `packages` is the folder of those that came with the run. Returns null if `lines` hold no such traceback. */
export function placeOfCrash(lines: readonly string[], packages: string | null): string | null {
  const start = lines.findLastIndex((line) => line.includes("Fatal Python error"));
  const frames = lines.slice(start).map((line) => /^ {2}File "(\/.+)", line (\d+)/.exec(line));
  // Python's own modules, such as ctypes and importlib, only pass a call on.
  const frame = frames.find((each) => each !== null && !/\/lib\/python[\d.]+t?\/(?!\w+-packages\/)/.test(each[1]!));
  if (start < 0 || !frame) return null;
  const [, file = "", line] = frame;
  const compiled = packages === null ? [] : orElse(() => descriptionsIn(join(packages, DESCRIPTIONS)), []);
  const top = /-packages\/(\w+)/.exec(file)?.[1];
  // A compiled function has no frame of its own, so the line that has called it may be all that names its package.
  const code = orElse(() => readFileSync(file, "utf8").split("\n")[Number(line) - 1] ?? "", "");
  const owners = [top, ...code.split(/\W+/)].map((word) => compiled.find(({ modules }) => modules.includes(word!)));
  const owner = owners.find(Boolean);
  if (owner !== undefined) return `in ${owner.title}, at ${file}:${line}`;
  const titles = compiled.map(({ title }) => title);
  return `at ${file}:${line}${titles.length > 0 ? `, perhaps in ${titles.join(", ")}` : ""}`;
}

function descriptionsIn(folder: string): Description[] {
  const all = readdirSync(folder).map((name): Description => JSON.parse(readFileSync(join(folder, name), "utf8")));
  return all.filter(({ modules }) => Array.isArray(modules));
}
