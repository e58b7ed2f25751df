// Lists the kinds of test that loadswarm runs. Code outside node/tools reaches a tool only through this table.

import { artillery } from "./artillery/row.ts";
import { flow } from "./flow/row.ts";
import { k6 } from "./k6/row.ts";
import { locust } from "./locust/row.ts";
import type { Tool } from "./tool.ts";

export const TOOLS: readonly Tool[] = [flow, k6, locust, artillery];

const BY_KIND = new Map(TOOLS.map((tool) => [tool.kind, tool]));

export function toolOf({ kind }: { readonly kind: string }): Tool {
  return BY_KIND.get(kind)!;
}

export function toolOfDocument(document: Readonly<Record<string, unknown>>): Tool {
  return TOOLS.findLast((tool) => tool.hasDocument(document))!;
}

/** Returns undefined if only the content of the file can tell. */
export function toolOfFile(name: string): Tool | undefined {
  return TOOLS.find((tool) => tool.hasFile?.(name));
}
