// Defines the schema of a scenario: its executor, and what its iterations do.

import { LIMITS } from "../defaults.ts";
import { SCENARIO_SETTINGS } from "../protocols/protocols.ts";
import { duration, positiveDuration } from "../schema/expect.ts";
import { HTTP } from "../schema/http.ts";
import { SCRIPT_SCENARIO } from "../schema/script.ts";
import { tags } from "../schema/tags.ts";
import { FOREVER } from "../syntax/forever.ts";
import { isMap } from "../syntax/is-map.ts";
import { type Read, bad, good, shown } from "../syntax/read-result.ts";
import {
  type Entries,
  type Reader,
  type Schema,
  choice,
  integer,
  leaf,
  list,
  oneOf,
  optional,
  orList,
  readText,
  struct,
} from "../syntax/schema-kit.ts";
import { didYouMean } from "../syntax/suggest.ts";
import { RATE_PATTERN, readRate } from "../syntax/units.ts";
import { FLOW, SCENARIO_DEFAULTS, steps } from "./flow.ts";

const rateJson = {
  anyOf: [
    { type: "string", pattern: RATE_PATTERN },
    { type: "number", minimum: 0 },
  ],
};

function rate(description: string, readPlanRate: Reader = readRate): Schema {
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

const PREDECESSOR = leaf(readText(LIMITS.nameLength), { type: "string" }, "The name of a scenario.");

const TIMES = {
  startTime: optional(
    duration("When the scenario starts, counted from the start of the run or the end of `startAfter`. Default: `0s`."),
  ),
  startAfter: optional(
    orList(
      "The scenario starts when the last iteration of this scenario, or of all in a list, has ended on every agent.",
      PREDECESSOR,
      list("The names of scenarios.", PREDECESSOR, 1, LIMITS.scenarios),
    ),
  ),
  gracefulStop: optional(
    duration(
      "How long iterations in flight may continue after the scenario ends, before they are interrupted. Default: " +
        "`30s`.",
    ),
  ),
  http: optional(HTTP),
};

const WITH_FLOW = {
  ...TIMES,
  ...SCENARIO_SETTINGS,
  tags: optional(tags("Tags for the results of all steps. The values are templates, and a step's own tag wins.")),
  weight: optional(
    leaf(readWeight, { const: 1 }, "Only 1 is accepted. Scenarios are not weighted, because each has its own rate."),
  ),
  defaults: optional(SCENARIO_DEFAULTS),
  vuSetup: optional(
    steps("Steps that each VU runs once, before its first flow. Their variables and cookies last as long as the VU."),
  ),
  flow: FLOW,
};

const PACING = {
  pacing: optional(
    positiveDuration("A VU starts an iteration at most once in this time. Default: as soon as the previous one ends."),
  ),
};

const TIME_UNIT = optional(positiveDuration("The period that rates without their own unit refer to. Default: `1s`."));
const VUS = integer("The number of VUs across the whole swarm.", 1, LIMITS.vus);
const ARRIVAL_VUS = {
  lateLimit: optional(
    duration(
      "An arrival that has not started this long after its time is dropped. Until then, what a stall has delayed " +
        "starts at once. With `50ms`, no second exceeds the rate by more than 5 %. Default: `1s`.",
    ),
  ),
  preAllocatedVUs: optional(
    integer(
      "Has no effect outside a k6 script, because VUs are created on demand. It must not exceed `maxVUs`.",
      0,
      LIMITS.vus,
    ),
  ),
  maxVUs: optional(
    integer(
      "The maximum number of iterations in flight across the whole swarm. It can be exceeded if a stage has its own limit, or if it is too small to divide among the zones, because every load thread then gets at least one VU. " +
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

function orForever(finite: (description: string) => Schema, description: string): Schema {
  const [time, forever] = [finite(description), oneOf([FOREVER], "The run lasts until it is stopped.")];
  return choice(description, [time, forever], (input) => (input === FOREVER ? forever : time));
}

const DURATION = orForever(
  positiveDuration,
  "How long the scenario lasts, such as 30s, or `forever` until the run is stopped.",
);

const ARRIVAL_STAGE = {
  maxVUs: optional(integer("During this stage, no iteration starts while this many are in flight.", 1, LIMITS.vus)),
  arrivals: optional(
    oneOf(["uniform", "poisson"], "With `poisson`, the same number arrive at random intervals. Default: `uniform`."),
  ),
};

function stages(description: string, target: Schema, more: Entries = {}): Schema {
  const stage = struct("One stage of a ramp.", {
    duration: orForever(
      duration,
      "The length of the stage. `0s` jumps straight to the target, and `forever` holds it until the run is stopped.",
    ),
    target,
    ...more,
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

function arrivalExecutors(common: Entries): Entries {
  return {
    "constant-arrival-rate": struct("Starts iterations at a fixed rate, regardless of how fast the target responds.", {
      executor: kind("constant-arrival-rate"),
      rate: rate(
        "The number of iterations that the whole swarm starts per `timeUnit`, such as 600 or 600/s.",
        readPositiveRate,
      ),
      timeUnit: TIME_UNIT,
      duration: DURATION,
      arrivals: ARRIVAL_STAGE.arrivals,
      ...ARRIVAL_VUS,
      ...common,
    }),
    "ramping-arrival-rate": struct("Starts iterations at a rate that changes linearly within each stage.", {
      executor: kind("ramping-arrival-rate"),
      startRate: optional(rate("The rate at the start of the first stage. Default: `0`.")),
      timeUnit: TIME_UNIT,
      stages: stages(
        "The stages in order. Each ramps linearly to its target rate.",
        rate("The rate of the whole swarm at the end of the stage."),
        ARRIVAL_STAGE,
      ),
      ...ARRIVAL_VUS,
      ...common,
    }),
  };
}

function vuExecutors(common: Entries): Entries {
  return {
    "constant-vus": struct(
      "Runs a fixed number of VUs, each of which starts an iteration when its previous one ends.",
      {
        executor: kind("constant-vus"),
        vus: VUS,
        duration: DURATION,
        ...PACING,
        ...common,
      },
    ),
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
      ...PACING,
      ...common,
    }),
    "shared-iterations": struct("Runs a fixed total number of iterations, which the VUs share.", {
      executor: kind("shared-iterations"),
      iterations: integer(
        "The total number of iterations across the whole swarm. It must be at least `vus`.",
        1,
        LIMITS.iterations,
      ),
      ...ITERATIONS,
      ...PACING,
      ...common,
    }),
    "per-vu-iterations": struct("Runs a fixed number of iterations on every VU.", {
      executor: kind("per-vu-iterations"),
      iterations: integer("The number of iterations that each VU runs.", 1, LIMITS.iterations),
      ...ITERATIONS,
      ...PACING,
      ...common,
    }),
  };
}

function readExecutor(input: unknown, names: readonly string[]): Read<unknown> {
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
  "pacing",
];

/** Returns the schema of a scenario that has the keys `common` beside those of its executor. */
function scenario(common: Entries): Schema {
  const executors = { ...arrivalExecutors(common), ...vuExecutors(common) };
  const names = Object.keys(executors);
  // The fallback for a missing or unknown `executor`. It accepts any executor's options, to avoid follow-up errors.
  const any = struct("A scenario.", {
    executor: leaf(
      (input) => readExecutor(input, names),
      { enum: names },
      `How iterations are scheduled: ${names.join(", ")}.`,
    ),
    ...Object.fromEntries(OPTIONS.map((key) => [key, optional(leaf(good, {}, key))])),
    ...common,
  });
  return choice("A flow of steps and the schedule on which it runs.", Object.values(executors), (input) => {
    const name = isMap(input) ? input["executor"] : null;
    return (typeof name === "string" && Object.hasOwn(executors, name) ? executors[name] : null) ?? any;
  });
}

export const SCENARIO = scenario(WITH_FLOW);
export const SCENARIO_OF_SCRIPT = scenario({ ...TIMES, ...SCRIPT_SCENARIO });
