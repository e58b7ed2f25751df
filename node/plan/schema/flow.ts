// Defines the schema of a flow, which is the list of steps in one iteration.

import { LIMITS } from "../defaults.ts";
import { type Read, bad } from "../syntax/read-result.ts";
import { type Schema, choice, isMap, leaf, list, struct } from "../syntax/schema-kit.ts";
import { DURATION_PATTERN, readDuration, readPositiveDuration } from "../syntax/units.ts";
import { CALL } from "./grpc.ts";
import { PUBLISH, SEND } from "./message.ts";
import { REQUEST } from "./request.ts";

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

/** The step types other than HTTP requests, indexed by the key that identifies each type. */
const KINDS = { think: THINK, grpc: CALL, send: SEND, publish: PUBLISH } as const;

const STEP = choice(
  "An HTTP request, a gRPC call, a message or a pause.",
  [REQUEST, ...Object.values(KINDS)],
  (input) => {
    const key = isMap(input) ? Object.keys(KINDS).find((each) => Object.hasOwn(input, each)) : undefined;
    return key === undefined ? REQUEST : KINDS[key as keyof typeof KINDS];
  },
);

export const FLOW = list(
  "The steps of one iteration, in order. At least one step must send something.",
  STEP,
  1,
  LIMITS.steps,
);
