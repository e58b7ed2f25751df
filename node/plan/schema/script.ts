// Defines the keys of a plan that was made from a k6 script. Only the command line writes them, so the JSON Schema for
// editors leaves them out.

import { LIMITS } from "../defaults.ts";
import { isMap } from "../syntax/is-map.ts";
import { bad, good, shown } from "../syntax/read-result.ts";
import {
  type Schema,
  dictionary,
  flag,
  leaf,
  list,
  optional,
  readMatch,
  readText,
  struct,
} from "../syntax/schema-kit.ts";
import { METRIC_NAME } from "../syntax/thresholds.ts";
import { positiveDuration } from "./expect.ts";

function texts(description: string, maxEntries: number, maxLength: number): Schema {
  const value = leaf(readText(maxLength, 0), { type: "string" }, description);
  return dictionary(description, readText(LIMITS.keyLength), value, { max: maxEntries });
}

const ENV = texts("The variables of `__ENV`.", LIMITS.variables, LIMITS.textBytes);
const FEATURE = leaf(readText(LIMITS.nameLength), { type: "string" }, "The name of a feature.");

export const SCRIPT = struct("The k6 script whose functions the scenarios run.", {
  bundle: leaf(readText(LIMITS.keyLength), { type: "string" }, "The entry of `files` that holds the compiled script."),
  env: optional(ENV),
  setupTimeout: optional(positiveDuration("The time limit of setup, if the script has one.")),
  teardownTimeout: optional(positiveDuration("The time limit of teardown, if the script has one.")),
  samples: optional(flag("If true, the agents keep every sample for the command that follows the run.")),
  metrics: optional(
    dictionary(
      "Maps the name of each custom metric to its type.",
      readMatch(METRIC_NAME, "1 to 128 letters, digits or _, not starting with a digit"),
      leaf(readMatch(/^(counter|gauge|rate|trend)$/, "counter, gauge, rate or trend"), {}, "The type of the metric."),
      { max: LIMITS.customMetrics },
    ),
  ),
  uses: optional(list("Has no effect. Earlier releases wrote it.", FEATURE, 1, LIMITS.variables)),
  levelTwo: optional(leaf(readText(LIMITS.textBytes), { type: "string" }, "Has no effect. Earlier releases wrote it.")),
  options: optional(
    leaf(
      (input) => (isMap(input) ? good(input) : bad(`must be a map, but is ${shown(input)}`)),
      { type: "object" },
      "The script's options under k6's names.",
    ),
  ),
});

/** The keys that a k6 script's scenario has instead of steps. Its tags are plain text, and k6 allows any name. */
export const SCRIPT_SCENARIO = {
  exec: leaf(readText(LIMITS.nameLength), { type: "string" }, "The exported function that an iteration calls."),
  env: optional(ENV),
  tags: optional(texts("Tags for all results of the scenario.", LIMITS.scriptTags, LIMITS.keyLength)),
};
