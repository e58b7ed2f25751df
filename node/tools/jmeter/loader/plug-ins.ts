// Adds those jars of the user's JMeter to a run that the agents lack.
//
// No jar can be left out as unused, because a script or a JDBC driver may load its classes at any time of the run.

import { basename, join } from "node:path";
import { LoadswarmError } from "../../../common/errors.ts";
import type { Installed } from "../../../engine/programs/program.ts";
import { MAX_FILES_BYTES, readBlob, withBlobs } from "../../../loader/files/blobs.ts";
import { statsOf } from "../../../loader/files/bounded-file.ts";
import { type LoadedPlan, parseOrThrow } from "../../../loader/files/plan-file.ts";
import { INSTALLED } from "../../../plan/own-files.ts";
import { firstNames } from "../../../summary/format.ts";
import { type JmeterSettings, NEEDED_JARS } from "../plan/types.ts";
import { artifactOf, hashedJarsIn, isPlugIn } from "../runtime/installed-jars.ts";

/** A message names this many jars. */
const MAX_NAMED = 3;

export interface UserJmeter {
  readonly home: string;
  readonly maxBytes?: number | undefined;
}

export interface JarComparison {
  readonly sent: readonly string[];
  /** The agents use their own copies of these jars. Those in `differing` have another content there. */
  readonly kept: readonly string[];
  readonly differing: readonly string[];
}

/** A plug-in of the user replaces another version of it. A library does not, because it may be one of JMeter's own. */
export function compareJars(ofUser: Installed, ofAgents: Installed): JarComparison {
  const hashes = new Set(Object.values(ofAgents));
  const byArtifact = new Map(Object.keys(ofAgents).map((path) => [artifactOf(path), path]));
  const isSent = (path: string): boolean => {
    const theirs = byArtifact.get(artifactOf(path));
    return theirs === undefined || (isPlugIn(theirs) && !hashes.has(ofUser[path]!));
  };
  const kept = Object.keys(ofUser).filter((path) => !isSent(path));
  return {
    sent: Object.keys(ofUser).filter(isSent),
    kept,
    differing: kept.filter((path) => !hashes.has(ofUser[path]!)),
  };
}

/** @throws LoadswarmError PLAN_TOO_LARGE, PLAN_UNREADABLE */
export async function withJars(
  loaded: LoadedPlan,
  { home, maxBytes = MAX_FILES_BYTES }: UserJmeter,
  ofAgents: Installed,
  warn: (text: string) => void,
): Promise<LoadedPlan> {
  const ofUser = await hashedJarsIn(home);
  // Without a list, nothing tells JMeter's own libraries from those that the user has added.
  const ofJmeter = Object.fromEntries(Object.entries(ofUser).filter(([path]) => !isPlugIn(path)));
  const { sent, kept, differing } = compareJars(ofUser, Object.keys(ofAgents).length > 0 ? ofAgents : ofJmeter);
  // JMeter's own jars have other bytes in each build, also of the same version.
  const libraries = differing.filter((path) => !basename(path).startsWith("ApacheJMeter"));
  if (libraries.length > 0) warn(`the agents have other versions of ${listOf(libraries)}, and use their own`);
  checkSize(loaded, home, sent, maxBytes);
  const document = JSON.parse(loaded.document) as { jmeter: Partial<JmeterSettings> };
  const { args = [], jars = [] } = document.jmeter;
  const jmeter = {
    ...document.jmeter,
    args: [...args, NEEDED_JARS + [...new Set(kept.map(artifactOf))].join("/")],
    jars: [...sent.map((path) => INSTALLED + path), ...jars],
  };
  const files = sent.map((path) => [INSTALLED + path, readBlob(join(home, path), "The agents lack it.", maxBytes)]);
  const added = withBlobs(JSON.stringify({ ...document, jmeter }), Object.fromEntries(files), maxBytes);
  const parsed = parseOrThrow(added.document, loaded.plan.name, null);
  return { ...loaded, plan: parsed.plan, document: parsed.document, blobs: new Map([...loaded.blobs, ...added.blobs]) };
}

function listOf(paths: readonly string[]): string {
  const names = paths.map((path) => basename(path));
  return firstNames(names, MAX_NAMED);
}

function checkSize({ blobs }: LoadedPlan, home: string, sent: readonly string[], maxBytes: number): void {
  const jars = sent.map((path) => ({ path, sizeBytes: statsOf(join(home, path))?.size ?? 0 }));
  const jarBytes = jars.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  if (blobs.values().reduce((sum, { length }) => sum + length, jarBytes) <= maxBytes) return;
  const inMiB = (bytes: number): string => `${Number((bytes / 2 ** 20).toFixed(1))} MiB`;
  const largest = jars
    .sort((a, b) => b.sizeBytes - a.sizeBytes)
    .slice(0, MAX_NAMED)
    .map(({ path, sizeBytes }) => `${path} (${inMiB(sizeBytes)})`);
  throw new LoadswarmError(
    "PLAN_TOO_LARGE",
    `the agents lack ${inMiB(jarBytes)} of jars in ${home}, and the limit for all files is ${inMiB(maxBytes)}; ` +
      `the largest are ${largest.join(", ")}`,
    "Remove the jars that the plan does not need, put them into the agents' JMeter, or raise --max-files-size on both sides.",
  );
}
