// Has real Locust import the locustfiles in the user's Python, to learn their classes, their shape and their files.

import { LoadswarmError } from "../../../common/errors.ts";
import { findPython } from "../../../engine/base/find-python.ts";
import type { Context } from "../../../loader/source.ts";
import type { MasterKind } from "../plan/types.ts";
import { runPythonJob } from "../runtime/python.ts";

/** A file may load a model or a large table while it is imported. An upload has two minutes in all. */
const TIMEOUT_MS = 100_000;

/** On an agent, Python gets only these of the process's variables. */
const VARIABLES_ON_AGENT = ["PATH", "LANG"];

/** The plan's key `locust`, as it is written. */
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
  /** If true, Locust refuses to start a user of this class without a host. */
  readonly needsHost: boolean;
}

/** All paths are absolute. */
export interface Inspection {
  readonly locustfiles: readonly string[];
  readonly files: readonly string[];
  readonly pythonPath: readonly string[];
  /** The classes that are selected to run. */
  readonly classes: readonly UserClass[];
  readonly shape: unknown;
  /** The files read the variables with these names, and maybe those whose names begin with these prefixes. */
  readonly variables: { readonly names: readonly string[]; readonly prefixes: readonly string[] };
  /** This is null if the files use nothing of a distributed Locust. */
  readonly master: { readonly kind: MasterKind; readonly names: readonly string[] } | null;
}

/** `files` are absolute. @throws LoadswarmError if Python, Locust or the files cannot be loaded */
export async function inspect(
  files: readonly string[],
  settings: object & Pick<Written, "env">,
  cwd: string,
  { options, origin, env, log }: Pick<Context, "options" | "origin" | "env" | "log">,
): Promise<Inspection> {
  if (origin !== "user" && !options.python) {
    const hint = "Start the agent with --allow-scripts and --python PATH, a Python that has Locust.";
    throw new LoadswarmError("USAGE", "this agent runs no locustfile, because it has no Python", hint);
  }
  const inherited = origin === "user" ? env : Object.fromEntries(VARIABLES_ON_AGENT.map((name) => [name, env[name]]));
  const own = Object.entries(settings.env ?? {}).map(([name, value]) => [name, String(value)]);
  return runPythonJob<Inspection>({
    // The process that loads an upload may not look for files, and the agent has already found its Python.
    python: origin === "upload" ? options.python! : findPython(options.python, env),
    module: "inspect_file",
    cwd,
    env: { ...inherited, ...Object.fromEntries(own) },
    input: { settings: { ...settings, files }, isOffline: origin === "upload" },
    timeoutMs: TIMEOUT_MS,
    onOutput: (text) => log({ level: "info", text }),
  });
}
