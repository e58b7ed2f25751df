// Adds those packages of the user's Python to a run that the test needs and the agents lack.
//
// Each package is a file of its own in the plan, so that agents can keep it by its hash for the next run.

import { join } from "node:path";
import { LoadswarmError } from "../../../common/errors.ts";
import { BUILD_PYTHON_IMAGE } from "../../../common/python-image.ts";
import type { Installed, Variables } from "../../../engine/programs/program.ts";
import { MAX_FILES_BYTES, readBlob, withBlobs } from "../../../loader/files/blobs.ts";
import { statsOf } from "../../../loader/files/bounded-file.ts";
import { type LoadedPlan, parseOrThrow } from "../../../loader/files/plan-file.ts";
import { LIMITS } from "../../../plan/defaults.ts";
import { packed, PYTHON_PACKAGES } from "../../../plan/own-files.ts";
import { runPythonJob } from "../runtime/python.ts";
import type { Inspection } from "./inspection.ts";

/** The comparison may import each compiled package once. */
const TIMEOUT_MS = 300_000;
/** A refusal for size names this many packages. */
const MAX_NAMED = 3;
/** So many entries of a plan's `files` are left for the authorities and the time zone. */
const SPARE_FILES = 2;
/** packages.py lists the version of an agent's Python under this name. */
const PYTHON = "(python)";
const IMAGE_HINT = `Give the agents an image with them: ${BUILD_PYTHON_IMAGE}`;

/** A package that the test needs, and that the agents do not have in the user's version. */
export interface Package {
  readonly name: string;
  readonly version: string;
  /** The agents use their own version of a `kept` package. An `unsuitable` one does not support their Python. */
  readonly state: "sent" | "kept" | "compiled" | "unsuitable";
  /** The versions of Python that it supports. */
  readonly python: string;
  /** False if only a library has imported it, and can do without it. */
  readonly isOfTest: boolean;
  /** False if it was not imported while the locustfile was. */
  readonly isLoaded: boolean;
  readonly root: string;
  readonly files: readonly string[];
}

export interface UserPython extends Pick<Inspection, "imports"> {
  /** The features of locust-plugins that the test uses, and that the agents must divide among themselves. */
  readonly totals: readonly string[];
  readonly env: Variables;
  readonly maxBytes?: number | undefined;
}

const titleOf = ({ name, version }: Package): string => `${name} ${version}`.trim();

/** `ofAgents` is null for agents of release 0.7. @throws LoadswarmError PLAN_INVALID, PLAN_TOO_LARGE, PLAN_UNREADABLE */
export async function withPackages(
  loaded: LoadedPlan,
  { imports, totals, env, maxBytes = MAX_FILES_BYTES }: UserPython,
  ofAgents: Installed | null,
  warn: (text: string) => void,
): Promise<LoadedPlan> {
  if (ofAgents === null && totals.length > 0) {
    const message = `agents of release 0.7 cannot divide ${totals.join(" and ")} of locust-plugins among themselves`;
    throw new LoadswarmError("PLAN_INVALID", message, "Upgrade the agents, or run the test without --to.");
  }
  const { packages } = await runPythonJob<{ packages: Package[] }>({
    python: imports.python,
    module: "packages",
    cwd: ".",
    env,
    input: { ...imports, ofAgents },
    timeoutMs: TIMEOUT_MS,
  });
  if (ofAgents === null) {
    const names = packages.filter(({ isOfTest }) => isOfTest).map(({ name }) => name);
    if (names.length > 0) warn(`agents of release 0.7 get no Python packages, so they must have ${names.join(", ")}`);
    return loaded;
  }
  checkLacking(packages, ofAgents[PYTHON]!, warn);
  const kept = packages.filter(({ state }) => state === "kept");
  const versions = kept.map(({ name, version }) => `${name} ${ofAgents[name]} (yours is ${version})`);
  if (kept.length > 0) warn(`the agents use their own ${versions.join(", ")}`);
  const sent = packages.filter(({ state }) => state === "sent");
  if (sent.length === 0 && totals.length === 0) return loaded;
  checkSize(loaded, sent, maxBytes);
  const hasRoom = Object.keys(loaded.plan.files ?? {}).length + sent.length + SPARE_FILES <= LIMITS.files;
  const groups = Map.groupBy(sent, ({ name }) => PYTHON_PACKAGES + (hasRoom ? name : "all"));
  const files = Array.from(groups, ([name, group]) => [name, packed(group.flatMap(contentOf))]);
  const document = JSON.parse(loaded.document);
  const locust = { ...document.locust, ...(totals.length > 0 && { hasTotals: true }) };
  const added = withBlobs(JSON.stringify({ ...document, locust }), Object.fromEntries(files), maxBytes);
  const parsed = parseOrThrow(added.document, loaded.plan.name, null);
  return { ...loaded, plan: parsed.plan, document: parsed.document, blobs: new Map([...loaded.blobs, ...added.blobs]) };
}

/** Refuses a test that has imported a package that cannot travel. Another one may run without it, so it gets a warning. */
function checkLacking(packages: readonly Package[], python: string, warn: (text: string) => void): void {
  const lacking = packages.filter(
    ({ state, isOfTest }) => isOfTest && (state === "compiled" || state === "unsuitable"),
  );
  if (lacking.length === 0) return;
  const compiled = lacking.filter(({ state }) => state === "compiled").map(titleOf);
  const problems = [
    ...(compiled.length > 0 ? [`the agents lack compiled packages, which cannot travel: ${compiled.join(", ")}`] : []),
    ...lacking
      .filter(({ state }) => state === "unsuitable")
      .map((each) => `${titleOf(each)} needs Python ${each.python}, and the agents have Python ${python}`),
  ].join("; ");
  if (lacking.some(({ isLoaded }) => isLoaded)) throw new LoadswarmError("PLAN_INVALID", problems, IMAGE_HINT);
  warn(`${problems}; the run ends if a task imports one. ${IMAGE_HINT}`);
}

function checkSize({ blobs }: LoadedPlan, sent: readonly Package[], maxBytes: number): void {
  const sum = (sizes: Iterable<number>): number => [...sizes].reduce((a, b) => a + b, 0);
  const sizes = sent.map((each) => ({
    title: titleOf(each),
    // The index of a packed file has each name too.
    bytes: sum(each.files.map((name) => (statsOf(join(each.root, name))?.size ?? 0) + 2 * name.length + 20)),
    files: each.files.length,
  }));
  const inMiB = (bytes: number): string => `${Number((bytes / 2 ** 20).toFixed(1))} MiB`;
  const limits = [
    ["bytes", maxBytes, sum(blobs.values().map(({ length }) => length)), inMiB],
    ["files", LIMITS.packedFiles, sent.length, (count: number) => `${count} files`],
  ] as const;
  for (const [key, limit, used, shown] of limits) {
    const total = sum(sizes.map((each) => each[key]));
    if (used + total <= limit) continue;
    const largest = sizes.sort((a, b) => b[key] - a[key]).slice(0, MAX_NAMED);
    throw new LoadswarmError(
      "PLAN_TOO_LARGE",
      `the agents lack ${shown(total)} of Python packages, and a run is limited to ${shown(limit)}; ` +
        `the largest are ${largest.map((each) => `${each.title} (${shown(each[key])})`).join(", ")}`,
      IMAGE_HINT,
    );
  }
}

/** Writes the list RECORD anew, because the installed one depends on where the package was installed. */
function contentOf({ root, files }: Package): (readonly [string, Uint8Array])[] {
  const contents = files.map((name) => [name, readBlob(join(root, name), "The agents lack it.")] as const);
  const metadata = files.find((name) => /^[^/]+\.dist-info\/METADATA$/.test(name));
  if (metadata === undefined) return contents;
  const record = files.map((name) => `"${name.replaceAll('"', '""')}",,\n`).join("");
  return [...contents, [metadata.replace(/METADATA$/, "RECORD"), Buffer.from(record)]];
}
