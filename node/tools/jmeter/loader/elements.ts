// Lists the elements of a .jmx file and of the files that it includes, without running anything.

import { dirname, relative, resolve } from "node:path";
import { DOMParser, type Element as XmlElement } from "@xmldom/xmldom";
import { type Place, PlacedError } from "../../../common/diagnostic.ts";
import { readBlob } from "../../../loader/files/blobs.ts";
import { isFile } from "../../../loader/files/project-files.ts";

/** Limits the size of a .jmx file, as parsing takes about 20 times that in memory. Recorded plans are a few MiB. */
const MAX_PLAN_BYTES = 32 * 2 ** 20;
/** The limit on nesting, which bounds the recursion. JMeter's editor is hard to use beyond 20 levels. */
const MAX_DEPTH = 200;

const SAVE_AGAIN = "Open the file in JMeter, and save it again.";

export interface Element {
  /** The element's XML tag: JMeter's short name for the class, or the full class name for a plug-in. */
  readonly kind: string;
  readonly name: string;
  readonly place: Place;
  /** The thread group that holds the element, if any. */
  readonly group: Element | null;
  /** The element's properties, including nested ones. The user's comments are left out. */
  readonly properties: readonly (readonly [name: string, value: string])[];
}

export interface Elements {
  readonly elements: Element[];
  /** The absolute paths of the plan and of the files that it includes. */
  readonly files: Set<string>;
}

export function propertyOf({ properties }: Element, name: string): string {
  return properties.find(([each]) => each === name)?.[1] ?? "";
}

/**
 * Returns the elements that can run. `prefix` is JMeter's property `includecontroller.prefix`.
 * @throws LoadswarmError PLAN_INVALID, PLAN_UNREADABLE, PLAN_TOO_LARGE
 */
export function readElements(plan: string, cwd: string, prefix: string): Elements {
  const found: Elements = { elements: [], files: new Set() };
  const seen = new Set<string>();

  function readFile(file: string, group: Element | null, including: readonly string[]): void {
    // Read each file only once per thread group, because including it again adds no new elements.
    const key = JSON.stringify([file, group?.place]);
    if (seen.has(key)) return;
    seen.add(key);
    found.files.add(file);
    const root = parse(file);
    // A Module Controller can run a disabled element, so collect the names that such controllers refer to.
    const paths = [...root.getElementsByTagName("ModuleController")].flatMap((each) => propertiesOf(each));
    const referred = new Set(paths.map(([, value]) => value));
    const visit = (tree: XmlElement, outer: Element | null, depth: number): void => {
      if (depth > MAX_DEPTH)
        throw new PlacedError("PLAN_INVALID", placeOf(file, tree), `elements nest deeper than ${MAX_DEPTH}`, "");
      const children = childrenOf(tree);
      for (const [i, node] of children.entries()) {
        const kind = node.tagName;
        const name = node.getAttribute("testname") ?? "";
        const isEnabled = (node.getAttribute("enabled") ?? "true").toLowerCase() === "true";
        if (kind === "hashTree" || !(isEnabled || isReachable(kind, name))) continue;
        const element = { kind, name, place: placeOf(file, node), group: outer, properties: propertiesOf(node) };
        found.elements.push(element);
        if (kind === "IncludeController") include(element, [...including, file]);
        const below = children[i + 1];
        if (below?.tagName === "hashTree") visit(below, kind.endsWith("ThreadGroup") ? element : outer, depth + 1);
      }
    };
    const isReachable = (kind: string, name: string): boolean =>
      (kind === "TestFragmentController" && including.length > 0) || referred.has(name);
    for (const tree of childrenOf(root)) visit(tree, group, 0);
  }

  function include(element: Element, including: readonly string[]): void {
    const path = propertyOf(element, "IncludeController.includepath");
    if (path === "") return;
    const file = [resolve(cwd, prefix + path), resolve(dirname(plan), path)].find(isFile);
    if (file === undefined) {
      const hint = "JMeter looks for it in the working directory, and then beside the plan.";
      throw new PlacedError(
        "PLAN_UNREADABLE",
        element.place,
        `"${element.name}" includes ${path}, which is missing`,
        hint,
      );
    }
    if (including.includes(file))
      throw new PlacedError("PLAN_INVALID", element.place, `${path} includes itself`, "Remove that controller.");
    readFile(file, element.group, including);
  }

  readFile(plan, null, []);
  return found;
}

function parse(file: string): XmlElement {
  const shown = relative(".", file);
  const bytes = readBlob(file, "Give the path of a .jmx file.", MAX_PLAN_BYTES, shown);
  const text = new TextDecoder().decode(bytes);
  const invalid = (line: number, reason: string, hint = SAVE_AGAIN): PlacedError =>
    new PlacedError("PLAN_INVALID", { file: shown, line: Math.max(1, line), column: 1 }, reason, hint);
  if (text.slice(0, 100).includes("\0")) throw invalid(1, "this is not text in UTF-8", "Save the plan as UTF-8.");
  // Reject DOCTYPEs, which JMeter never writes. An XML entity could read an agent's files or expand without limit.
  const doctypeAt = text
    .slice(0, Math.max(0, text.search(/<jmeterTestPlan\b/)) || undefined)
    .search(/<!(DOCTYPE|ENTITY)/);
  if (doctypeAt >= 0) {
    const line = text.slice(0, doctypeAt).split("\n").length;
    throw invalid(line, "a plan may not have a DOCTYPE or entities", "Remove them, and use variables instead.");
  }
  let fault: PlacedError | undefined;
  const parser = new DOMParser({
    onError(level, message, { locator }) {
      if (level === "warning") return;
      fault ??= invalid(locator?.lineNumber ?? 1, `this is not valid XML: ${message.split("\n")[0]!.slice(0, 200)}`);
      throw fault;
    },
  });
  let root: XmlElement | null;
  try {
    root = parser.parseFromString(text, "text/xml").documentElement;
  } catch (error) {
    throw fault ?? invalid(1, `this is not valid XML: ${(error as Error).message}`);
  }
  if (root?.tagName !== "jmeterTestPlan")
    throw invalid(1, "this is not a JMeter plan, which begins with <jmeterTestPlan>");
  return root;
}

const childrenOf = (node: XmlElement): XmlElement[] =>
  [...node.childNodes].filter((child) => child.nodeType === child.ELEMENT_NODE) as XmlElement[];

function placeOf(file: string, { lineNumber = 1, columnNumber = 1 }: XmlElement): Place {
  return { file: relative(".", file), line: lineNumber, column: columnNumber };
}

function propertiesOf(node: XmlElement): Element["properties"] {
  return ["stringProp", "boolProp"]
    .flatMap((tag) => [...node.getElementsByTagName(tag)])
    .map((each) => [each.getAttribute("name") ?? "", each.textContent ?? ""] as const)
    .filter(([name]) => name !== "TestPlan.comments");
}
