// Imports the locustfiles with Locust in the user's Python, to find their user classes, load shape and other files.

import { usageError } from "../../../common/errors.ts";
import type { OwnOption } from "../../../common/locust-form.ts";
import { findPython } from "../../../engine/programs/find-python.ts";
import type { Context } from "../../../loader/source.ts";
import type { MasterKind } from "../plan/types.ts";
import { runPythonJob } from "../runtime/python.ts";
import type { Options } from "./options.ts";

/** Time limit for importing a locustfile, which may load a large model or table. An upload times out at two minutes. */
const TIMEOUT_MS = 100_000;

/** The only environment variables that Python inherits when an agent inspects a locustfile. */
const VARIABLES_ON_AGENT = ["PATH", "LANG"];

/** The `locust` section of a plan, as the user wrote it. */
export interface Written {
  readonly file?: string | readonly string[];
  readonly host?: string;
  readonly include?: readonly string[];
  readonly env?: Readonly<Record<string, unknown>>;
  readonly [key: string]: unknown;
}

export interface UserClass {
  readonly name: string;
  readonly host: string | null;
  readonly weight: number;
  /** The class has this many users whatever its weight, unless it is 0. */
  readonly fixedCount: number;
  /** If true, Locust refuses to start a user of this class without a host. */
  readonly needsHost: boolean;
}

/** What Python found out by importing the locustfiles. All paths are absolute. */
export interface Inspection {
  readonly locustfiles: readonly string[];
  readonly files: readonly string[];
  readonly pythonPath: readonly string[];
  /** The installed top-level modules that the test's source names, and all that are loaded. The rest is for packages.py. */
  readonly imports: { readonly python: string; readonly ofTest: readonly string[]; readonly loaded: readonly string[] };
  /** True if the source may set an exit code. */
  readonly hasGate: boolean;
  /** The classes that are selected to run. */
  readonly classes: readonly UserClass[];
  readonly shape: unknown;
  /**
   * The environment variables that the locustfiles read: exact `names`, `prefixes` of names that they may read, and names that
   * can be `joined` of their words. `ofFiles` have a value in the test's own files.
   */
  readonly variables: Readonly<Record<"names" | "prefixes" | "joined" | "ofFiles", readonly string[]>>;
  /** What Locust's configuration files and variables set. Only `inspect` gives this, and only for a user. */
  readonly configured?: { readonly options: Options; readonly ownOptions: readonly OwnOption[] };
  /** What the locustfiles expect of a master. Null if they use none of Locust's distributed features. */
  readonly master: { readonly kind: MasterKind; readonly names: readonly string[] } | null;
}

/**
 * Inspects `files`, which are absolute paths. With `given`, Locust's configuration decides all settings but those.
 * @throws LoadswarmError if Python, Locust or a file cannot be loaded
 */
export async function inspect(
  files: readonly string[],
  settings: object & Pick<Written, "env">,
  cwd: string,
  { options, origin, env, log }: Pick<Context, "options" | "origin" | "env" | "log">,
  given?: readonly string[],
): Promise<Inspection> {
  if (origin !== "user" && !options.python) {
    const hint = "Start the agent with --allow-scripts and --python PATH, a Python that has Locust.";
    throw usageError("this agent runs no locustfile, because it has no Python", hint);
  }
  const inherited = origin === "user" ? env : Object.fromEntries(VARIABLES_ON_AGENT.map((name) => [name, env[name]]));
  const own = Object.entries(settings.env ?? {}).map(([name, value]) => [name, String(value)]);
  return runPythonJob<Inspection>({
    // For an upload, use the agent's Python directly, as the loading process is not allowed to search for files.
    python: origin === "upload" ? options.python! : findPython(options.python, env),
    module: "inspect_file",
    cwd,
    env: { ...inherited, ...Object.fromEntries(own) },
    input: { settings: { ...settings, files, given }, isOffline: origin === "upload" },
    timeoutMs: TIMEOUT_MS,
    onOutput: (text) => log({ level: "info", text }),
  });
}
