// The format of a plan that runs a locustfile.

import { KEYS } from "../../../plan/document/schema.ts";
import type { Format } from "../../../plan/format.ts";
import { struct } from "../../../plan/syntax/schema-kit.ts";
import { readLocust } from "./normalise.ts";
import { LOCUST } from "./schema.ts";
import { settingsOf } from "./types.ts";

const { name, target, start, onMinority, zones, observe, files, thresholds, env, backendHeader, $schema } = KEYS;
const keys = { name, target, start, onMinority, zones, locust: LOCUST, observe, files, thresholds, env, $schema };

export const format: Format = {
  schema: struct("A plan that runs a locustfile.", {
    ...keys,
    label: KEYS.label,
    factor: KEYS.factor,
    backendHeader,
    samples: KEYS.samples,
    warmUp: KEYS.warmUp,
  }),
  target: "optional",
  own: {
    key: "locust",
    settings: ["host", "users", "spawnRate", "duration", "options", "env"],
    durations: ["duration", "stopTimeout"],
    read: readLocust,
    filesOf: (plan) => settingsOf(plan).files.map((file) => [file, ["locust", "file"]]),
  },
};
