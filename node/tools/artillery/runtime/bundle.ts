// The contract between the loader of an Artillery file and the code that runs it.

import type { PackageBundle } from "../../../engine/javascript/package-bundle.ts";
import type { DataTable } from "../../../plan/types.ts";

// An Artillery file is free-form, and hooks may put anything into its requests.
// oxlint-disable-next-line typescript/no-explicit-any
export type Loose = Record<string, any>;

/** These Node modules do no I/O, so a processor gets the real ones. paths.ts adapts `path` and `url`. */
export const COMPUTING_MODULES: readonly string[] =
  `assert assert/strict buffer crypto events path path/posix querystring stream stream/consumers stream/promises
  stream/web url util util/types zlib`.split(/\s+/);

/**
 * A package that imports only these further modules stays in the processor's bundle and gets the real ones. Most such
 * packages never use them, as dotenv does not use `os`, and so need no sandbox for packages.
 */
export const HARMLESS_MODULES: readonly string[] =
  "async_hooks constants diagnostics_channel os perf_hooks punycode readline string_decoder tty".split(" ");

/** A processor gets loadswarm's restricted versions of these Node modules instead of the real ones. */
export const SUBSTITUTED_MODULES: readonly string[] = ["fs", "fs/promises", "process"];

/** The name of the parameter through which the compiled processor reaches loadswarm's runtime. */
export const HOST = "__loadswarm";

/** A placeholder for `$testId` in the `config` sent to agents. The run's id is unknown until the run is published. */
export const TEST_ID_MARK = "{loadswarm:testId}";

export interface CompiledProcessor {
  readonly code: string;
  /** The source map from `code` to the user's files. */
  readonly map: string;
  /** The working directory of the command that started the run. Relative paths are resolved against it. */
  readonly cwd: string;
  /** Set if the processor imports packages that need Node, further modules of Node, or `loadswarm/script`. */
  readonly packages?: PackageBundle | undefined;
}

export interface Payload {
  readonly rows: readonly (readonly unknown[])[];
  readonly fields: readonly string[];
  /** A run that the previous release has published has none. */
  readonly source?: DataTable["source"];
  readonly order: "sequence" | "random" | "all";
  /** With `loadAll`, the name of the variable that gets one row, or all rows if `order` is "all". */
  readonly name?: string;
}

/** An Artillery test as agents receive it. It is stored as JSON in the plan's `files`, under `ARTILLERY_BUNDLE`. */
export interface Bundle {
  readonly processor: CompiledProcessor;
  /** The file's `config` with its templates already filled in, as Artillery does before it starts. */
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
  return `Node's module ${name} is not available to a package that runs on the processor's fetch`;
}
