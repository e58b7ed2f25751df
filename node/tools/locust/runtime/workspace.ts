// Decides where the Python processes of a run find its files, and which variables they get.

import { delimiter, dirname, join } from "node:path";
import type { ProgramSettings, Variables } from "../../../engine/base/program.ts";
import type { RunInputs } from "../../../engine/base/resources.ts";
import { copyOf, rootOfOriginals } from "../../../engine/child/process.ts";
import type { Plan } from "../../../plan/types.ts";
import { type LocustSettings, settingsOf } from "../plan/types.ts";
import { NETWORK_VARIABLE, withOwn } from "../plan/variables.ts";

export interface Workspace {
  readonly cwd: string;
  readonly env: Variables;
  /** Variables that the locustfile reads, but whose values on this agent are withheld as possible secrets. */
  readonly withheld: readonly string[];
  /** The plan's settings, with absolute paths. */
  readonly settings: LocustSettings;
  /** Strips the temporary folder from the paths in a text, so that all agents report an exception identically. */
  shown(text: string): string;
  remove(): void;
}

export function createWorkspace(plan: Plan, files: RunInputs["files"], python: ProgramSettings): Workspace {
  const locust = settingsOf(plan);
  const own = python.isLocal ? rootOfOriginals(plan, locust.cwd, locust.files) : null;
  const { root, remove } = own === null ? copyOf(files, locust.cwd, "loadswarm-locust-") : { root: own, remove() {} };
  const path = [dirname(python.path), "/usr/local/bin", "/usr/bin", "/bin"].join(delimiter);
  // Set PYTHONUSERBASE, or Python would look for the packages of `pip install --user` under the new HOME.
  const fresh = { PATH: path, HOME: root, LANG: "C.UTF-8", PYTHONUSERBASE: userBase() };
  const network = Object.entries(process.env).filter(([name]) => NETWORK_VARIABLE.test(name));
  const base = python.isLocal ? {} : { ...Object.fromEntries(network), ...fresh };
  const shared = python.isLocal ? Object.keys(process.env) : (python.sharedVariables ?? []);
  const { variables, withheld } = withOwn(locust.env, process.env, shared);
  const absolute = (names: readonly string[]): string[] => names.map((name) => join(root, name));
  return {
    cwd: join(root, locust.cwd),
    env: { ...base, ...variables },
    withheld,
    settings: { ...locust, files: absolute(locust.files), pythonPath: absolute(locust.pythonPath) },
    shown: (text) => (own === null ? text.replaceAll(`${root}/`, "") : text),
    remove,
  };
}

function userBase(): string | undefined {
  const { PYTHONUSERBASE, HOME } = process.env;
  return PYTHONUSERBASE ?? (HOME === undefined ? undefined : join(HOME, ".local"));
}
