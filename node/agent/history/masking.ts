// Removes credentials from a run before it is stored, because a file outlives the run and is copied to other agents.

import { setupFileOf } from "../../common/setup-file.ts";
import type { RunRecord } from "../../core/records.ts";
import type { StoredSummary } from "../../core/summary-type.ts";
import { credentialsForHistory, FOR_HISTORY } from "../../engine/recording/concealed.ts";
import { maskOf } from "../../engine/recording/secret-mask.ts";
import { maskCredentials } from "../../engine/session/masking.ts";
import { isCredentialName, MASK, maskUrl, maskValue } from "../../plan/syntax/secrets.ts";

/** To keep masking fast, each string of a plan is cut to this length. */
const MAX_TEXT_CHARS = 16_384;
/** Any value under these keys may be a credential, whatever its name. */
const ALL_SECRET = new Set(["env", "cookies"]);
const OF_OUTCOME = ["reasons", "headline", "text", "warning"];
/** Text from a plan, script or target can appear in the values of `FREE_TEXT` fields and the keys of `FREE_KEYS` fields. */
const FREE_TEXT = new Set(["name", "reason", "sample", "error", "group", "groups", "metric", "notes", ...OF_OUTCOME]);
const FREE_KEYS = new Set(["steps", "endpoints", "checks", "failedCaptures", "metrics", "groupDurations", "best"]);

/**
 * Returns the masked plan of a run, and a function that masks the same credentials in the run's summary. The results
 * of the setup and its latest renewal are searched for credentials too, but are never stored. The run's files and
 * script code are not stored either.
 */
export function masked({ spec, control }: RunRecord): {
  plan: unknown;
  mask<T extends Partial<StoredSummary>>(summary: T): T;
} {
  const found = new Set<string>();
  const plan = maskPlan(JSON.parse(spec.document), "", false, found);
  for (const data of [control.renewal?.value?.data ?? "null", control.setup?.result?.data ?? "null"])
    for (const value of setupFileOf(data)?.credentials ?? credentialsForHistory(data)) found.add(value);
  const values = [...found].filter(({ length }) => length >= FOR_HISTORY.minChars).slice(0, FOR_HISTORY.maxCount);
  return { plan, mask: (summary) => maskSummary(summary, "", maskOf(values)) as typeof summary };
}

/** Masks `value`, whose key is `name`. The values that are named like credentials are added to `found`. */
function maskPlan(value: unknown, name: string, isSecret: boolean, found: Set<string>): unknown {
  // Mask a data table's `rows` entirely: column names are unreliable, and tables often list accounts.
  if (Array.isArray(value)) return name === "rows" ? MASK : value.map((item) => maskPlan(item, name, isSecret, found));
  if (typeof value === "object" && value !== null) {
    const isAllSecret = isSecret || ALL_SECRET.has(name);
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [maskUrl(key), maskPlan(item, key, isAllSecret, found)]),
    );
  }
  if (typeof value !== "string" && typeof value !== "number") return value;
  const text = String(value);
  if (isCredentialName(name) && maskValue(name, text) === MASK) {
    found.add(text.replace(/^(Bearer|Basic) +/i, ""));
    return MASK;
  }
  if (isSecret || text.includes("PRIVATE KEY-----")) return MASK;
  if (typeof value === "number") return value;
  return maskCredentials(maskUrl(text.slice(0, MAX_TEXT_CHARS)), null) + (text.length > MAX_TEXT_CHARS ? "…" : "");
}

function maskSummary(value: unknown, name: string, mask: (text: string) => string, depth = 0): unknown {
  if (typeof value === "string") return FREE_TEXT.has(name) ? maskText(value, name === "metric", mask) : value;
  if (Array.isArray(value)) return value.map((item) => maskSummary(item, name, mask, depth + 1));
  if (typeof value !== "object" || value === null) return value;
  const hasFreeKeys = depth === (name === "best" ? 2 : 1) && FREE_KEYS.has(name);
  const entries = new Map<string, unknown>();
  for (const [key, item] of Object.entries(value)) {
    const shown = hasFreeKeys ? maskText(key, name === "metrics", mask) : key;
    // Number the names that become equal after masking, so that no entry overwrites another.
    let unique = shown;
    for (let n = 2; entries.has(unique); n++) unique = `${shown} (${n})`;
    entries.set(unique, maskSummary(item, key, mask, depth + 1));
  }
  return Object.fromEntries(entries);
}

/** Masks a text. In a metric selector, `name{tags}`, only the tags are masked, because metrics are looked up by name. */
function maskText(text: string, isSelector: boolean, mask: (text: string) => string): string {
  return isSelector ? text.replace(/\{.*/s, (tags) => mask(tags)) : mask(text);
}
