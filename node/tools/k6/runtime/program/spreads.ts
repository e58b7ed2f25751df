// Makes `{ ...value }` and `{ a, ...rest }` see all fields of a response, although V8 tells no object that it is copied.
// The compiler does this, but not for `agent --publish` of release 0.7. Such a bundle is rewritten when it is loaded.

import { createRequire } from "node:module";
import type { AnyNode } from "acorn";
import { BEFORE_REST } from "../contract.ts";
import { listed } from "./listing.ts";

const require = createRequire(import.meta.url);

/** The inserted code finds `SPREAD_HELPERS` under this name. */
export const SPREAD_NAME = "$k6spread$";
export const SPREAD_HELPERS = Object.freeze({ listed, key: BEFORE_REST });

/** Returns the rewritten code, and a function that finds a column of it in the original. Lines count from 1. */
export function withListedSpreads(original: string): { code: string; columnOf(line: number, column: number): number } {
  const insertions = spreadInsertions(original);
  const parts = insertions.map(([offset, text], i) => text + original.slice(offset, insertions[i + 1]?.[0]));
  let lineStarts: number[] | undefined;
  const columnOf = (line: number, column: number): number => {
    lineStarts ??= Array.from(original.matchAll(/^/gm), ({ index }) => index);
    const start = lineStarts[line - 1] ?? 0;
    let at = start + column;
    for (const [offset, text] of insertions)
      if (offset >= start && offset < at) at -= Math.min(text.length, at - offset);
    return at - start;
  };
  return { code: original.slice(0, insertions[0]?.[0]) + parts.join(""), columnOf };
}

/** Returns the texts to put around a range of the code, if the node is the spread or the rest of an object. */
export function aroundSpread(
  { type, start, end }: AnyNode,
  parent: AnyNode,
): { start: number; end: number; before: string; after: string } | null {
  if (type === "RestElement" && parent.type === "ObjectPattern")
    return { start, end, before: `[${SPREAD_NAME}.key]: {} = 0, `, after: "" };
  if (type === "SpreadElement" && parent.type === "ObjectExpression")
    return { start: start + "...".length, end, before: `${SPREAD_NAME}.listed(`, after: ")" };
  return null;
}

/** Returns the texts to insert into a bundle's code, ordered by their offsets in it. None has a line break. */
function spreadInsertions(code: string): [offset: number, text: string][] {
  if (!/[{,/\n] *\.\.\./.test(code)) return [];
  const { parse, Node } = require("acorn") as typeof import("acorn") & { Node: new () => AnyNode };
  const insertions: [number, string][] = [];
  const nodes: AnyNode[] = [parse(code, { ecmaVersion: "latest", allowReturnOutsideFunction: true })];
  for (const node of nodes) {
    for (const value of Object.values(node)) {
      if (value instanceof Node) nodes.push(value);
      else if (Array.isArray(value)) for (const child of value) if (child !== null) nodes.push(child);
    }
    for (const property of "properties" in node ? node.properties : []) {
      const around = aroundSpread(property, node);
      if (around !== null) insertions.push([around.start, around.before], [around.end, around.after]);
    }
  }
  return insertions.sort(([a], [b]) => a - b);
}
