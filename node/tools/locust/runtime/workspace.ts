// Decides where the Python processes of a run find its files, and which variables they get.

import { writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { rootCertificates } from "node:tls";
import { rootOfOriginals } from "../../../engine/child/process.ts";
import { type FolderOptions, RunFolder } from "../../../engine/child/run-folder.ts";
import type { Installed, ProgramSettings, Variables } from "../../../engine/programs/program.ts";
import { isUnsent, UNSENT } from "../../../engine/recording/unsent.ts";
import type { RunInputs } from "../../../engine/resources.ts";
import { systemBundle } from "../../../net/system-trust.ts";
import { AUTHORITIES } from "../../../plan/own-files.ts";
import type { Plan } from "../../../plan/types.ts";
import { type LocustSettings, settingsOf } from "../plan/types.ts";
import { NETWORK_VARIABLE, withOwn } from "../plan/variables.ts";
import { runPythonJob } from "./python.ts";

const LISTING_MS = 60_000;

export interface Workspace {
  readonly cwd: string;
  readonly env: Variables;
  /** Variables that the locustfile reads, but whose values on this agent are withheld as possible secrets. */
  readonly withheld: readonly string[];
  /** The plan's settings, with absolute paths. */
  readonly settings: LocustSettings;
  /** Strips the temporary folder from the paths in a text, so that all agents report an exception identically. */
  shown(text: string): string;
  /** Null if the processes work in the user's own folder. */
  readonly folder: RunFolder | null;
}

export function createWorkspace(
  plan: Plan,
  { files, archives }: Pick<RunInputs, "files" | "archives">,
  python: ProgramSettings,
  toCommand: Pick<FolderOptions, "mailbox" | "warn">,
): Workspace {
  const locust = settingsOf(plan);
  const own = python.isLocal ? rootOfOriginals(plan, locust.cwd, locust.files) : null;
  const folder =
    own === null
      ? new RunFolder({ prefix: "loadswarm-locust-", inputs: files, archives, folders: [locust.cwd], ...toCommand })
      : null;
  const root = own ?? folder!.root;
  const fresh = { ...machineVariables(python.path), HOME: folder?.home };
  const network = Object.entries(process.env).filter(([name]) => NETWORK_VARIABLE.test(name));
  const base = python.isLocal ? {} : { ...Object.fromEntries(network), ...fresh };
  const shared = python.isLocal ? Object.keys(process.env) : (python.sharedVariables ?? []);
  const { variables, withheld } = withOwn(locust.env, process.env, shared, (name, reader) =>
    isUnsent(locust.env[UNSENT] ?? "", name, reader),
  );
  const absolute = (names: readonly string[]): string[] => names.map((name) => join(root, name));
  return {
    cwd: join(root, locust.cwd),
    env: { ...base, ...(folder && trustOf(files, folder.home)), ...folder?.variables, ...variables },
    withheld,
    settings: { ...locust, files: absolute(locust.files), pythonPath: absolute(locust.pythonPath) },
    shown: (text) =>
      folder === null ? text : text.replaceAll(`${root}/`, "").replaceAll(folder.packages, "site-packages"),
    folder,
  };
}

/** Returns the variables that make Python trust the publisher's authorities too. Each client reads them by its own rules. */
function trustOf(files: RunInputs["files"], folder: string): Variables {
  if (files[AUTHORITIES] === undefined) return {};
  const text = Buffer.from(files[AUTHORITIES]).toString();
  const names = text.split("\n", 1)[0]!.split(" ");
  const bundles = ["SSL_CERT_FILE", ...["REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"].filter((name) => names.includes(name))];
  const path = join(folder, ".authorities.pem");
  const own = (name: string): string => systemBundle({ SSL_CERT_FILE: process.env[name] });
  // OpenSSL skips the first line, as any text between certificates.
  writeFileSync(path, [text, ...new Set(bundles.map(own)), ...rootCertificates, ""].join("\n"));
  return Object.fromEntries(bundles.map((name) => [name, path]));
}

function machineVariables(python: string): Variables {
  const { PYTHONUSERBASE, HOME } = process.env;
  return {
    PATH: [dirname(python), "/usr/local/bin", "/usr/bin", "/bin"].join(delimiter),
    LANG: "C.UTF-8",
    // Without this, Python would look for the packages of `pip install --user` under the run's new HOME.
    PYTHONUSERBASE: PYTHONUSERBASE ?? (HOME === undefined ? undefined : join(HOME, ".local")),
  };
}

/** Lists the packages that the processes of a run find on this agent. */
export async function installedPackages(python: string): Promise<Installed> {
  const job = { python, module: "packages", cwd: "/", env: machineVariables(python), input: {} };
  return (await runPythonJob<{ installed: Installed }>({ ...job, timeoutMs: LISTING_MS })).installed;
}
