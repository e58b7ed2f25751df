// Finds the data files, scripts and jars that a JMeter plan reads, so that they can be sent to the agents.

import { globSync, readdirSync, realpathSync } from "node:fs";
import { delimiter, dirname, extname, isAbsolute, join, resolve } from "node:path";
import { LoadswarmError } from "../../../common/errors.ts";
import { exists } from "../../../common/exists.ts";
import { isInside } from "../../../common/folders.ts";
import { statsOf } from "../../../loader/files/bounded-file.ts";
import { isFile } from "../../../loader/files/project-files.ts";
import type { Inspection } from "../runtime/inspect.ts";
import { type Element, propertyOf } from "./elements.ts";
import type { Properties } from "./properties.ts";

/** Matches a JMeter variable or function call, `${…}`, with up to one level of nesting. */
const REFERENCE = /\$\{(?:[^{}]|\{[^{}]*\})*\}/g;
/** Matches the file argument of JMeter's file-reading functions, or a quoted file name in a script. */
const NAMED_IN_TEXT =
  /\$\{__(?:FileToString|CSVRead|StringFromFile|XPath)\(((?:\$\{[^{}]*\}|[^,)]){1,300})|["']\/?([\w${}./ -]{1,300}\.[A-Za-z]\w{0,9})["']/g;
/** These properties of JMeter list jars and folders, each with its own separator. JMeter reads them in this order. */
const CLASS_PATHS = { search_paths: ";", "user.classpath": delimiter, plugin_dependency_paths: ";" };

/** JMeter looks for a script in the working directory, and for a data file there and then in the folder of the plan. */
export interface Folders {
  readonly plan: string;
  readonly cwd: string;
}

type Named = Inspection["files"][number];

export const isScript = ({ kind }: Pick<Named, "kind">): boolean => /JSR223|BeanShell|BSF/.test(kind);

/** Returns the existing files that `name` may refer to. A `${…}` reference in the name is treated as a wildcard. */
function candidatesOf(name: string, folders: readonly string[]): string[] {
  const pattern = name.replace(REFERENCE, "*");
  if (pattern === name) return folders.map((folder) => resolve(folder, name)).filter(isFile);
  // Skip a pattern that starts with a wildcard, because it would match unrelated files.
  if (/^[./]*\*/.test(pattern)) return [];
  return folders.flatMap((cwd) => globSync(pattern, { cwd }).map((each) => resolve(cwd, each))).filter(isFile);
}

/**
 * Returns the files that the plan's elements name. A variable may get another value during the run, so it counts as a
 * wildcard if its first value names no file.
 * @throws LoadswarmError PLAN_UNREADABLE if a script or a data set lacks a file with a fixed name that nothing `mayCreate`
 */
export function filesOfElements(named: readonly Named[], { plan, cwd }: Folders, mayCreate = false): string[] {
  return named.flatMap((file) => {
    const value = file.value.trim();
    const isDataSet = file.kind.endsWith("CSVDataSet");
    const folders = isScript(file) ? [cwd] : [...new Set([cwd, plan])];
    const found = value === "" ? [] : candidatesOf(value, folders);
    if (found.length > 0) return isDataSet && !value.includes("${") ? found.slice(0, 1) : found;
    if (/\$\{(?!__)/.test(file.written)) return candidatesOf(file.written.trim(), folders);
    if (value === "" || value.includes("${") || !(isScript(file) || (isDataSet && !mayCreate))) return [];
    const hint = `JMeter looks for it at ${[...new Set(folders.map((folder) => resolve(folder, value)))].join(", and then at ")}.`;
    throw new LoadswarmError("PLAN_UNREADABLE", `"${file.element}" reads ${value}, which is missing`, hint);
  });
}

const namesIn = (text: string): string[] => Array.from(text.matchAll(NAMED_IN_TEXT), (match) => match[1] ?? match[2]!);

/**
 * Finds the properties that name a file, such as a keystore. An absolute path also counts if it is a folder of the
 * project, or a new file in one. Outside the project it may be the path of a URL, so it needs an extension there.
 */
export function pathProperties({ values, system }: Properties, { plan, cwd }: Folders) {
  const isOwn = (path: string): boolean => [plan, cwd].some((root) => root !== "/" && isInside(root, path));
  return Object.entries({ "-J": values, "-D": system }).flatMap(([flag, all]) =>
    [...all].flatMap(([name, value]) => {
      const files = [cwd, plan].map((root) => resolve(root, value)).filter(isFile);
      const isPath = !isAbsolute(value)
        ? files.length > 0
        : isOwn(value)
          ? exists(extname(value) === "" ? value : dirname(value))
          : files.length > 0 && (flag === "-D" || extname(value) !== "");
      return isPath ? [{ flag, name, value, files }] : [];
    }),
  );
}

/** Returns the project's folders whose names are in `text`. A script that writes into one expects it to exist. */
export function foldersIn(text: string, { plan, cwd }: Folders): string[] {
  const below = (folder: string): string[] =>
    globSync("*", { cwd: folder, withFileTypes: true })
      .filter((entry) => entry.isDirectory() && text.includes(entry.name))
      .flatMap(({ name }) => [resolve(folder, name), ...below(resolve(folder, name))]);
  return [...new Set([plan, cwd].flatMap(below))];
}

/** Returns the files that functions, scripts and variables seem to name. Absolute paths must be inside `folders`. */
export function filesInTexts(texts: readonly string[], variables: Inspection["variables"], folders: Folders): string[] {
  const names = texts.flatMap(namesIn);
  const known = (name: string): string =>
    name.replace(/\$\{([\w.-]+)\}/g, (all, key: string) => (Object.hasOwn(variables, key) ? variables[key]! : all));
  const roots = [folders.plan, folders.cwd];
  const isBelow = (path: string): boolean => roots.some((root) => isInside(root, path));
  return [
    ...new Set([...names.map(known), ...Object.values(variables).filter((value) => /\.\w+$/.test(value))]),
  ].flatMap((name) => candidatesOf(name.trim(), roots).filter((path) => !isAbsolute(name) || isBelow(path)));
}

export interface ClassPath {
  /** The jars and folders that the plan and JMeter's properties name. It is empty if no folder has more than jars. */
  readonly entries: readonly string[];
  /** As in JMeter, those of a folder's subfolders do not count. */
  readonly jars: readonly string[];
  /** The entries that depend on a variable or a function, whose value only JMeter knows. */
  readonly unresolved: readonly string[];
  /** The hidden files of the folders, and the jars of their subfolders. */
  readonly skipped: readonly string[];
}

/** Replaces each `${__P(name,default)}` whose value is known. */
export function withProperties(text: string, properties: ReadonlyMap<string, string>): string {
  return text.replace(
    /\$\{__P\(([\w.-]+)(?:,([^()]*))?\)\}/g,
    (all, name: string, usual = all) => properties.get(name) ?? usual,
  );
}

export function classPathIn(
  elements: readonly Element[],
  properties: ReadonlyMap<string, string>,
  cwd: string,
): ClassPath {
  const written = [
    ...Object.entries(CLASS_PATHS).flatMap(([name, separator]) => (properties.get(name) ?? "").split(separator)),
    ...elements.flatMap((element) =>
      withProperties(propertyOf(element, "TestPlan.user_define_classpath"), properties).split(","),
    ),
  ].map((entry) => entry.trim());
  const entries = written
    .filter((entry) => entry !== "" && !entry.includes("${"))
    .map((entry) => resolve(cwd, entry))
    .filter((path) => isFolder(path) || (isFile(path) && isJar(path)));
  const inside = (path: string): string[] =>
    readdirSync(path)
      .sort()
      .map((name) => join(path, name));
  const jars = entries.flatMap((path) => (isFolder(path) ? inside(path).filter(isJar).filter(isFile) : [path]));
  const hasResources = entries.some((path) => isFolder(path) && !resourcesIn(path).next().done);
  return {
    entries: hasResources ? [...new Set(entries)] : [],
    jars,
    unresolved: written.filter((entry) => entry.includes("${")),
    skipped: [...new Set(entries)].filter(isFolder).flatMap(skippedIn),
  };
}

const isJar = (path: string): boolean => path.endsWith(".jar");
const isFolder = (path: string): boolean => statsOf(path)?.isDirectory() ?? false;

/** A test may read a hidden file such as .env as a resource, and a script may load a jar that JMeter does not. */
function skippedIn(folder: string): string[] {
  const hidden = readdirSync(folder).filter((name) => /^\.(?!git|DS_Store)/.test(name));
  return [...hidden, ...globSync("*/**/*.jar", { cwd: folder })].map((name) => join(folder, name)).filter(isFile);
}

/** Yields the classes and resources below an entry of the class path. Hidden files, such as .git and .env, stay behind. */
export function* resourcesIn(entry: string, above: readonly string[] = []): Generator<string, void> {
  // A link may lead in a circle.
  if (!isFolder(entry) || above.includes(realpathSync(entry))) return;
  for (const name of readdirSync(entry).filter((each) => !each.startsWith(".") && !isJar(each))) {
    const path = join(entry, name);
    if (isFile(path)) yield path;
    else yield* resourcesIn(path, [...above, realpathSync(entry)]);
  }
}
