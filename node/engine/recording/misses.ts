// Records the environment variables, the files and the modules that a test asks for and does not get. An agent cannot know whether the
// user has them, so the command compares these names with its own machine (cli/follow/differences.ts).

import { posix } from "node:path";
import {
  MAX_MISSED_FILES,
  MAX_MISSED_IMPORTS,
  MAX_UNSET_VARIABLES,
  MISSED_FILES,
  MISSED_IMPORTS,
  UNSET_LIBRARY_VARIABLES,
  UNSET_VARIABLES,
} from "../../metrics/series/series.ts";
import type { Recorder } from "./recorder.ts";

/** A test may look up any string, but only names that a variable is likely to have are recorded. */
export const VARIABLE_NAME = /^[A-Za-z_][\w.-]{0,127}$/;
const MODULE = /^[A-Za-z_][\w.]{0,127}$/;
/** Further names of one folder and extension become a pattern, so that a test that invents names cannot hide others. */
const MAX_SIMILAR_FILES = 20;

/** Libraries look at many variables that do not matter to a test, such as CI, so their misses do not stop a run. */
export type Reader = "test" | "library";
const METRIC_OF_READER = { test: UNSET_VARIABLES, library: UNSET_LIBRARY_VARIABLES } as const;

export const LISTS_VARIABLES =
  "The test goes through all environment variables, so agents cannot tell which of yours it lacks. " +
  "`loadswarm validate` lists those that are sent, and --include-env adds others.";

export class Misses {
  readonly #variables: Record<Reader, Set<string>> = { test: new Set(), library: new Set() };
  readonly #imports: Record<Reader, Set<string>> = { test: new Set(), library: new Set() };
  readonly #files = new Map<string, number>();
  readonly #similar = new Map<string, number>();
  readonly #countOf: (pattern: string) => number;
  #series: Recorder | null = null;

  /** `countOf` returns the number of the agent's files that match a pattern. */
  constructor(countOf: (pattern: string) => number = () => 0) {
    this.#countOf = countOf;
  }

  noteVariable(name: string, reader: Reader = "test"): void {
    const known = this.#variables[reader];
    if (known.has(name) || known.size >= MAX_UNSET_VARIABLES || !VARIABLE_NAME.test(name)) return;
    known.add(name);
    this.#record(METRIC_OF_READER[reader], { name });
  }

  noteImport(name: string, by: Reader): void {
    const known = this.#imports[by];
    if (known.has(name) || known.size >= MAX_MISSED_IMPORTS || !MODULE.test(name)) return;
    known.add(name);
    this.#record(MISSED_IMPORTS, { by, name });
  }

  noteFile(name: string): void {
    if (name === "" || this.#files.has(name) || this.#files.size >= MAX_MISSED_FILES) return;
    const pattern = posix.join(posix.dirname(name), `*${posix.extname(name)}`);
    const similar = this.#similar.get(pattern) ?? 0;
    if (similar >= MAX_SIMILAR_FILES) return this.noteListing(pattern);
    this.#similar.set(pattern, similar + 1);
    this.#add(name, 0);
  }

  /** Only the last part of `pattern` may have wildcards. */
  noteListing(pattern: string): void {
    if (!this.#files.has(pattern) && this.#files.size < MAX_MISSED_FILES) this.#add(pattern, this.#countOf(pattern));
  }

  /** Starts recording into `series`. Names that were noted earlier, while the test was loading, are recorded too. */
  recordIn(series: Recorder): void {
    if (series === this.#series) return;
    this.#series = series;
    for (const name of this.#variables.test) this.#record(UNSET_VARIABLES, { name });
    for (const name of this.#variables.library) this.#record(UNSET_LIBRARY_VARIABLES, { name });
    for (const [by, names] of Object.entries(this.#imports))
      for (const name of names) this.#record(MISSED_IMPORTS, { by, name });
    for (const [name, found] of this.#files) this.#record(MISSED_FILES, { found: String(found), name });
  }

  #add(name: string, found: number): void {
    this.#files.set(name, found);
    this.#record(MISSED_FILES, { found: String(found), name });
  }

  /** `values` must be in the order of their names, because other agents refuse a key whose tags are not. */
  #record(metric: string, values: Readonly<Record<string, string>>): void {
    const series = this.#series;
    if (series === null) return;
    const tags = Object.entries(values).map(([name, value]) => ({ name, value: series.mask(value), isReserved: true }));
    series.add(series.intern({ metric, tags }, "counter"), 1);
  }
}

const targets = new WeakMap<object, object>();

/** Returns a proxy for `env` that calls `note` with each name that is looked up but not set, and `onListing` for a copy. */
export function watchUnset<Env extends object>(
  env: Env,
  note: (name: string) => void,
  onListing?: (() => void) | null,
): Env {
  const watched = (name: string | symbol): string | symbol => {
    // Ignore `toJSON`, which JSON.stringify looks up on every object.
    if (typeof name === "string" && !(name in env) && name !== "toJSON") note(name);
    return name;
  };
  const proxy = new Proxy(env, {
    get: (target, name) => Reflect.get(target, watched(name)),
    has: (target, name) => Reflect.has(target, watched(name)),
    getOwnPropertyDescriptor: (target, name) => Reflect.getOwnPropertyDescriptor(target, watched(name)),
    ownKeys(target) {
      onListing?.();
      return Reflect.ownKeys(target);
    },
    // Without this trap, an assignment would call `getOwnPropertyDescriptor` and so count as a read.
    set: (target, name, value) => Reflect.set(target, name, value),
  });
  targets.set(proxy, env);
  return proxy;
}

/** Returns the variables behind a result of `watchUnset`, and any other object as it is. */
export function unwatched<Env extends object>(env: Env): Env {
  return (targets.get(env) as Env | undefined) ?? env;
}
