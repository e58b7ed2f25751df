// Defines the schema of a flow, which is the list of steps in one iteration.

import { LIMITS } from "../defaults.ts";
import { DEFINITIONS, PROTOCOLS, definitionOf } from "../protocols/protocols.ts";
import type { Problem } from "../syntax/diagnostics.ts";
import { type Read, bad } from "../syntax/read-result.ts";
import { type Schema, choice, isMap, leaf, list, struct } from "../syntax/schema-kit.ts";
import { DURATION_PATTERN, readDuration, readPositiveDuration } from "../syntax/units.ts";

/**
 * Defines a think time, which must have a unit. A bare number would be ambiguous: it means milliseconds in k6's options
 * and elsewhere in a plan, but seconds in the pauses of k6 and Artillery.
 */
function pause(description: string, read: (input: unknown) => Read<unknown>): Schema {
  const check = (input: unknown): Read<unknown> =>
    typeof input === "number" ? bad(`must have a unit: ${input}s or ${input}ms`) : read(input);
  return leaf(check, { type: "string", pattern: DURATION_PATTERN }, description);
}

const thinkTime = pause("A fixed pause, such as 2s.", readPositiveDuration);
const thinkRange = struct("A pause that is drawn uniformly from min to max.", {
  min: pause("The shortest pause.", readDuration),
  max: pause("The longest pause.", readPositiveDuration),
});
const THINK = struct("A pause between two steps.", {
  think: choice(
    "How long the VU pauses: a duration with a unit, or `{ min, max }` for a uniformly random pause.",
    [thinkTime, thinkRange],
    (input) => (isMap(input) ? thinkRange : thinkTime),
  ),
});

const STEP = choice(
  "An HTTP request, a gRPC call, a message or a pause.",
  [...DEFINITIONS.map(({ schema }) => schema), THINK],
  (input) => {
    if (isMap(input) && Object.hasOwn(input, "think")) return THINK;
    return ((isMap(input) ? definitionOf(input) : null) ?? PROTOCOLS.http).schema;
  },
);

export const FLOW = list(
  "The steps of one iteration, in order. At least one step must send something.",
  STEP,
  1,
  LIMITS.steps,
);

/** Counts the steps before any of them is validated, so that a plan with too many is refused at once. */
export function excessSteps(scenarios: unknown): Problem[] {
  let requests = 0;
  for (const [name, scenario] of Object.entries(isMap(scenarios) ? scenarios : {})) {
    const flow: unknown[] = isMap(scenario) && Array.isArray(scenario["flow"]) ? scenario["flow"] : [];
    if (flow.length > LIMITS.steps) {
      const message = `must have at most ${LIMITS.steps} steps, but has ${flow.length}; split the plan`;
      return [{ path: ["scenarios", name, "flow"], message, atKey: true }];
    }
    requests += flow.filter((step) => isMap(step) && !Object.hasOwn(step, "think")).length;
  }
  if (requests <= LIMITS.requests) return [];
  const message = `must have at most ${LIMITS.requests} requests in total, but have ${requests}; split the plan`;
  return [{ path: ["scenarios"], message, atKey: true }];
}
