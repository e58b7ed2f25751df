// Lists the features that a script uses and the previous release lacks, so that older agents skip only such scripts.

import type { ScriptFeature } from "../../../plan/required-level.ts";
import type { CompiledScript } from "./compile/compile.ts";
import type { Entries } from "./options/values.ts";

/** Matches a use of `http.query`. If this pattern misses a call, the call throws on agents of the previous release. */
const QUERY = /\bhttp\w*(?:\.query\b|, \\"query\\")|\\"k6\/http\\"\)\[\\"query\\"\]/;

/** Returns the plan's document with `script.uses`, if there is anything to list. */
export function withNewFeatures(document: Entries, compiled: CompiledScript): Entries {
  const { script, scenarios } = document as { script: Entries; scenarios: Record<string, { exec: string }> };
  const { features = [], httpDebug, httpDebugRedact, tlsAIAFetch } = script["options"] as Entries;
  const functions = [...Object.values(scenarios).map(({ exec }) => exec), "setup", "teardown"];
  const uses: ScriptFeature[] = compiled.extensionsOf(functions);
  if ((features as string[]).includes("async-metric-context")) uses.push("async-metric-context");
  if (httpDebug && httpDebugRedact === true) uses.push("httpDebugRedact");
  if (tlsAIAFetch === true) uses.push("tlsAIAFetch");
  if (QUERY.test(JSON.stringify(compiled.bundle))) uses.push("http.query()");
  return uses.length === 0 ? document : { ...document, script: { ...script, uses } };
}
