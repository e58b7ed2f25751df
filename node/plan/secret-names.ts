// Lists the secrets that a plan needs, so that an agent can tell before a run whether it has them.

import type { Plan } from "./types.ts";

/** Returns the names in the plan's `tls` and `proxy`. A script asks for its secrets only as it runs. */
export function secretNames({ tls, proxy }: Plan): string[] {
  const texts = [tls?.ca, tls?.cert, tls?.key, proxy].join("\n");
  return [...new Set(Array.from(texts.matchAll(/\{\{\s*secret\.([\w.-]+)\s*\}\}/g), ([, name]) => name!))].sort();
}
