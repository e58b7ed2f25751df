// Detects whether the code that agents run uses `eval` or `new Function`, a global of Node, or any extension of k6.

import type { AnyNode } from "acorn";
import { packageOf } from "../../../../engine/javascript/package-bundle.ts";
import type { Analysis } from "./analysis.ts";
import { Reach, statementOf } from "./reach.ts";
import { isFunction, isGlobal, isTarget, makesCode, nameOf, type Of, type Syntax } from "./syntax.ts";

/** Returns true if a VU may call `eval` or `new Function`. VUs never run `handleSummary`. */
export function vusMayMakeCode(syntax: Syntax, fileOf: (statement: AnyNode) => string | undefined): boolean {
  const { globals, program } = syntax;
  // Ignore uses inside `catch`. Babel's runtime has one there as a fallback for engines without `globalThis`.
  const uses = globals.filter((node) => makesCode(node) && !isInCatch(node));
  if (uses.length === 0) return false;
  // If one statement of an imported file is reachable, assume that all are. References through objects are not tracked.
  const files = Map.groupBy(program.body as AnyNode[], fileOf);
  files.delete(fileOf(program.body.findLast((statement) => !statement.type.startsWith("Export"))!));
  const reached = new Reach(syntax).from(
    (name) => name !== "handleSummary",
    (statement) => {
      const file = fileOf(statement);
      const others = files.get(file) ?? [];
      files.delete(file);
      return others;
    },
  );
  return uses.some((node) => reached.has(statementOf(node)));
}

function isInCatch({ parent }: AnyNode): boolean {
  return parent.type !== "Program" && (parent.type === "CatchClause" || isInCatch(parent));
}

export interface ExtensionUse {
  readonly node: Of<"ImportDeclaration">;
  /** The exports that use the extension, themselves or through the init code. Null stands for any export. */
  readonly exports: readonly string[] | null;
}

export function extensionUses(syntax: Syntax, isExtension: (specifier: string) => boolean): ExtensionUse[] {
  const { body } = syntax.program;
  const imports = body.filter(
    (node): node is Of<"ImportDeclaration"> =>
      node.type === "ImportDeclaration" && isExtension(String(node.source.value)),
  );
  if (imports.length === 0) return [];
  const reach = new Reach(syntax);
  const names = reach.exportNames;
  if (names.length === 0) return imports.map((node) => ({ node, exports: null }));
  // A declaration counts only if something refers to it. All other top-level statements always run, so they always
  // count.
  const effects = body.filter(({ type }) => !type.endsWith("Declaration"));
  const reached = names.map((name) => {
    const unreached = [...effects];
    return reach.from(
      (other) => other === name,
      () => unreached.splice(0),
    );
  });
  return imports.map((node) => ({ node, exports: names.filter((_, i) => reached[i]!.has(node)) }));
}

function isOwnFile(file: string): boolean {
  return !/^\w\w+:/.test(file) && packageOf(file) === null;
}

/** Returns true if the user's own files, which lie before the offset `end`, make a promise or wait for one. */
export function ownCodeUsesPromises(
  syntax: Syntax,
  fileOf: (statement: AnyNode) => string | undefined,
  end: number,
): boolean {
  const isOfPromise = (node: AnyNode): boolean =>
    node.type === "AwaitExpression" ||
    (isFunction(node) && node.async) ||
    isGlobal(node, "Promise") ||
    (node.type === "MemberExpression" && /^(?:then|catch|finally)$/.test(nameOf(node) ?? ""));
  // The bundler's helpers belong to no file.
  const isOwn = (file = ""): boolean => file !== "" && isOwnFile(file);
  return syntax.nodes.some((node) => node.start < end && isOfPromise(node) && isOwn(fileOf(statementOf(node))));
}

/** Returns true if a package may call a function that blocks, which works only if it is compiled with the script. */
export function packagesMayBlock(
  { hasEscaped, functions }: Analysis,
  fileOf: (statement: AnyNode) => string | undefined,
): boolean {
  const isOfPackage = (node: AnyNode): boolean =>
    isFunction(node) && packageOf(fileOf(statementOf(node)) ?? "") !== null;
  return hasEscaped || functions.values().some(isOfPackage);
}

/** A file "tests" for a global with `typeof`, or brings its own. Otherwise it "relies" on one that it names. */
export type GlobalUse = "none" | "tests" | "relies";

/** Returns how the user's own files use a global that k6 lacks. Libraries name many, in branches that never run. */
export function ownUseOf(name: string, syntax: Syntax, fileOf: (statement: AnyNode) => string | undefined): GlobalUse {
  const objects = syntax.globals.filter((node) => node.name === "globalThis" || node.name === "global");
  const members = objects.map(({ parent }) => parent).filter((node) => node.type === "MemberExpression");
  const uses = [
    ...syntax.globals.filter((node) => node.name === name),
    ...members.filter((node) => nameOf(node) === name),
  ];
  const byFile = Map.groupBy(uses, (node) => fileOf(statementOf(node)) ?? "");
  const own = [...byFile].filter(([file]) => isOwnFile(file));
  if (own.length === 0) return "none";
  const isTest = ({ parent }: AnyNode): boolean => parent.type === "UnaryExpression" && parent.operator === "typeof";
  return uses.some(isTarget) || own.every(([, nodes]) => nodes.some(isTest)) ? "tests" : "relies";
}
