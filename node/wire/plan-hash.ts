// Computes the hash that identifies a plan.

import { createHash } from "node:crypto";

/** The maximum size of a plan document. */
export const MAX_PLAN_BYTES = 1024 * 1024;

/** Returns the SHA-256 of a plan's canonical document, in hex. */
export function planHash(document: string): string {
  return createHash("sha256").update(document).digest("hex");
}
