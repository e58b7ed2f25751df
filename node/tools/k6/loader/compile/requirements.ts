// Says what a script requires of the agents that run it: a later release, or an extension that none of them has.

import type { AnyNode } from "acorn";
import { LEVEL_TWO } from "../../runtime/contract.ts";
import { builtInOf } from "./analysis.ts";
import { Reach, statementOf } from "./reach.ts";
import { isResponse } from "./responses.ts";
import { replacesStandard } from "./shared-objects.ts";
import { isGlobal, isTarget, listedBy, makesCode, nameOf, type Of, type Syntax } from "./syntax.ts";

/** Returns the features of protocol level 2 that agents may meet. They never run `handleSummary`. */
export function levelTwoFeatures(syntax: Syntax, fileOf: (statement: AnyNode) => string | undefined): string[] {
  const { nodes, program } = syntax;
  const tested = new Set(nodes.flatMap((node) => (isTestedGlobal(node) ? [node.name] : [])));
  const uses = nodes.flatMap((node) => {
    const feature = featureAt(node, tested);
    return feature === undefined ? [] : [{ feature, statement: statementOf(node) }];
  });
  if (uses.length === 0) return [];
  // A library connects its parts through objects, which names do not show, so it counts as a whole.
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
  return [...new Set(uses.filter(({ statement }) => reached.has(statement)).map(({ feature }) => feature))];
}

/** A script that tests for a global brings its own where there is none. */
function isTestedGlobal(node: AnyNode): node is Of<"Identifier"> {
  return isGlobal(node) && node.parent.type === "UnaryExpression" && node.parent.operator === "typeof";
}

function featureAt(node: AnyNode, tested: ReadonlySet<string>): string | undefined {
  // Babel's runtime has such a call in a `catch`, for engines without `globalThis`.
  if (makesCode(node)) return isInside(node, /^CatchClause$/) ? undefined : LEVEL_TWO.generatedCode;
  if (node.type === "Identifier" && isGlobal(node) && /^Text(En|De)coder$/.test(node.name))
    return tested.has(node.name) ? undefined : node.name;
  if (isResponse(listedBy(node)[0])) return "a copy or the keys of a response";
  const imported = node.type === "ImportSpecifier" ? undefined : builtInOf(node)?.name;
  const isRead = node.parent.type !== "ImportSpecifier";
  if (isRead && (imported === "randomSeed" || imported === "WritableStreamDefaultWriter")) return imported;
  if (node.type !== "MemberExpression") return undefined;
  if (isTarget(node)) return replacesStandard(node) && isUnconditional(node) ? LEVEL_TWO.replacedMethod : undefined;
  return /^(ocsp|vusInitialized|toLocale(Date|Time)String)$/.exec(nameOf(node) ?? "")?.[0];
}

/** A polyfill tests first whether it is needed, and on these agents it never is. */
function isUnconditional(node: AnyNode): boolean {
  return !isInside(node, /^(IfStatement|LogicalExpression|ConditionalExpression|CatchClause)$/);
}

function isInside({ parent }: AnyNode, types: RegExp): boolean {
  return parent.type !== "Program" && (types.test(parent.type) || isInside(parent, types));
}

/** Returns a function that finds the import of an extension which the named exports or the init code use. */
export function extensionFinder(
  syntax: Syntax,
  isExtension: (specifier: string) => boolean,
): (names: readonly string[]) => Of<"ImportDeclaration"> | undefined {
  const { body } = syntax.program;
  const imports = body.filter(
    (node): node is Of<"ImportDeclaration"> =>
      node.type === "ImportDeclaration" && isExtension(String(node.source.value)),
  );
  if (imports.length === 0) return () => undefined;
  const reach = new Reach(syntax);
  // A declaration matters only if something refers to it, but any other statement runs for its effect.
  const effects = body.filter(({ type }) => !type.endsWith("Declaration"));
  return (names) => {
    const reached = reach.from(
      (name) => names.includes(name),
      () => effects,
    );
    return imports.find((node) => reached.has(node));
  };
}
