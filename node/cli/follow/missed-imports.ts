// Finds out which of the modules that a locustfile has missed on the agents the user's Python has.

import { spawnSync } from "node:child_process";
import type { Io } from "../../common/io.ts";
import { findPython } from "../../engine/programs/find-python.ts";

const TIMEOUT_MS = 30_000;
/** This imports nothing, because the names come from the agents. The project's own modules count as files instead. */
const FIND = `
import sys
sys.path[:] = filter(None, sys.path)
from importlib.machinery import PathFinder
from importlib.util import find_spec
for name in sys.stdin.read().split():
    top, *parts = name.split(".")
    try:
        spec = find_spec(top)
        for part in parts:
            sys.modules.setdefault(spec.name, type(sys)(spec.name)).__path__ = list(spec.submodule_search_locations)
            spec = PathFinder.find_spec(f"{spec.name}.{part}", list(spec.submodule_search_locations))
    except Exception:
        continue
    if spec is not None:
        print(name)
`;

export class ImportsHere {
  readonly #known = new Map<string, boolean>();
  readonly #python: string | null | undefined;
  readonly #env: Io["env"];

  constructor(python: string | null | undefined, env: Io["env"]) {
    this.#python = python;
    this.#env = env;
  }

  /** Returns those of `names` that can be imported here. */
  among(names: readonly string[]): string[] {
    const unknown = names.filter((name) => !this.#known.has(name));
    const found = unknown.length > 0 ? this.#find(unknown) : [];
    for (const name of unknown) this.#known.set(name, found.includes(name));
    return names.filter((name) => this.#known.get(name));
  }

  #find(names: readonly string[]): string[] {
    try {
      const options = { input: names.join("\n"), env: this.#env, timeout: TIMEOUT_MS, encoding: "utf8" } as const;
      return spawnSync(findPython(this.#python, this.#env), ["-c", FIND], options).stdout.split(/\s+/);
    } catch {
      // A machine that only watches the run may have no Python.
      return [];
    }
  }
}
