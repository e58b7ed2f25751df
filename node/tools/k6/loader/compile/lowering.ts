// Rewrites syntax in which a blocking call cannot be awaited into plain statements and calls. This covers default
// parameters, and syntax that consumes a generator, such as `for of` and spread.

import type { AnyNode } from "acorn";
import type { Edits } from "./edits.ts";
import { endOfArrow, type FunctionNode, isGlobal, nameOf, type Of } from "./syntax.ts";

/** Moves the parameters into the function's body, where a blocking call in a default value can be awaited. */
export function lowerParameters(edits: Edits, node: FunctionNode, $: string): void {
  const { params, body } = node;
  const names = params.map(({ type }, i) => `${type === "RestElement" ? "..." : ""}${$}p${i}`);
  // Keep a dummy default on each optional parameter, so that the function's `length` does not change.
  const declared = names.map((name, i) => (params[i]!.type === "AssignmentPattern" ? `${name} = void 0` : name));
  const arrow = node.type === "ArrowFunctionExpression" ? " =>" : "";
  edits.insert(params[0]!.start, `${declared.join()})${arrow} { var [`);
  const [end, assignment] = [params.at(-1)!.end, `] = [${names.join()}];`];
  if (body.type === "BlockStatement") return edits.replace(end, body.start + 1, assignment);
  const start = endOfArrow(edits.code, node);
  edits.replace(end, start, `${assignment} return (`);
  edits.wrap({ start, end: node.end }, "", ");}");
}

/** Rewrites syntax that consumes an iterator into explicit calls of `next`, which can be awaited if they block. */
export function lowerIteration(edits: Edits, node: AnyNode, $: string): void {
  const collect = (items: AnyNode | null | undefined, max = "1 / 0"): void => {
    if (!items || /^(ArrayExpression|Literal|SpreadElement)$/.test(items.type)) return;
    edits.wrap(items, `${$}collect((`, `), ${max})`);
  };
  const collectFor = (pattern: AnyNode, items: AnyNode | null | undefined): void => {
    if (pattern.type !== "ArrayPattern") return;
    collect(items, pattern.elements.at(-1)?.type === "RestElement" ? undefined : String(pattern.elements.length));
  };
  switch (node.type) {
    case "ForOfStatement":
      return lowerLoop(edits, node, $);
    case "SpreadElement":
      return node.parent.type === "ObjectExpression" ? undefined : collect(node.argument);
    case "VariableDeclarator":
      return collectFor(node.id, node.init);
    case "AssignmentExpression":
      return collectFor(node.left, node.right);
    case "CallExpression":
    case "NewExpression":
      return takesIterable(node.callee) ? collect(node.arguments[0]) : undefined;
    default:
  }
}

function takesIterable(callee: AnyNode): boolean {
  if (callee.type !== "MemberExpression") return isGlobal(callee, "Map") || isGlobal(callee, "Set");
  const name = callee.object.type === "Identifier" && isGlobal(callee.object) ? callee.object.name : "";
  return /^(Array\.from|Object\.fromEntries|Promise\.(all|allSettled|any|race))$/.test(`${name}.${nameOf(callee)}`);
}

/** Rewrites a `for of` loop. It remains a `for of`, so labels, `continue` and closing the iterator still work. */
function lowerLoop(edits: Edits, { left, right, body }: Of<"ForOfStatement">, $: string): void {
  const target = edits.code.slice(left.start, left.end).replaceAll("\n", " ");
  const [item, isCursor] = [`${$}item`, `${$}item instanceof ${$}Cursor`];
  const assignment = `${target} = ${isCursor} ? ${item}.value : ${item}`;
  const statement = left.type === "VariableDeclaration" ? assignment : `(${assignment})`;
  edits.replace(left.start, left.end, `const ${item}`);
  edits.wrap(right, `${$}cursors(`, ")");
  edits.wrap(body, `{ if (${isCursor} && ${$}ends(${item})) break; ${statement};`, "}");
}

/** Returns the helper functions that the code from `lowerIteration` calls. They are compiled as part of the script. */
export function iterationHelpers($: string): string {
  return `
function ${$}Cursor() {}
function ${$}isPlain(items) {
  return typeof items !== "object" || items === null || Array.isArray(items) || !(Symbol.iterator in items);
}
function ${$}cursors(items) {
  if (${$}isPlain(items)) return items;
  const cursor = new ${$}Cursor();
  const iterator = (cursor.iterator = items[Symbol.iterator]());
  const next = () => ({ value: cursor });
  const close = () => (!cursor.isDone && iterator.return && iterator.return(), {});
  return { [Symbol.iterator]: () => ({ next, return: close }) };
}
function ${$}ends(cursor) {
  const step = cursor.iterator.next();
  cursor.value = step.value;
  return (cursor.isDone = step.done);
}
function ${$}collect(items, max) {
  if (${$}isPlain(items)) return items;
  const iterator = items[Symbol.iterator]();
  const values = [];
  while (values.length < max) {
    const step = iterator.next();
    if (step.done) return values;
    values[values.length] = step.value;
  }
  if (iterator.return) iterator.return();
  return values;
}
`;
}
