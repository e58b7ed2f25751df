// Applies the options for load and tags to a plan that was read from a file.

import type { Input } from "./files/input.ts";
import type { LoadedPlan } from "./files/plan-file.ts";
import { type Document, overrideIterations, overrideLoad, overrideTags } from "./overrides.ts";
import type { Context, Read } from "./source.ts";

export function withOverrides({ name }: Input, loaded: LoadedPlan, context: Context): Read {
  const document: Document = JSON.parse(loaded.document);
  overrideTags(document, context.options.tag ?? []);
  const { iterations } = context.options;
  if (typeof iterations === "number") overrideIterations(document, loaded.plan, iterations, context.options);
  else {
    const warning = overrideLoad(document, loaded.plan, name, context.options);
    if (warning !== null) context.warn(warning);
  }
  return { loaded: name === "-" ? loaded : { ...loaded, files: [name, ...loaded.files] }, document };
}
