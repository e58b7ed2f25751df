// Makes `{ ...value }` and `{ a, ...rest }` see all fields of a response, although V8 tells no object that it is copied.
// The compiler inserts the calls into a script and its libraries.

import { createRequire } from "node:module";
import type { AnyNode } from "acorn";
import { BEFORE_REST } from "../contract.ts";
import { listed } from "./listing.ts";

const require = createRequire(import.meta.url);

/** The inserted code finds `SPREAD_HELPERS` under this name. */
export const SPREAD_NAME = "$k6spread$";
export const SPREAD_HELPERS = Object.freeze({ listed, key: BEFORE_REST });

export function withListedSpreads(code: string): string {
  const insertions = spreadInsertions(code);
  const parts = insertions.map(([offset, text], i) => text + code.slice(offset, insertions[i + 1]?.[0]));
  return code.slice(0, insertions[0]?.[0]) + parts.join("");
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
