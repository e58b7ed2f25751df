// The contract between the loader of an Artillery file and the code that runs it.

// An Artillery file is free-form, and hooks may put anything into its requests.
// oxlint-disable-next-line typescript/no-explicit-any
export type Loose = Record<string, any>;

/** These modules of Node only compute, so a processor gets them as they are. */
export const COMPUTING_MODULES: readonly string[] =
  `assert assert/strict buffer crypto events path path/posix querystring stream stream/consumers stream/promises
  stream/web url util util/types zlib`.split(/\s+/);

/** A processor gets a substitute for these modules. */
export const SUBSTITUTED_MODULES: readonly string[] = ["fs", "fs/promises", "process"];

/** The compiled code is the body of an async function, which gets an object of this name. */
export const HOST = "__loadswarm";

/** This stands for `$testId` in the `config` of a bundle, because the id of the run is not known before it is published. */
export const TEST_ID_MARK = "{loadswarm:testId}";

export interface CompiledProcessor {
  readonly code: string;
  /** The source map leads from `code` to the user's files. */
  readonly map: string;
  /** Relative paths start at this folder of the publisher. */
  readonly cwd: string;
}

export interface Payload {
  readonly rows: readonly (readonly unknown[])[];
  readonly fields: readonly string[];
  readonly order: "sequence" | "random" | "all";
  /** With `loadAll`, this variable gets the row or all rows. */
  readonly name?: string;
}

/** Its JSON text is the file `ARTILLERY_BUNDLE` of the plan. The other files have their absolute paths as keys. */
export interface Bundle {
  readonly processor: CompiledProcessor;
  /** The templates of `config` are filled in, as Artillery does before it starts. */
  readonly config: Loose;
  /** Each scenario has its `index` in the file, a `weight` above 0, an `engine` and a flat `flow`. */
  readonly scenarios: readonly Loose[];
  readonly before?: Loose;
  readonly after?: Loose;
  readonly payloads: readonly Payload[];
  /** Every user starts with these variables. */
  readonly variables: Loose;
  /** The content type of each file that `fromFile` may name, by its path. */
  readonly mediaTypes: Readonly<Record<string, string>>;
}

export function refusedModuleText(name: string): string {
  const allowed = COMPUTING_MODULES.filter((each) => !each.includes("/")).join(", ");
  return `Node's module ${name} is not available to a processor, which has ${allowed} and fs for reading`;
}

/** A single item may stand wherever Artillery takes a list. */
// oxlint-disable-next-line typescript/no-explicit-any
export function itemsOf(value: unknown): any[] {
  return Array.isArray(value) ? value : value === undefined || value === null ? [] : [value];
}
