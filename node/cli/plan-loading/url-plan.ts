// Loads the plan of a command that was given a URL in place of a plan file.

import { LoadswarmError } from "../../common/errors.ts";
import { maskUrl } from "../../plan/syntax/secrets.ts";
import type { Io } from "../io.ts";
import { type LoadedPlan, parseOrThrow, warn } from "./plan-file.ts";
import { type Overrides, planOfUrl } from "./plan-from-flags.ts";
import type { TargetValues } from "./target-flags.ts";

/** Returns the plan for a URL and prints its warnings. Returns null if `source` is not a URL. */
export function loadUrlPlan(source: string, overrides: Overrides, values: TargetValues, io: Io): LoadedPlan | null {
  const url = /^https?:\/\//.test(source) ? URL.parse(source) : null;
  if (url === null) return null;
  if (values.target !== null) {
    const hint = "Give only the URL. --target may also come from LOADSWARM_TARGET or --config.";
    throw new LoadswarmError("USAGE", "--target can only be used with a plan, because a URL is its own target", hint);
  }
  const loaded = parseOrThrow(planOfUrl(url, overrides), maskUrl(url.href), null);
  if (values["target-url"] !== null)
    warn("--target-url (LOADSWARM_TARGET_URL) is ignored, because a URL was given", io);
  for (const { message } of loaded.warnings) warn(`the URL ${message}`, io);
  return loaded;
}
