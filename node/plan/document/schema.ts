// Defines the schema of a plan: its keys and the values that each may hold. Rules that span several keys are checked in
// normalise.ts. The descriptions also appear in docs/plans.md, which reads a final "Default: …" sentence into a column.

import { LIMITS } from "../defaults.ts";
import { MQTT_LOGIN } from "../protocols/mqtt.ts";
import { SCHEMES, readTarget } from "../protocols/protocols.ts";
import { readDescriptor } from "../schema/descriptor.ts";
import { duration, positiveDuration, readIdentifier } from "../schema/expect.ts";
import { HTTP } from "../schema/http.ts";
import { tags } from "../schema/tags.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import {
  type Schema,
  choice,
  dictionary,
  isMap,
  leaf,
  list,
  optional,
  readInteger,
  readMatch,
  readText,
  struct,
} from "../syntax/schema-kit.ts";
import { didYouMean } from "../syntax/suggest.ts";
import { RATE_PATTERN, readRate } from "../syntax/units.ts";
import { FLOW } from "./flow.ts";

const NAME = /^[A-Za-z0-9._-]{1,64}$/;
const readName = readMatch(NAME, "1 to 64 letters, digits, '.', '_' or '-'");

function integer(description: string, min: number, max: number): Schema {
  return leaf(readInteger(min, max), { type: "integer", minimum: min, maximum: max }, description);
}

const rateJson = {
  anyOf: [
    { type: "string", pattern: RATE_PATTERN },
    { type: "number", minimum: 0 },
  ],
};

function rate(description: string, readPlanRate: (input: unknown) => Read<unknown> = readRate): Schema {
  return leaf(readPlanRate, rateJson, description);
}

function readPositiveRate(input: unknown): Read<unknown> {
  const read = readRate(input);
  return read.ok && read.value.amount === 0 ? bad(`must be above 0, but is ${shown(input)}`) : read;
}

function readWeight(input: unknown): Read<unknown> {
  if (input === 1) return good(input);
  return bad(
    `must be 1, but is ${shown(input)}: every scenario has its own rate; set that instead and leave weight out`,
  );
}

const COMMON = {
  startTime: optional(duration("When the scenario starts, counted from the start of the run. Default: `0s`.")),
  gracefulStop: optional(
    duration(
      "How long iterations in flight may continue after the scenario ends, before they are interrupted. Default: " +
        "`30s`.",
    ),
  ),
  http: optional(HTTP),
  mqtt: optional(MQTT_LOGIN),
  tags: optional(tags("Tags for the results of all steps. The values are templates, and a step's own tag wins.")),
  weight: optional(
    leaf(readWeight, { const: 1 }, "Only 1 is accepted. Scenarios are not weighted, because each has its own rate."),
  ),
  flow: FLOW,
};

const TIME_UNIT = optional(positiveDuration("The period that rates without their own unit refer to. Default: `1s`."));
const VUS = integer("The number of VUs across the whole swarm.", 1, LIMITS.vus);
const ARRIVAL_VUS = {
  preAllocatedVUs: optional(
    integer(
      "Accepted for compatibility with k6 and has no effect, because VUs are created on demand. It must not " +
        "exceed `maxVUs`.",
      0,
      LIMITS.vus,
    ),
  ),
  maxVUs: optional(
    integer(
      "The maximum number of iterations in flight across the whole swarm. Every load thread gets at least one. " +
        "Default: as many as the agents can hold.",
      1,
      LIMITS.vus,
    ),
  ),
  connections: optional(
    integer(
      "For flows with messages: the number of connections across the whole swarm. They take turns, so each has " +
        "the same rate. It replaces `maxVUs`.",
      1,
      LIMITS.vus,
    ),
  ),
};

function stages(description: string, target: Schema): Schema {
  const stage = struct("One stage of a ramp.", {
    duration: duration("The length of the stage. `0s` jumps straight to the target."),
    target,
  });
  return list(description, stage, 1, LIMITS.stages);
}

function kind(name: string): Schema {
  return leaf(
    (input) => (input === name ? good(input) : bad(`must be ${name}`)),
    { const: name },
    `Selects the ${name} executor.`,
  );
}

const ITERATIONS = {
  vus: VUS,
  maxDuration: optional(
    positiveDuration("The scenario ends after this time even if iterations remain. Default: `10m`."),
  ),
};

const EXECUTORS: Readonly<Record<string, Schema>> = {
  "constant-arrival-rate": struct("Starts iterations at a fixed rate, regardless of how fast the target responds.", {
    executor: kind("constant-arrival-rate"),
    rate: rate(
      "The number of iterations that the whole swarm starts per `timeUnit`, such as 600 or 600/s.",
      readPositiveRate,
    ),
    timeUnit: TIME_UNIT,
    duration: positiveDuration("How long the scenario lasts, such as 30s."),
    ...ARRIVAL_VUS,
    ...COMMON,
  }),
  "ramping-arrival-rate": struct("Starts iterations at a rate that changes linearly within each stage.", {
    executor: kind("ramping-arrival-rate"),
    startRate: optional(rate("The rate at the start of the first stage. Default: `0`.")),
    timeUnit: TIME_UNIT,
    stages: stages(
      "The stages in order. Each ramps linearly to its target rate.",
      rate("The rate of the whole swarm at the end of the stage."),
    ),
    ...ARRIVAL_VUS,
    ...COMMON,
  }),
  "constant-vus": struct("Runs a fixed number of VUs, each of which starts an iteration when its previous one ends.", {
    executor: kind("constant-vus"),
    vus: VUS,
    duration: positiveDuration("How long the scenario lasts, such as 30s."),
    ...COMMON,
  }),
  "ramping-vus": struct("Runs a number of VUs that changes linearly within each stage.", {
    executor: kind("ramping-vus"),
    startVUs: optional(integer("The number of VUs at the start of the first stage. Default: `1`.", 0, LIMITS.vus)),
    stages: stages(
      "The stages in order. Each ramps linearly to its target number of VUs.",
      integer("The number of VUs across the whole swarm at the end of the stage.", 0, LIMITS.vus),
    ),
    gracefulRampDown: optional(
      duration("How long a VU that is removed by a ramp-down may continue its iteration. Default: `30s`."),
    ),
    ...COMMON,
  }),
  "shared-iterations": struct("Runs a fixed total number of iterations, which the VUs share.", {
    executor: kind("shared-iterations"),
    iterations: integer(
      "The total number of iterations across the whole swarm. It must be at least `vus`.",
      1,
      LIMITS.iterations,
    ),
    ...ITERATIONS,
    ...COMMON,
  }),
  "per-vu-iterations": struct("Runs a fixed number of iterations on every VU.", {
    executor: kind("per-vu-iterations"),
    iterations: integer("The number of iterations that each VU runs.", 1, LIMITS.iterations),
    ...ITERATIONS,
    ...COMMON,
  }),
};

function readExecutor(input: unknown): Read<unknown> {
  const names = Object.keys(EXECUTORS);
  if (typeof input === "string" && names.includes(input)) return good(input);
  const hint = typeof input === "string" ? didYouMean(input, names) : "";
  return bad(`must be one of ${names.join(", ")}, but is ${shown(input)}${hint}`);
}

/** The option keys of all executors together. */
const OPTIONS = [
  "rate",
  "timeUnit",
  "duration",
  "startRate",
  "stages",
  "preAllocatedVUs",
  "maxVUs",
  "connections",
  "vus",
  "startVUs",
  "gracefulRampDown",
  "iterations",
  "maxDuration",
];

/** The schema for a scenario whose executor is missing or unknown. It accepts the options of every executor. */
const ANY_SCENARIO = struct("A scenario.", {
  executor: leaf(
    readExecutor,
    { enum: Object.keys(EXECUTORS) },
    `How iterations are scheduled: ${Object.keys(EXECUTORS).join(", ")}.`,
  ),
  ...Object.fromEntries(OPTIONS.map((key) => [key, optional(leaf(good, {}, key))])),
  ...COMMON,
});

const SCENARIO = choice("A flow of steps and the schedule on which it runs.", Object.values(EXECUTORS), (input) => {
  const name = isMap(input) ? input["executor"] : null;
  return (typeof name === "string" && Object.hasOwn(EXECUTORS, name) ? EXECUTORS[name] : null) ?? ANY_SCENARIO;
});

const SCHEME_NAMES = Array.from(SCHEMES.keys(), (scheme) => scheme.slice(0, -1));
const TARGET = leaf(
  readTarget,
  { type: "string", format: "uri" },
  "An origin such as http://127.0.0.1:8080. The scheme is " +
    `${SCHEME_NAMES.slice(0, -1).join(", ")} or ${SCHEME_NAMES.at(-1)}. The first ` +
    "HTTP target may have a base path, such as http://127.0.0.1:8080/api.",
);
const TARGETS = list("A list of origins. Relative URLs resolve against the first.", TARGET, 1, LIMITS.targets);

const FIELD = leaf(readIdentifier, { type: "string" }, "The name of a column. Templates use it as `{{ name }}`.");
const CSV = struct("A table in a CSV file. The command that runs or publishes the plan reads the file.", {
  csv: leaf(
    readText(1_000),
    { type: "string", minLength: 1 },
    "The path of a CSV file, relative to the plan. Its header names the columns.",
  ),
});
const INLINE = struct("A table whose rows are written in the plan.", {
  fields: list("The names of the columns, which become template variables.", FIELD, 1, LIMITS.fields),
  rows: leaf(
    (input) => (Array.isArray(input) ? good(input) : bad(`must be a list of rows, but is ${shown(input)}`)),
    {
      type: "array",
      minItems: 1,
      maxItems: LIMITS.rows,
      items: { type: "array", items: { type: ["string", "number", "boolean"] } },
    },
    "The rows. Each row is a list with one value for each field.",
  ),
});

const PROTO = leaf(
  readText(1_000),
  { type: "string", minLength: 1 },
  "The path of a .proto file, relative to the plan.",
);
const PROTO_PATHS = list("The paths of .proto files, relative to the plan.", PROTO, 1, LIMITS.protos);
const DESCRIPTOR = leaf(
  readDescriptor,
  { type: "object", required: ["nested"] },
  "The types from the .proto files, as `loadswarm publish` embeds them in the plan.",
);

const EXPRESSION = leaf(readText(200), { type: "string" }, "An expression in k6's syntax, such as `p(95)<200`.");
const ABORTING = struct("A threshold that can abort the run.", {
  threshold: EXPRESSION,
  abortOnFail: optional(
    leaf(
      (input) => (typeof input === "boolean" ? good(input) : bad(`must be true or false, but is ${shown(input)}`)),
      { type: "boolean" },
      "If true, the run is aborted as soon as the threshold fails. Default: `false`.",
    ),
  ),
  delayAbortEval: optional(
    duration("How long after the start of the run the threshold may first abort it. Default: `0s`."),
  ),
});
const THRESHOLD = choice(
  "An expression, or `{ threshold, abortOnFail, delayAbortEval }`.",
  [EXPRESSION, ABORTING],
  (input) => (isMap(input) ? ABORTING : EXPRESSION),
);

export const PLAN: Schema = struct("A loadswarm test plan.", {
  name: leaf(
    readName,
    { type: "string", pattern: NAME.source },
    "The name of the plan: 1 to 64 letters, digits, dots, underscores or hyphens.",
  ),
  target: optional(
    choice(
      "The origin that the plan sends load to, or a list of origins. No other origin is contacted. A path " +
        "after the origin is put before the steps' paths. `--target` replaces it. Default: the " +
        "value of `--target-url`.",
      [TARGET, TARGETS],
      (input) => (Array.isArray(input) ? TARGETS : TARGET),
    ),
  ),
  start: optional(
    struct("The conditions for starting the run.", {
      minAgents: optional(
        integer("The run waits until the swarm has this many agents. Default: `1`.", 1, LIMITS.minAgents),
      ),
      delay: optional(duration("An extra wait between publishing the plan and starting the run. Default: `0s`.")),
    }),
  ),
  onMinority: optional(
    leaf(
      readMatch(/^(stop|hold)$/, "stop or hold"),
      { enum: ["stop", "hold"] },
      "What an agent does when it cannot reach a majority of the swarm. `stop` stops its load. `hold` keeps its " +
        "share, so the planned rate may be exceeded. Default: `stop`.",
    ),
  ),
  precision: optional(
    leaf(
      readMatch(/^(normal|high)$/, "normal or high"),
      { enum: ["normal", "high"] },
      "How precisely iterations start. `normal` is accurate to about 1 ms. `high` is accurate to about 0.2 ms and " +
        "costs each agent another 0.2 of a core. Default: `normal`.",
    ),
  ),
  scenarios: dictionary(
    "Maps a name to a scenario. All scenarios run concurrently, each from its `startTime`.",
    readName,
    SCENARIO,
    {
      min: 1,
      max: LIMITS.scenarios,
    },
  ),
  data: optional(
    dictionary(
      "Maps a name to a data table. The columns become template variables, and each iteration uses one row.",
      readName,
      choice("A data table: `{ csv }` or `{ fields, rows }`.", [CSV, INLINE], (input) =>
        isMap(input) && Object.hasOwn(input, "csv") ? CSV : INLINE,
      ),
      { max: 100 },
    ),
  ),
  protos: optional(
    choice(
      "The .proto files that define the plan's gRPC methods. Imports are resolved next to these files and next to " +
        "the plan.",
      [PROTO, PROTO_PATHS, DESCRIPTOR],
      (input) => (Array.isArray(input) ? PROTO_PATHS : isMap(input) ? DESCRIPTOR : PROTO),
    ),
  ),
  thresholds: optional(
    dictionary(
      "Maps a metric, such as `http_reqs` or `http_reqs{name:search}`, to the expressions that must hold for the " +
        "run to pass.",
      readText(LIMITS.nameLength + 200),
      list("The expressions that must hold.", THRESHOLD, 1, LIMITS.thresholds),
      { max: LIMITS.thresholds },
    ),
  ),
  $schema: optional(
    leaf(readText(1_000), { type: "string" }, "Where an editor finds the JSON Schema. It has no effect on the test."),
  ),
});
