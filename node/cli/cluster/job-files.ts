// Collects the files of a test for a Kubernetes Job, and checks that the test needs no other files to load.

import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, isAbsolute, join, relative, resolve, sep } from "node:path";
import { LoadswarmError } from "../../common/errors.ts";
import { withAuthorities } from "../../loader/files/authorities.ts";
import { load, type Loaded } from "../../loader/load.ts";
import { LEFT_BEHIND } from "../../loader/options/environment.ts";
import type { SourceValues } from "../../loader/options/source-options.ts";
import type { Environment } from "../../loader/source.ts";
import { addedAuthorities } from "../../net/system-trust.ts";
import { programsIn } from "../../tools/flags.ts";
import { leftBehindText } from "../follow/left-behind.ts";
import { errorOf } from "../source/load-source.ts";

/** The API server refuses a ConfigMap whose values add up to more than this. */
const MAX_CONFIG_MAP_BYTES = 2 ** 20;

/** All paths use forward slashes and are relative to the common parent of the files and the working directory. */
export interface JobFiles {
  readonly contents: ReadonlyMap<string, Buffer>;
  readonly cwd: string;
  readonly extras: readonly Extra[];
}

/** A file that tells the Job about the user's machine. The pod has its path in each of the `variables`. */
interface Extra {
  readonly name: string;
  readonly text: string;
  readonly variables: readonly string[];
}

const isFile = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
const withSlashes = (path: string): string => path.replaceAll(sep, "/");

/** Makes the absolute path of a file relative, so that it also works in the pod. Other text is returned unchanged. */
export function portable(text: string): string {
  return isAbsolute(text) && isFile(text) ? withSlashes(relative(".", text)) : text;
}

/** @throws LoadswarmError PLAN_TOO_LARGE */
export function filesOf(source: string, loaded: Loaded, env: Environment): JobFiles {
  // Files that were unpacked or downloaded have been deleted by now. Skip them, since the Job recreates them.
  const read = [source, ...loaded.files].map((file) => resolve(file));
  const paths = [...new Set([...read, ...read.flatMap(packageFilesOf)])].filter(isFile).sort();
  const sizes = paths
    .map((path) => ({ path, sizeBytes: statSync(path).size }))
    .sort((a, b) => b.sizeBytes - a.sizeBytes);
  const extras = [...authoritiesOf(loaded, env), ...leftBehindOf(loaded, paths)];
  const extraBytes = extras.reduce((sum, { text }) => sum + text.length, 0);
  const totalBytes = sizes.reduce((sum, { sizeBytes }) => sum + sizeBytes, extraBytes);
  if (totalBytes > MAX_CONFIG_MAP_BYTES) {
    const message = `the test's files have ${totalBytes.toLocaleString("en-US")} bytes, and a ConfigMap holds 1 MiB`;
    const hint = `Shrink ${sizes[0] ? relative(".", sizes[0].path) : "your file of authorities"}, or run the test with \`loadswarm publish\`, which takes larger files.`;
    throw new LoadswarmError("PLAN_TOO_LARGE", message, hint);
  }
  const depth = Math.max(0, ...paths.map((path) => relative(".", path).split(sep).lastIndexOf("..") + 1));
  const root = resolve("../".repeat(depth));
  const inRoot = (path: string): string => withSlashes(relative(root, path));
  return { contents: new Map(paths.map((path) => [inRoot(path), readFileSync(path)])), cwd: inRoot("."), extras };
}

/** Returns how many more bytes the ConfigMap holds. */
export function roomBeside({ contents, extras }: JobFiles): number {
  const all = [...contents.values(), ...extras.map(({ text }) => text)];
  return all.reduce((room, { length }) => room - length, MAX_CONFIG_MAP_BYTES);
}

/** The Job's `publish` finds the authorities by the user's own variables, and so sends what `--to` would. */
function authoritiesOf(loaded: Loaded, env: Environment): Extra[] {
  if (withAuthorities(loaded, env) === loaded) return [];
  const { variables, pems } = addedAuthorities(env);
  const names = new Set(["NODE_EXTRA_CA_CERTS", ...variables.filter((name) => name !== "SSL_CERT_DIR")]);
  return [{ name: "authorities.pem", text: `${pems.join("\n")}\n`, variables: [...names] }];
}

function leftBehindOf({ plan, imports }: Loaded, packed: readonly string[]): Extra[] {
  if (!plan.hasCode) return [];
  const folders = packed.map(dirname).filter((folder) => !folder.split(sep).includes("node_modules"));
  // The salt is not random, so that the same folder gives the same manifest.
  const text = leftBehindText(encodeURIComponent(plan.name), [...folders, "."], packed, imports);
  return [{ name: "left-behind", text, variables: [LEFT_BEHIND] }];
}

/** Returns the package.json files needed to resolve an import from node_modules. The compiler does not list them. */
function packageFilesOf(path: string): string[] {
  const folder = dirname(path);
  return folder.split(sep).includes("node_modules") ? [join(folder, "package.json"), ...packageFilesOf(folder)] : [];
}

/** Loads the test from a copy of `files`, to find errors before the Job runs. @throws LoadswarmError PLAN_UNREADABLE */
export async function checkCopy(
  source: string,
  values: SourceValues,
  env: Environment,
  files: JobFiles,
): Promise<void> {
  const [before, root] = [process.cwd(), realpathSync(mkdtempSync(join(tmpdir(), "loadswarm-job-")))];
  const programs = Object.entries(programsIn(values)).map(([name, path]) => [
    name,
    path?.includes(sep) ? resolve(path) : path,
  ]);
  const refusal = (problem: string) =>
    new LoadswarmError(
      "PLAN_UNREADABLE",
      `the test would not load in a Job: ${problem}`,
      "Let the test name its files by relative paths, or run it with `loadswarm publish`.",
    );
  try {
    for (const [path, content] of files.contents) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), content);
    }
    mkdirSync(join(root, files.cwd), { recursive: true });
    process.chdir(join(root, files.cwd));
    const result = await load(source, { ...values, ...Object.fromEntries(programs) }, { env });
    if (!result.ok) throw refusal(errorOf(result).message);
    const outside = result.files.find((file) => !resolve(file).startsWith(root + sep) && isFile(file));
    if (outside !== undefined) throw refusal(`it reads ${outside} by that absolute path`);
  } finally {
    process.chdir(before);
    rmSync(root, { recursive: true, force: true });
  }
}
