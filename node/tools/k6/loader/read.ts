// Reads a k6 script or archive as a plan.

import { usageError } from "../../../common/errors.ts";
import type { SourceValues } from "../../../loader/options/source-options.ts";
import { applyLoadFlags } from "../../../loader/overridden.ts";
import type { Document } from "../../../loader/overrides.ts";
import type { Reader } from "../../../loader/source.ts";
import { LIMITS } from "../../../plan/defaults.ts";
import { FOREVER_MS, isForever } from "../../../plan/syntax/forever.ts";
import type { ScriptFlags } from "../flags.ts";
import { zonesOf } from "./distribution.ts";
import { loadScript } from "./load-script.ts";
import { scriptIn } from "./script-input.ts";

/** Here `--vus` and `--duration` work as in k6. But with `--rate` or `--spawn-rate`, or with `startAfter`, they work as for a plan. */
export const read: Reader = async (input, context) => {
  const { origin } = context;
  const options: SourceValues & ScriptFlags = context.options;
  context.needScripts();
  if (typeof options.target === "string") {
    const hint = "Let the script read its host from __ENV, and set that with -e NAME=VALUE.";
    throw usageError("--target cannot be used with a script, which computes its own URLs", hint);
  }
  const isOurs = typeof (options.rate ?? options["spawn-rate"]) === "number";
  // k6's options have no endless duration, so load the script with a finite one and replace it below.
  const isEndless = isForever(options.duration ?? 0);
  const ofK6 = isEndless ? { ...options, duration: LIMITS.durationMs } : options;
  using script = await scriptIn(input, options.k6?.type ?? null, origin);
  const { file } = script;
  const loaded = await loadScript(file, isOurs ? { ...options, vus: null, duration: null } : ofK6, context, {
    ...script.loadOptions,
    isConfined: origin !== "user",
    mustRepeat: origin === "agent",
  });
  const document: Document = JSON.parse(loaded.document);
  const { iterations: _ofK6, ...ours } = options;
  const remaining = { ...loaded.loadFlags, ...(isEndless && { duration: FOREVER_MS }) };
  applyLoadFlags(document, loaded.plan, file, isOurs ? ours : remaining, context);
  const { distribution } = loaded;
  const zones =
    distribution === null || typeof options.zones === "string" ? null : await zonesOf(distribution, file, context);
  if (zones !== null) document["zones"] = zones;
  return { loaded, document };
};
