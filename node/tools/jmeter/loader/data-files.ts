// Finds the data files, scripts and jars that a JMeter plan reads, so that they can be sent to the agents.

import { globSync } from "node:fs";
import { isAbsolute, relative, resolve } from "node:path";
import { LoadswarmError } from "../../../common/errors.ts";
import { filesIn, isFile } from "../../../loader/files/project-files.ts";
import type { Inspection } from "../runtime/inspect.ts";
import { type Element, propertyOf } from "./elements.ts";

/** Matches a JMeter variable or function call, `${…}`, with up to one level of nesting. */
const REFERENCE = /\$\{(?:[^{}]|\{[^{}]*\})*\}/g;
/** Matches the file argument of JMeter's file-reading functions, or a quoted file name in a script. */
const NAMED_IN_TEXT =
  /\$\{__(?:FileToString|CSVRead|StringFromFile|XPath)\(((?:\$\{[^{}]*\}|[^,)]){1,300})|["']\/?([\w${}./ -]{1,300}\.[A-Za-z]\w{0,9})["']/g;
/** These properties of JMeter list jars, or folders of them. */
const CLASS_PATHS = ["search_paths", "user.classpath", "plugin_dependency_paths"];

/** JMeter resolves data files against the folder of the plan, and scripts against the working directory. */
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
 * Resolves the file names in the plan's elements. `paths` lists the files that were found, and `open` lists the names
 * that are known only at run time.
 * @throws LoadswarmError PLAN_UNREADABLE if a file is missing
 */
export function filesOfElements(named: readonly Named[], { plan, cwd }: Folders): { paths: string[]; open: Named[] } {
  const open: Named[] = [];
  const paths = named.flatMap((file) => {
    const value = file.value.trim();
    if (value === "") return [];
    const folders = isScript(file) ? [cwd] : file.kind.endsWith("CSVDataSet") ? [plan] : [plan, cwd];
    const found = candidatesOf(value, folders);
    if (found.length > 0) return found;
    if (value.includes("${")) open.push(file);
    else if (isScript(file) || file.kind.endsWith("CSVDataSet") || file.property === "File.path") {
      const hint = `JMeter looks for it at ${resolve(folders[0]!, value)}.`;
      throw new LoadswarmError("PLAN_UNREADABLE", `"${file.element}" reads ${value}, which is missing`, hint);
    }
    return [];
  });
  return { paths, open };
}

/** Returns the files that functions, scripts and variables seem to name. Absolute paths must be inside `folders`. */
export function filesInTexts(texts: readonly string[], variables: Inspection["variables"], folders: Folders): string[] {
  const names = texts.flatMap((text) => Array.from(text.matchAll(NAMED_IN_TEXT), (match) => match[1] ?? match[2]!));
  const known = (name: string): string =>
    name.replace(/\$\{([\w.-]+)\}/g, (all, key: string) => (Object.hasOwn(variables, key) ? variables[key]! : all));
  const roots = [folders.plan, folders.cwd];
  const isBelow = (path: string): boolean => roots.some((root) => !relative(root, path).startsWith(".."));
  return [
    ...new Set([...names.map(known), ...Object.values(variables).filter((value) => /\.\w+$/.test(value))]),
  ].flatMap((name) => candidatesOf(name.trim(), roots).filter((path) => !isAbsolute(name) || isBelow(path)));
}

/** Returns the jars that the plan's class path and JMeter's properties name. @throws LoadswarmError PLAN_UNREADABLE */
export function jarsOf(elements: readonly Element[], properties: ReadonlyMap<string, string>, cwd: string): string[] {
  const ofPlan = elements.map((element) => propertyOf(element, "TestPlan.user_define_classpath").split(","));
  const entries = [...ofPlan, ...CLASS_PATHS.map((name) => (properties.get(name) ?? "").split(/[;:]/))].flat();
  return entries
    .map((entry) => entry.trim())
    .filter((entry) => entry !== "" && !entry.includes("${"))
    .flatMap((entry) => filesIn(resolve(cwd, entry)).filter((path) => path.endsWith(".jar")));
}
