// Rewrites syntax in which a blocking call cannot be awaited into plain statements and calls. This covers default
// parameters, and syntax that consumes a generator, such as `for of` and spread.

import type { AnyNode } from "acorn";
import type { Edits } from "./edits.ts";
import { endOfArrow, type FunctionNode, isGlobal, nameOf, type Of } from "./syntax.ts";

/** The texts to put before and after a piece of code. */
export type Around = readonly [before: string, after: string];

/**
 * Moves the parameters into the function's body, where a blocking call in a default value can be awaited. The new body
 * begins with `head`. If the old one is an expression, it is returned inside `aroundResult`.
 */
export function lowerParameters(
  edits: Edits,
  node: FunctionNode,
  $: string,
  head: string,
  aroundResult: Around = ["(", ");"],
): void {
  const { params, body } = node;
  const names = params.map(({ type }, i) => `${type === "RestElement" ? "..." : ""}${$}p${i}`);
  // Keep a dummy default on each optional parameter, so that the function's `length` does not change.
  const declared = names.map((name, i) => (params[i]!.type === "AssignmentPattern" ? `${name} = void 0` : name));
  const arrow = node.type === "ArrowFunctionExpression" ? " =>" : "";
  edits.insert(params[0]!.start, `${declared.join()})${arrow} {${head} var [`);
  const [end, assignment] = [params.at(-1)!.end, `] = [${names.join()}];`];
  if (body.type === "BlockStatement") return edits.replace(end, body.start + 1, assignment);
  const start = endOfArrow(edits.code, node);
  edits.replace(end, start, `${assignment} return ${aroundResult[0]}`);
  edits.wrap({ start, end: node.end }, "", `${aroundResult[1]}}`);
}

/** Returns the expression whose items the node consumes, if that may be a generator. */
export function iteratedBy(node: AnyNode): AnyNode | undefined {
  let items: AnyNode | null | undefined;
  switch (node.type) {
    case "ForOfStatement":
      return node.right;
    case "SpreadElement":
      if (node.parent.type !== "ObjectExpression") items = node.argument;
      break;
    case "VariableDeclarator":
      if (node.id.type === "ArrayPattern") items = node.init;
      break;
    case "AssignmentExpression":
      if (node.left.type === "ArrayPattern") items = node.right;
      break;
    case "CallExpression":
    case "NewExpression":
      if (takesIterable(node.callee)) items = node.arguments[0];
      break;
    default:
  }
  return !items || /^(ArrayExpression|Literal|SpreadElement)$/.test(items.type) ? undefined : items;
}

/** Passes the items that the node consumes to a helper, whose call of `next` can be awaited if it blocks. */
export function lowerIteration(edits: Edits, node: AnyNode, $: string, [before, after]: Around): void {
  const items = iteratedBy(node);
  if (items === undefined) return;
  if (node.type === "ForOfStatement") return edits.wrap(items, `${before}${$}cursors(`, `)${after}`);
  const pattern = "id" in node ? node.id : "left" in node ? node.left : null;
  const isBounded = pattern?.type === "ArrayPattern" && pattern.elements.at(-1)?.type !== "RestElement";
  edits.wrap(items, `${before}${$}collect((`, `), ${isBounded ? pattern.elements.length : "1 / 0"})${after}`);
}

/** Makes `Array.from(items, map)` map each item before it takes the next. The helper returns the new arguments. */
export function lowerMapping(edits: Edits, call: Of<"CallExpression">, $: string, [before, after]: Around): void {
  const start = edits.code.indexOf("(", call.callee.end) + 1;
  edits.wrap({ start, end: call.end - 1 }, `...${before}${$}mapped(`, `)${after}`);
}

export function mappingHelper($: string): string {
  return `function ${$}mapped(items, map, self) {
  if (${$}isPlain(items)) return [items, map, self];
  const values = [];
  for (const item of items) values[values.length] = map === void 0 ? item : map.call(self, item, values.length);
  return [values];
}
`;
}

function takesIterable(callee: AnyNode): boolean {
  if (callee.type !== "MemberExpression") return isGlobal(callee, "Map") || isGlobal(callee, "Set");
  const name = callee.object.type === "Identifier" && isGlobal(callee.object) ? callee.object.name : "";
  return /^(Array\.from|Object\.fromEntries|Promise\.(all|allSettled|any|race))$/.test(`${name}.${nameOf(callee)}`);
}

/** Returns the `for of` loop whose body the node is. */
export function loopAround(node: AnyNode): Of<"ForOfStatement"> | undefined {
  const { parent } = node;
  return parent.type === "ForOfStatement" && parent.body === node ? parent : undefined;
}

/**
 * Makes the body of a loop fetch its own item. The loop remains a `for of`, so labels, `continue` and closing the iterator
 * still work. Its variable moves into the body, so call this after the variable is rewritten and before the body is.
 */
export function lowerLoop(
  edits: Edits,
  { left, body }: Of<"ForOfStatement">,
  $: string,
  [before, after]: Around,
): void {
  const [item, isCursor] = [`${$}item`, `${$}item instanceof ${$}Cursor`];
  // A line break is part of a template literal, and ends a comment.
  const movesLines = /`|\/\//.test(edits.code.slice(left.start, left.end));
  const target = edits.exchange(left, `const ${item}`, movesLines);
  const assignment = `${target} = ${isCursor} ? ${item}.value : ${item}`;
  const statement = left.type === "VariableDeclaration" ? assignment : `(${assignment})`;
  edits.wrap(body, `{ if (${isCursor} && ${before}${$}ends(${item})${after}) break; ${statement};`, "}");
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
