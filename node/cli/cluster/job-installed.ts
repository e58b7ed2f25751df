// Gives a Job the jars and Python packages of this machine that its image lacks.
//
// They lie among the test's files. The Job's `publish` loads the test with them, and sends them on to the agents.

import { posix } from "node:path";
import { LoadswarmError } from "../../common/errors.ts";
import type { Installed } from "../../engine/programs/program.ts";
import type { Loaded } from "../../loader/load.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { INSTALLED, PYTHON_PACKAGES, PYTHON_PLATFORM, unpacked } from "../../plan/own-files.ts";
import { type JobFiles, roomBeside } from "./job-files.ts";

const SITE_PACKAGES = `${INSTALLED}site-packages`;

export interface InstalledFiles {
  readonly files: JobFiles;
  /** These flags and variables make the Job's `publish` find them. Their paths are relative to its working directory. */
  readonly args: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
}

/**
 * `ofAgents` is null if they could not be asked. The image may then have anything, so what cannot travel is a warning.
 * @throws LoadswarmError PLAN_TOO_LARGE, PLAN_INVALID
 */
export async function withInstalledFiles(
  files: JobFiles,
  loaded: Loaded,
  ofAgents: Installed | null,
  warn: (text: string) => void,
): Promise<InstalledFiles> {
  // The limit counts the plan's files, which are not quite the Job's.
  const maxBytes = loaded.blobs.values().reduce((sum, { length }) => sum + length, roomBeside(files));
  // A ConfigMap has no room for compiled packages.
  const { [PYTHON_PLATFORM]: _platform, ...listed } = ofAgents ?? {};
  let complete;
  try {
    complete = (await loaded.withInstalled?.(loaded, listed, warn, maxBytes)) ?? loaded;
  } catch (error) {
    if (!(error instanceof LoadswarmError) || !["PLAN_TOO_LARGE", "PLAN_INVALID"].includes(error.code)) throw error;
    if (ofAgents !== null && error.code === "PLAN_INVALID") throw error;
    const hint =
      "A Job's files must fit into a ConfigMap. Put these into the agents' image, or use `loadswarm publish`.";
    if (ofAgents !== null) throw new LoadswarmError(error.code, error.message, hint, error);
    warn(
      `the Job carries nothing that is installed here, so its image must have what the test needs; with a stock image, ${error.message}`,
    );
    complete = loaded;
  }
  const added = Object.entries(complete.plan.files ?? {})
    .filter(([name]) => name.startsWith(INSTALLED) && loaded.plan.files?.[name] === undefined)
    .map(([name, { sha256 }]) => [name, Buffer.from(complete.blobs.get(sha256)!)] as const);
  const jars = added.filter(([name]) => !name.startsWith(PYTHON_PACKAGES));
  const modules = added
    .filter(([name]) => name.startsWith(PYTHON_PACKAGES))
    .flatMap(([, bytes]) => unpacked(bytes, LIMITS.packedFiles))
    .map(([name, bytes]) => [`${SITE_PACKAGES}/${name}`, Buffer.from(bytes)] as const);
  const placed = [...jars, ...modules].map(([name, bytes]) => [posix.join(files.cwd, name), bytes] as const);
  return {
    files: { ...files, contents: new Map([...files.contents, ...placed]) },
    args: jars.map(([name]) => `--include=${name}`),
    variables: modules.length === 0 ? {} : { PYTHONPATH: SITE_PACKAGES },
  };
}
