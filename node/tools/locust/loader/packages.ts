// Adds those packages of the user's Python to a run that the agents lack.
//
// Each package is a file of its own in the plan, so that agents can keep it by its hash for the next run.

import { join } from "node:path";
import { cacheFolder } from "../../../common/cache.mjs";
import { LoadswarmError } from "../../../common/errors.ts";
import { pythonImageCommand } from "../../../common/python-image.ts";
import { archiveOf } from "../../../engine/child/archive.ts";
import type { Installed, Variables } from "../../../engine/programs/program.ts";
import { MAX_FILES_BYTES, readBlob, withBlobs } from "../../../loader/files/blobs.ts";
import { statsOf } from "../../../loader/files/bounded-file.ts";
import { type LoadedPlan, parseOrThrow } from "../../../loader/files/plan-file.ts";
import { LIMITS } from "../../../plan/defaults.ts";
import {
  COMPILED_PACKAGES,
  packed,
  PYTHON_PACKAGES,
  PYTHON_PACKAGES_AT_START,
  PYTHON_PLATFORM,
} from "../../../plan/own-files.ts";
import { firstNames } from "../../../summary/format.ts";
import { DESCRIPTIONS, type Description } from "../runtime/crash.ts";
import { runPythonJob } from "../runtime/python.ts";
import type { Inspection } from "./inspection.ts";

/** The comparison may download a wheel for each compiled package. */
const TIMEOUT_MS = 1_800_000;
/** A refusal for size names this many packages. */
const MAX_NAMED = 3;
/** The line on what stays behind names this many packages, and up to three times as many plug-ins. */
const MAX_LEFT_NAMED = 8;
/** So many entries of a plan's `files` are left for the authorities and the time zone. */
const SPARE_FILES = 2;
/** This much of the limit for compiled packages is left for their descriptions and lists of files. */
const DESCRIPTION_BYTES = 8 * 2 ** 20;
/** packages.py lists the version of an agent's Python under this name. */
const PYTHON = "(python)";

/** A package of the user's Python that the agents lack, or have in another version. */
export interface Package {
  readonly name: string;
  readonly version: string;
  /** This is a later patch release if `version` has no wheel for the agents. */
  readonly sentVersion: string;
  /**
   * The agents use their own version of what `locust` needs, and of a `kept` package. An `overlapping` one has modules of
   * the former under another name. An `unsuitable` one does not support their Python. An `unwanted` one was not imported,
   * and belongs to the system or is compiled. A `compiled` one has no files that run on the agents.
   */
  readonly state: "sent" | "locust" | "kept" | "overlapping" | "compiled" | "unsuitable" | "unwanted";
  /** The versions of Python that it supports. */
  readonly python: string;
  /** True if the test names it, if it is loaded, or if one of those requires it. */
  readonly isImported: boolean;
  /** False if only a library has imported it, and can do without it. */
  readonly isOfTest: boolean;
  /** False if it was not imported while the locustfile was. */
  readonly isLoaded: boolean;
  /** True if it has entry points or acts at the start. An agent cannot report it missing, because no import fails. */
  readonly isPlugIn: boolean;
  /** True if it has a .pth or .start file, or is imported with Locust. */
  readonly actsAtStart: boolean;
  readonly files: readonly (readonly [name: string, path: string])[];
  /** For a package that travels with its compiled parts, the tags of its wheel. */
  readonly tags: readonly string[] | null;
  /** Why a compiled package cannot travel. It is null if none can. */
  readonly reason: string | null;
  /** These lie outside the folder of packages, and stay behind. Their names are relative to Python's prefix. */
  readonly dataFiles: readonly string[];
}

interface Comparison {
  readonly packages: readonly Package[];
  /** Python runs these files when it starts, and they belong to no package. */
  readonly looseFiles: readonly string[];
  /** The user's version of Python, such as 3.11. */
  readonly python: string;
}

export interface UserPython extends Pick<Inspection, "imports"> {
  readonly env: Variables;
  readonly maxBytes?: number | undefined;
  /** Receives a line for each wheel that is downloaded, and for each that has another version than the user's. */
  readonly note?: ((text: string) => void) | undefined;
}

const titleOf = ({ name, version }: Package): string => `${name} ${version}`.trim();

/** Names the data that a package in use must do without. One file stands for all, to leave room for other packages. */
function dataOf({ name, dataFiles, isImported, isPlugIn }: Package): string[] {
  if (dataFiles.length === 0 || !(isImported || isPlugIn)) return [];
  return [`the data of ${name} outside site-packages (${firstNames(dataFiles, 1)})`];
}

/** @throws LoadswarmError PLAN_INVALID, PLAN_TOO_LARGE, PLAN_UNREADABLE */
export async function withPackages(
  loaded: LoadedPlan,
  { imports, env, maxBytes = MAX_FILES_BYTES, note }: UserPython,
  ofAgents: Installed,
  warn: (text: string) => void,
): Promise<LoadedPlan> {
  const cache = PYTHON_PLATFORM in ofAgents ? join(cacheFolder(), "wheels") : null;
  const { packages, looseFiles, python } = await runPythonJob<Comparison>({
    python: imports.python,
    module: "packages",
    cwd: ".",
    env,
    input: { ...imports, ofAgents, cache, maxCompiledBytes: LIMITS.compiledBytes },
    onOutput: (line, stream) => stream === "stdout" && line.startsWith("Getting ") && note?.(line),
    timeoutMs: TIMEOUT_MS,
  });
  const locust = packages.find(({ name }) => name === "locust")?.version;
  const imageHint = `Give the agents an image with them: ${pythonImageCommand(python, locust)}`;
  checkLacking(packages, ofAgents[PYTHON]!, imageHint, warn);
  checkVersions(packages, ofAgents, imageHint);
  const able = packages.filter(({ state }) => state === "sent");
  // Only its archive tells how large a compiled package is on its way.
  const archives = new Map<Package, Uint8Array>();
  for (const each of able) if (each.tags !== null) archives.set(each, await archiveOf(entriesOf(each)));
  const isWhole = excessOf(loaded, able, archives, maxBytes) === null;
  const sent = isWhole ? able : able.filter(({ isImported }) => isImported);
  const excess = excessOf(loaded, sent, archives, maxBytes);
  if (excess !== null) throw new LoadswarmError("PLAN_TOO_LARGE", excess, imageHint);
  for (const { name, version, sentVersion } of sent)
    if (sentVersion !== version)
      note?.(`The agents get ${name} ${sentVersion}, because your ${version} has no wheel for their Python`);
  const unsent = packages.filter((each) => !sent.includes(each));
  const unsentFiles = [...looseFiles, ...sent.flatMap(dataOf)];
  for (const text of [ownVersionsText(unsent, ofAgents), leftBehindText(unsent, unsentFiles, ofAgents)])
    if (text !== null) warn(text);
  if (sent.length === 0) return loaded;
  const hasRoom = Object.keys(loaded.plan.files ?? {}).length + sent.length + SPARE_FILES <= LIMITS.files;
  const groups = Map.groupBy(sent, (each) => folderOf(each) + (hasRoom ? each.name : "all"));
  const files: [string, Uint8Array][] = [];
  for (const [name, group] of groups) {
    if (!name.startsWith(COMPILED_PACKAGES)) files.push([name, packed(group.flatMap(contentOf))]);
    else files.push([name, hasRoom ? archives.get(group[0]!)! : await archiveOf(group.flatMap(entriesOf))]);
  }
  const added = withBlobs(loaded.document, Object.fromEntries(files), maxBytes);
  const parsed = parseOrThrow(added.document, loaded.plan.name, null);
  return { ...loaded, plan: parsed.plan, document: parsed.document, blobs: new Map([...loaded.blobs, ...added.blobs]) };
}

function folderOf({ tags, actsAtStart }: Package): string {
  return tags !== null ? COMPILED_PACKAGES : actsAtStart ? PYTHON_PACKAGES_AT_START : PYTHON_PACKAGES;
}

/** Refuses a test that has imported a package that cannot travel. Another one may run without it, so it gets a warning. */
function checkLacking(
  packages: readonly Package[],
  python: string,
  imageHint: string,
  warn: (text: string) => void,
): void {
  const lacking = packages.filter(
    ({ state, isOfTest }) => isOfTest && (state === "compiled" || state === "unsuitable"),
  );
  if (lacking.length === 0) return;
  const compiled = lacking.filter(({ state, reason }) => state === "compiled" && reason === null).map(titleOf);
  const none = "the agents lack compiled packages, which cannot travel in a Job";
  const explained = lacking.filter(({ reason }) => reason !== null);
  const reasons = Map.groupBy(explained, ({ reason }) => reason);
  const problems = [
    ...(compiled.length > 0 ? [`${none}: ${compiled.join(", ")}`] : []),
    ...reasons.entries().map(([reason, group]) => {
      const which = group.length > 1 ? "each of which" : "which";
      return `the agents lack ${group.map(titleOf).join(", ")}, ${which} ${reason}`;
    }),
    ...lacking
      .filter(({ state }) => state === "unsuitable")
      .map((each) => `${titleOf(each)} needs Python ${each.python}, and the agents have Python ${python}`),
  ].join("; ");
  const hint = reasons.size > 0 ? `A later version may have a wheel. ${imageHint}` : imageHint;
  if (lacking.some(({ isLoaded }) => isLoaded)) throw new LoadswarmError("PLAN_INVALID", problems, hint);
  warn(`${problems}; the run ends if a task imports one. ${hint}`);
}

/** Refuses a test whose imports would get another minor version, which may behave differently. Locust's own are exempt. */
function checkVersions(packages: readonly Package[], ofAgents: Installed, imageHint: string): void {
  const minorOf = (version: string): string => `${/^\d+(\.\d+)?/.exec(version)?.[0]}.0`.split(".", 2).join(".");
  const problems = packages
    .filter(({ name, state, isImported }) => isImported && name in ofAgents && state !== "sent" && state !== "locust")
    .filter(({ name, version }) => minorOf(version) !== minorOf(ofAgents[name]!))
    .map(
      ({ name, version, reason }) =>
        `the agents have ${name} ${ofAgents[name]}, and your ${version} ${reason ?? "cannot replace it"}`,
    );
  if (problems.length > 0) throw new LoadswarmError("PLAN_INVALID", problems.join("; "), imageHint);
}

function ownVersionsText(unsent: readonly Package[], ofAgents: Installed): string | null {
  const versions = unsent
    .filter(
      ({ name, state, isImported, isPlugIn }) => name in ofAgents && (state === "locust" || isImported || isPlugIn),
    )
    .map(({ name, version }) => `${name} ${ofAgents[name]} (yours is ${version})`);
  return versions.length === 0 ? null : `the agents use their own ${versions.join(", ")}`;
}

/** A compiled package that nothing has asked for is left out, since an agent reports each import that fails. */
function leftBehindText(unsent: readonly Package[], files: readonly string[], ofAgents: Installed): string | null {
  const lacking = unsent.filter(({ name, state }) => !(name in ofAgents) && state !== "locust");
  const [urgent, others] = [[...files], [] as string[]];
  for (const { name, state, isOfTest, isLoaded, isPlugIn } of lacking) {
    const cannotRun = state === "compiled" || state === "unsuitable";
    if (cannotRun && isOfTest) continue;
    if (isLoaded || isPlugIn || state === "overlapping") urgent.push(name);
    else if (!cannotRun) others.push(name);
  }
  if (urgent.length + others.length === 0) return null;
  const names = firstNames(
    [...urgent, ...others],
    Math.max(MAX_LEFT_NAMED, Math.min(urgent.length, 3 * MAX_LEFT_NAMED)),
  );
  const why = lacking.some(({ state }) => state === "unwanted")
    ? "; only what is imported travels from a system's Python, so use a virtual environment"
    : lacking.some(({ state }) => state === "sent")
      ? "; only what is imported travels, because all packages together are too large"
      : "";
  return `the agents lack these parts of your Python, which stay behind: ${names}${why}`;
}

/** Says how `sent` exceeds a limit, or returns null if it does not. */
function excessOf(
  { blobs }: LoadedPlan,
  sent: readonly Package[],
  archives: ReadonlyMap<Package, Uint8Array>,
  maxBytes: number,
): string | null {
  const sum = (sizes: Iterable<number>): number => [...sizes].reduce((a, b) => a + b, 0);
  const sizes = sent.map((each) => ({
    title: titleOf(each),
    // The index of a packed file has each name too.
    bytes:
      archives.get(each)?.length ??
      sum(each.files.map(([name, path]) => (statsOf(path)?.size ?? 0) + 2 * name.length + 20)),
    files: each.files.length,
    unpacked: each.tags === null ? 0 : sum(each.files.map(([, path]) => statsOf(path)?.size ?? 0)),
  }));
  const inMiB = (bytes: number): string => `${Number((bytes / 2 ** 20).toFixed(1))} MiB`;
  const limits = [
    ["bytes", maxBytes, sum(blobs.values().map(({ length }) => length)), inMiB],
    ["unpacked", LIMITS.compiledBytes, DESCRIPTION_BYTES, inMiB],
    ["files", LIMITS.packedFiles, 2 * sent.length, (count: number) => `${count} files`],
  ] as const;
  for (const [key, limit, used, shown] of limits) {
    const total = sum(sizes.map((each) => each[key]));
    if (total === 0 || used + total <= limit) continue;
    const largest = sizes.sort((a, b) => b[key] - a[key]).slice(0, MAX_NAMED);
    return (
      `the agents lack ${shown(total)} of Python packages, and the limit is ${shown(limit)}; ` +
      `the largest are ${largest.map((each) => `${each.title} (${shown(each[key])})`).join(", ")}`
    );
  }
  return null;
}

function contentOf(each: Package): (readonly [string, Uint8Array])[] {
  return [
    ...each.files.map(([name, path]) => [name, readBlob(path, "The agents lack it.")] as const),
    ...recordOf(each),
  ];
}

/** Lists what goes into the archive of a compiled package. By its description an agent checks that it can run it. */
function entriesOf(each: Package): (readonly [string, string | Uint8Array])[] {
  const tops = [...new Set(each.files.map(([name]) => name.split(/[./]/)[0]!))].filter((top) => /^\w+$/.test(top));
  const description: Description = { title: `${each.name} ${each.sentVersion}`, tags: each.tags!, modules: tops };
  return [...each.files, ...recordOf(each), [`${DESCRIPTIONS}/${each.name}`, Buffer.from(JSON.stringify(description))]];
}

/** Writes the list RECORD anew, because the installed one depends on where the package was installed. */
function recordOf({ files }: Package): (readonly [string, Uint8Array])[] {
  const metadata = files.find(([name]) => /^[^/]+\.dist-info\/METADATA$/.test(name))?.[0];
  if (metadata === undefined) return [];
  const record = files.map(([name]) => `"${name.replaceAll('"', '""')}",,\n`).join("");
  return [[metadata.replace(/METADATA$/, "RECORD"), Buffer.from(record)]];
}
