// Masks the credentials in a plan's document, which the history stores and the API shows.

import { isCredentialName, MASK, maskUrl, maskValue } from "../syntax/secrets.ts";
import { type Mask, maskOf } from "./mask.ts";
import { maskShapes } from "./shapes.ts";
import { credentialsOfPlan } from "./sources.ts";

/** To keep masking fast, each string of a plan is cut to this length. */
const MAX_TEXT_CHARS = 16_384;
/** Any value under these keys may be a credential, whatever its name. */
const ALL_SECRET = new Set(["env", "cookies", "maskedSelections"]);

export function maskedDocument(json: string): unknown {
  const document = JSON.parse(json) as object;
  return maskAll(document, "", false, maskOf([], credentialsOfPlan(document)));
}

/** Masks `value`, whose key is `name`. */
function maskAll(value: unknown, name: string, isSecret: boolean, mask: Mask): unknown {
  // Mask a data table's `rows` entirely: column names are unreliable, and tables often list accounts.
  if (Array.isArray(value)) return name === "rows" ? MASK : value.map((item) => maskAll(item, name, isSecret, mask));
  if (typeof value === "object" && value !== null) {
    const isAllSecret = isSecret || ALL_SECRET.has(name);
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [maskUrl(mask(key)), maskAll(item, key, isAllSecret, mask)]),
    );
  }
  if (typeof value !== "string" && typeof value !== "number") return value;
  const text = String(value);
  if (isCredentialName(name) && maskValue(name, text) === MASK) return MASK;
  if (isSecret || text.includes("PRIVATE KEY-----")) return MASK;
  if (typeof value === "number") return value;
  return maskShapes(maskUrl(mask(text.slice(0, MAX_TEXT_CHARS)))) + (text.length > MAX_TEXT_CHARS ? "…" : "");
}
