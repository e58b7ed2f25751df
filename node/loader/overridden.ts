// Applies the options for load and tags to a plan that was read from a file.

import type { Plan } from "../plan/types.ts";
import type { Input } from "./files/input.ts";
import type { LoadedPlan } from "./files/plan-file.ts";
import { mixWarning } from "./mix.ts";
import type { SourceValues } from "./options/source-options.ts";
import { awaitedLoadWarning, type Document, overrideIterations, overrideLoad, overrideTags } from "./overrides.ts";
import type { Context, Read } from "./source.ts";

export function withOverrides({ name }: Input, loaded: LoadedPlan, context: Context): Read {
  const document: Document = JSON.parse(loaded.document);
  overrideTags(document, context.options.tag ?? []);
  applyLoadFlags(document, loaded.plan, name, context.options, context);
  return { loaded: name === "-" ? loaded : { ...loaded, files: [name, ...loaded.files] }, document };
}

export function applyLoadFlags(
  document: Document,
  plan: Plan,
  file: string,
  values: SourceValues,
  context: Context,
): void {
  const iterations = typeof values.iterations === "number" ? values.iterations : null;
  if (iterations !== null) overrideIterations(document, plan, iterations, values);
  const warning = iterations === null ? overrideLoad(document, plan, file, values) : awaitedLoadWarning(plan);
  if (warning !== null) context.warn(warning);
  const ofMix = mixWarning(plan, iterations, values.vus ?? null);
  if (ofMix !== null) context.warn(ofMix);
}
