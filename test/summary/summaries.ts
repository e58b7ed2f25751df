// Provides a complete summary for tests, with optional overrides.

import { readFileSync } from "node:fs";
import type { Summary } from "../../node/core/summary-type.ts";

/** Returns a fresh copy of the summary of a finished run in which every section is filled. */
export function fullSummary(change: Partial<Summary> = {}): Summary {
  const text = readFileSync(new URL("fixtures/summary.json", import.meta.url), "utf8");
  return { ...(JSON.parse(text) as Summary), ...change };
}
