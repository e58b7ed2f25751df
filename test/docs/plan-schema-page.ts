// Generates the JSON Schema of plans (draft 2020-12) from the schema that the parser itself uses.

import { toJsonSchema } from "@valibot/to-json-schema";
import * as v from "valibot";
import { PLAN } from "../../node/plan/document/schema.ts";
import { LOCUST } from "../../node/tools/locust/plan/schema.ts";

export const FILE = "docs/plan.schema.json";

/** Text of docs/plan.schema.json as it should be. */
export function render(): string {
  // Both are converted at once, so that they share one numbering of definitions.
  const { $schema, $defs, properties } = toJsonSchema(v.object({ plan: PLAN, locust: LOCUST }), {
    target: "draft-2020-12",
    // Raw checks cannot be converted, so each leaf carries its JSON Schema as metadata instead.
    ignoreActions: ["raw_check"],
  });
  const { plan, locust } = properties;
  const titled = {
    $schema,
    title: "loadswarm plan",
    ...plan,
    properties: { ...plan.properties, locust },
    required: plan.required.filter((key) => key !== "scenarios"),
    oneOf: [{ required: ["scenarios"] }, { required: ["locust"] }],
    $defs,
  };
  return `${JSON.stringify(titled, null, 2)}\n`;
}
