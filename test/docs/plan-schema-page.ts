// Generates the JSON Schema of plans (draft 2020-12) from the schema that the parser itself uses.

import { toJsonSchema } from "@valibot/to-json-schema";
import type * as v from "valibot";
import { PLAN } from "../../node/plan/document/schema.ts";

export const FILE = "docs/plan.schema.json";

/** Text of docs/plan.schema.json as it should be. */
export function render(): string {
  const schema = toJsonSchema(PLAN as v.GenericSchema, {
    target: "draft-2020-12",
    // Raw checks cannot be converted, so each leaf carries its JSON Schema as metadata instead.
    ignoreActions: ["raw_check"],
  });
  const titled = { $schema: schema.$schema, title: "loadswarm plan", ...schema };
  return `${JSON.stringify(titled, null, 2)}\n`;
}
