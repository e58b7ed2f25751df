// Builds the plan for inspected locustfiles, including the files that are sent to the agents.

import { dirname, isAbsolute, relative, resolve, sep } from "node:path";
import { usageError } from "../../../common/errors.ts";
import type { Variables } from "../../../engine/programs/find-python.ts";
import { type LoadedPlan, parseOrThrow } from "../../../loader/files/plan-file.ts";
import { commonFolder, filesIn, withProjectFiles } from "../../../loader/files/project-files.ts";
import {
  includedVariables,
  mayBeGuessed,
  picked,
  systemVariables,
  withUnsent,
} from "../../../loader/options/environment.ts";
import type { SourceValues } from "../../../loader/options/source-options.ts";
import { MASTER_KINDS } from "../plan/types.ts";
import { mayTravel, OF_FILES, REPLACEABLE } from "../plan/variables.ts";
import { targetsOf } from "./hosts.ts";
import type { Inspection, Written } from "./inspection.ts";
import { withPackages } from "./packages.ts";

export interface LoadedLocustfile extends LoadedPlan {
  /** What the locustfile needs from Locust's master. This enters the plan only if a command acts as the master. */
  readonly master?: NonNullable<Inspection["master"]> & Pick<Inspection, "locustfiles" | "hasGate">;
  /** Set if the files that the test writes come back. `root` is the local folder of the run's files. */
  readonly returned?: { readonly root: string; readonly acceptsLocal: boolean };
}

const CERTIFICATE_VARIABLES = ["SSL_CERT_FILE", "SSL_CERT_DIR", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"];

export interface Draft {
  /** The plan document. Its `locust` section does not have the results of the inspection yet. */
  readonly document: { readonly locust: Written; readonly [key: string]: unknown };
  readonly cwd: string;
  /** The absolute paths of the files that match the `include` patterns. */
  readonly included: readonly string[];
  /** The flag with which the user gives a host. */
  readonly hostFlag: string;
  /** `to` is set by commands that connect to a swarm. */
  readonly options: SourceValues & { readonly to?: unknown };
  /** The user's environment variables. Undefined if an agent loads the locustfile. */
  readonly shell?: Variables | undefined;
}

/** @throws LoadswarmError USAGE without a host, PLAN_TOO_LARGE, PLAN_UNREADABLE; PlanError */
export function planOf(inspection: Inspection, draft: Draft): LoadedLocustfile {
  const { locustfiles, pythonPath, classes, shape, hasGate } = inspection;
  const { cwd, options, shell } = draft;
  const master = masterOf(inspection, options["master-kind"] ?? null);
  const returnsFiles = shell !== undefined && (options.to ?? null) !== null;
  const { include: _found, master: _decidedLater, ...written } = draft.document.locust;
  const targets = targetsOf(classes, written.host, draft.hostFlag);
  const paths = [...new Set([...inspection.files, ...draft.included, ...certificatesOf(written, cwd)])].sort();
  const root = commonFolder([cwd, ...pythonPath, ...paths.map((path) => dirname(path))]);
  const nameOf = (path: string): string => relative(root, path).replaceAll(sep, "/") || ".";
  const sent = {
    ...(shell && variablesOf(inspection, shell, written)),
    ...(shell && picked(systemVariables(shell), includedVariables(options, shell))),
    ...written.env,
  };
  // On this machine, Python inherits all variables.
  const env = returnsFiles ? withUnsent(sent, systemVariables(shell), options) : sent;
  const locust = {
    ...(returnsFiles && { returnsFiles }),
    ...written,
    ...(Object.keys(env).length > 0 && { env }),
    file: locustfiles.map(nameOf),
    cwd: nameOf(cwd),
    ...(pythonPath.length > 0 && { pythonPath: pythonPath.map(nameOf) }),
    ...(shape !== null && { shape }),
    ...(hasGate && { skipsExitCode: true }),
  };
  const { target: _replaced, ...rest } = draft.document;
  const document = { ...rest, ...(targets.length > 0 && { target: targets }), locust };
  const sources = new Map(paths.map((path) => [nameOf(path), path]));
  const { document: text, blobs } = withProjectFiles(
    document,
    sources,
    locust.file,
    options["max-files-size"] ?? undefined,
  );
  const parsed = parseOrThrow(text, relative(".", locustfiles[0]!), null);
  const returned = returnsFiles && { returned: { root, acceptsLocal: options["per-process-locks"] ?? false } };
  return {
    ...parsed,
    files: paths,
    blobs,
    ...returned,
    ...(master && { master: { ...master, locustfiles, hasGate } }),
    ...(shell && packagesOf(inspection, shell, options["max-files-size"] ?? undefined)),
  };
}

function packagesOf(
  { imports }: Inspection,
  env: Variables,
  maxBytes: number | undefined,
): Pick<LoadedPlan, "imports" | "withInstalled"> {
  return {
    imports: imports.ofTest,
    withInstalled: (loaded, ofAgents, warn, limit = maxBytes, note) =>
      withPackages(loaded, { imports, env, maxBytes: limit, note }, ofAgents, warn),
  };
}

/** @throws LoadswarmError USAGE */
function masterOf({ master }: Inspection, chosen: string | null): Inspection["master"] {
  if (chosen === null) return master;
  const kind = MASTER_KINDS.find((each) => each === chosen);
  if (kind !== undefined) return { kind, names: [`--master-kind ${kind}`] };
  throw usageError(`--master-kind cannot be ${chosen}`, `Give one of ${MASTER_KINDS.join(", ")}.`);
}

/** Returns the user's values of the environment variables that the locustfiles read, unless --env sets them. */
function variablesOf({ variables }: Inspection, shell: Variables, { env = {} }: Written): Variables {
  const matched = Object.keys(shell).filter((name) => variables.prefixes.some((prefix) => name.startsWith(prefix)));
  const guessed = variables.joined.filter((name) => mayBeGuessed(name, shell[name]));
  const read = [...new Set([...variables.names, ...matched, ...guessed])].sort();
  const names = read.filter((name) => mayTravel(name) && !Object.hasOwn(env, name));
  const lacking = names.filter((name) => shell[name] === undefined);
  const ofFiles = variables.ofFiles.filter((name) => mayTravel(name) && shell[name] === undefined);
  return {
    ...picked(systemVariables(shell), names),
    ...(lacking.length > 0 && { [REPLACEABLE]: lacking.join(" ") }),
    ...(ofFiles.length > 0 && { [OF_FILES]: ofFiles.join(" ") }),
  };
}

/** Returns the warning for a run without a master, such as a detached run, or null if the locustfile needs none. */
export function noMasterWarning({ master }: LoadedLocustfile): string | null {
  if (master === undefined) return null;
  if (master.kind === "events" && master.hasGate)
    return "this run has no master, so the exit code that the locustfile sets is not judged, and the run cannot pass";
  if (master.kind === "events")
    return master.names.includes("quitting") ? "this run has no master, so no listener of quitting is called" : null;
  return (
    `the locustfile uses ${master.names.join(", ")}, but this run has no master, so each process acts as a Locust ` +
    "of its own; only loadswarm locust, run and publish are masters, and not with --detach"
  );
}

/** Lists the CA files that `env` names by a relative path. Absolute paths must already exist on each agent. */
function certificatesOf({ env = {} }: Written, cwd: string): string[] {
  const paths = CERTIFICATE_VARIABLES.map((name) => String(env[name] ?? ""));
  return paths.flatMap((path) => (path === "" || isAbsolute(path) ? [] : filesIn(resolve(cwd, path))));
}
