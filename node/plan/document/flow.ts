// Defines the schema of a flow, which is a list of steps, and of the defaults for its steps.

import { createRequire } from "node:module";
import { LIMITS } from "../defaults.ts";
import { PROTOCOLS, definitionOf, stepSchemas } from "../protocols/protocols.ts";
import { HTTP } from "../schema/http.ts";
import { AUTH, QUERY } from "../schema/parameters.ts";
import { COMMON_KEYS, headers } from "../schema/step.ts";
import type { Problem } from "../syntax/diagnostics.ts";
import { isMap } from "../syntax/is-map.ts";
import { type Schema, choice, list, optional, recursive, struct } from "../syntax/schema-kit.ts";
import { CONTROL_KEYS, controlKeyOf, flowsOfDocument, writtenStepsIn } from "../syntax/step-tree.ts";
import { nearest } from "../syntax/suggest.ts";

const require = createRequire(import.meta.url);

const DESCRIPTION = "An HTTP request, a gRPC call, a message, a pause, or a step that controls others.";
let control: Readonly<Record<string, Schema>> | undefined;

/** Loads the schemas of control steps (`loop`, `if` and so on) lazily, when a plan first uses such a step. */
function controlSchemas(): Readonly<Record<string, Schema>> {
  const { controlSteps } = require("./control.ts") as typeof import("./control.ts");
  return (control ??= controlSteps(recursive(DESCRIPTION, () => STEP)));
}

function schemaOf(step: Record<string, unknown>): Schema {
  const key = controlKeyOf(step);
  if (key !== null) return controlSchemas()[key]!;
  const definition = definitionOf(step);
  if (definition !== null) return definition.schema;
  // If a key looks like a misspelt control key such as `loop`, validate the step as that kind, not as a request.
  const meant = Object.keys(step).map((each) => nearest(each, [...CONTROL_KEYS, ...PROTOCOLS.http.keys]));
  const near = CONTROL_KEYS.find((each) => each !== "set" && meant.includes(each));
  return controlSchemas()[near ?? (Object.hasOwn(step, "else") ? "if" : "")] ?? PROTOCOLS.http.schema;
}

const STEP: Schema = choice(
  DESCRIPTION,
  () => [...stepSchemas(), ...Object.values(controlSchemas())],
  (input) => (isMap(input) ? schemaOf(input) : PROTOCOLS.http.schema),
);

export function steps(description: string): Schema {
  return list(description, STEP, 1, LIMITS.steps);
}

export const FLOW = steps("The steps of one iteration, in order. At least one step must send something.");

const DEFAULT_KEYS = {
  headers: optional(headers("Headers for every HTTP request that does not set them itself.")),
  query: optional(QUERY),
  auth: optional(AUTH),
  timeout: COMMON_KEYS.timeout,
  failOn: COMMON_KEYS.failOn,
};

export const SCENARIO_DEFAULTS = struct("Defaults for the scenario's steps. They win over the plan's.", DEFAULT_KEYS);
export const PLAN_DEFAULTS = struct("Keys that every step gets unless it has its own.", {
  ...DEFAULT_KEYS,
  http: optional(HTTP),
});

/** Counts the steps before any of them is validated, so that a plan with too many is refused at once. */
export function excessSteps(document: Record<string, unknown>): Problem[] {
  let requests = 0;
  for (const flow of flowsOfDocument(document)) {
    const all = [...writtenStepsIn(flow)];
    const count = Math.max(all.length, flow[1].length);
    if (count > LIMITS.steps) {
      const message = `must have at most ${LIMITS.steps} steps, but has ${count}; split the plan`;
      return [{ path: flow[0], message, atKey: true }];
    }
    requests += all.filter(([, step]) => controlKeyOf(step) === null).length;
  }
  if (requests <= LIMITS.requests) return [];
  const message = `must have at most ${LIMITS.requests} requests in total, but have ${requests}; split the plan`;
  return [{ path: ["scenarios"], message, atKey: true }];
}
