// Schema of a flow: the steps of one iteration.

import { LIMITS } from "../defaults.ts";
import { type Read, bad } from "../syntax/read-result.ts";
import { type Schema, choice, isMap, leaf, list, struct } from "../syntax/schema-kit.ts";
import { DURATION_PATTERN, readDuration, readPositiveDuration } from "../syntax/units.ts";
import { CALL } from "./grpc.ts";
import { PUBLISH, SEND } from "./message.ts";
import { REQUEST } from "./request.ts";

/** Bare numbers are milliseconds elsewhere, as in k6's options; but what pauses in k6 and Artillery takes seconds. */
function pause(description: string, read: (input: unknown) => Read<unknown>): Schema {
  const check = (input: unknown): Read<unknown> =>
    typeof input === "number" ? bad(`must have a unit: ${input}s or ${input}ms`) : read(input);
  return leaf(check, { type: "string", pattern: DURATION_PATTERN }, description);
}

const thinkTime = pause("pause of the virtual user, such as 2s", readPositiveDuration);
const thinkRange = struct("pause, equally likely anywhere from min to max", {
  min: pause("shortest pause", readDuration),
  max: pause("longest pause", readPositiveDuration),
});
const THINK = struct("a pause", {
  think: choice("pause of the virtual user: a duration, or { min, max }", [thinkTime, thinkRange], (input) =>
    isMap(input) ? thinkRange : thinkTime,
  ),
});

/** By the key that only they have. */
const KINDS = { think: THINK, grpc: CALL, send: SEND, publish: PUBLISH } as const;

const STEP = choice("a request, a gRPC call, a message or a pause", [REQUEST, ...Object.values(KINDS)], (input) => {
  const key = isMap(input) ? Object.keys(KINDS).find((each) => Object.hasOwn(input, each)) : undefined;
  return key === undefined ? REQUEST : KINDS[key as keyof typeof KINDS];
});

export const FLOW = list("the steps of one iteration, in order; at least one is a request", STEP, 1, LIMITS.steps);
