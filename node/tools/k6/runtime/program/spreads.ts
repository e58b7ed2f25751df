// Makes `{ ...value }` and `{ a, ...rest }` see all fields of a response, although V8 tells no object that it is copied.
// This happens when a bundle is loaded, because another output of the compiler would change the hashes of plans.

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

/** Returns the texts to insert into a bundle's code, ordered by their offsets in it. None has a line break. */
function spreadInsertions(code: string): [offset: number, text: string][] {
  if (!/[{,/\n] *\.\.\./.test(code)) return [];
  const { parse, Node } = require("acorn") as typeof import("acorn") & { Node: new () => AnyNode };
  const insertions: [number, string][] = [];
  const nodes: AnyNode[] = [parse(code, { ecmaVersion: "latest", allowReturnOutsideFunction: true })];
  for (const node of nodes) {
    for (const child of Object.values(node).flat()) if (child instanceof Node) nodes.push(child);
    for (const { type, start, end } of "properties" in node ? node.properties : []) {
      if (type === "RestElement") insertions.push([start, `[${SPREAD_NAME}.key]: {} = 0, `]);
      if (type === "SpreadElement") insertions.push([start + "...".length, `${SPREAD_NAME}.listed(`], [end, ")"]);
    }
  }
  return insertions.sort(([a], [b]) => a - b);
}
