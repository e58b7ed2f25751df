// Defines the schema of the steps that send nothing themselves: pauses, choices, loops, conditions and groups.

import { LIMITS } from "../defaults.ts";
import { readIdentifier } from "../schema/expect.ts";
import { expression } from "../schema/matcher.ts";
import { readTemplate, readTemplatesWithin } from "../schema/step.ts";
import { readTagValue } from "../schema/tags.ts";
import { isMap } from "../syntax/is-map.ts";
import { type Read, bad, shown } from "../syntax/read-result.ts";
import {
  type Reader,
  type Schema,
  atMostOne,
  choice,
  dictionary,
  integer,
  leaf,
  list,
  oneOf,
  optional,
  present,
  readNumber,
  readText,
  struct,
} from "../syntax/schema-kit.ts";
import { DURATION_PATTERN, readDuration, readPositiveDuration } from "../syntax/units.ts";

/**
 * Defines a think time, which must have a unit. A bare number would be ambiguous: it means milliseconds in k6's options
 * and elsewhere in a plan, but seconds in the pauses of k6 and Artillery.
 */
function pause(description: string, read: Reader): Schema {
  const check = (input: unknown): Read<unknown> =>
    typeof input === "number" ? bad(`must have a unit: ${input}s or ${input}ms`) : read(input);
  return leaf(check, { type: "string", pattern: DURATION_PATTERN }, description);
}

const thinkTime = pause("A fixed pause, such as 2s.", readPositiveDuration);
const thinkRange = struct("A pause that is drawn uniformly from min to max.", {
  min: pause("The shortest pause.", readDuration),
  max: pause("The longest pause.", readPositiveDuration),
});
const thinkTemplate = leaf(
  readTemplate(LIMITS.textBytes),
  { type: "string", pattern: "\\{\\{" },
  "A pause such as `{{ wait }}s`.",
);
const THINK = struct("A pause between two steps.", {
  think: choice(
    "How long the VU pauses: a duration with a unit, `{ min, max }` for a uniformly random pause, or a template " +
      "such as `{{ wait }}s`. The iteration fails if the template gives no duration with a unit.",
    [thinkTime, thinkRange, thinkTemplate],
    (input) => (isMap(input) ? thinkRange : String(input).includes("{{") ? thinkTemplate : thinkTime),
  ),
});

const ROUNDS = integer("A number of rounds.", 0, LIMITS.loopRounds);
const ROUND_RANGE = struct(
  "A number of rounds that is drawn uniformly.",
  { min: ROUNDS, max: ROUNDS },
  ({ min, max }) => (Number(min) > Number(max) ? ["must have a min that is at most its max"] : []),
);
const COMPUTED = expression("An expression.");
const ELEMENTS = leaf(
  (input) =>
    Array.isArray(input)
      ? readTemplatesWithin(input)
      : bad(`must be a list or the name of one, but is ${shown(input)}`),
  { type: "array" },
  "A list whose strings are templates.",
);

function variable(description: string): Schema {
  return optional(leaf(readIdentifier, { type: "string" }, description));
}

function checkLoop(input: Record<string, unknown>): string[] {
  const has = (...keys: string[]): boolean => present(input, keys).length > 0;
  if (!has("count", "over", "while", "until")) return ["must have count, over, while or until"];
  return [
    ...atMostOne(["count", "over"])(input),
    ...(has("count", "over", "max") ? [] : ["must have max, the most rounds that it may take, so that it always ends"]),
    ...(has("as") && !has("over")
      ? ["has as, which names the element of over; index names the number of the round"]
      : []),
    ...(has("as") && input["as"] === input["index"] ? ["must have different names for as and index"] : []),
  ];
}

const LOOP = struct(
  "How often `flow` runs. The loop ends as soon as any of its keys says so.",
  {
    count: optional(
      choice(
        "The number of rounds: an integer, `{ min, max }` for a random one, or an expression.",
        [ROUNDS, ROUND_RANGE, COMPUTED],
        (input) => (isMap(input) ? ROUND_RANGE : typeof input === "string" ? COMPUTED : ROUNDS),
      ),
    ),
    over: optional(
      choice(
        "A list, or an expression that gives one. There is one round for each element.",
        [ELEMENTS, COMPUTED],
        (input) => (typeof input === "string" ? COMPUTED : ELEMENTS),
      ),
    ),
    while: optional(expression("A condition that must hold before each round.")),
    until: optional(expression("A condition that ends the loop if it holds after a round.")),
    max: optional(
      integer("The most rounds. It is required unless the loop has `count` or `over`.", 1, LIMITS.loopRounds),
    ),
    as: variable("The variable for the element of `over`."),
    index: variable("The variable for the number of the round, from 0."),
  },
  checkLoop,
);

function readGroup(input: unknown): Read<unknown> {
  const text = readText(LIMITS.tagValueLength)(input);
  if (text.ok && text.value.includes("{{")) return bad("must not use a variable; write that under tags on the steps");
  return text.ok ? readTagValue(input) : text;
}

/** Returns the schema of each kind of control step, by its key, such as `loop`. `step` is the schema of nested steps. */
export function controlSteps(step: Schema): Readonly<Record<string, Schema>> {
  const flow = (description: string, min = 1): Schema => list(description, step, min, LIMITS.steps);
  const branch = struct("One of the flows to choose from.", {
    weight: optional(
      leaf(
        readNumber(0, 1e9),
        { type: "number", minimum: 0 },
        "The share of this branch, relative to the others. Default: `1`.",
      ),
    ),
    flow: flow("The steps of this branch. An empty list does nothing.", 0),
  });
  return {
    think: THINK,
    choose: struct("Runs one of several flows, in proportion to their weights.", {
      choose: list("The branches, each with `weight` and `flow`.", branch, 1, LIMITS.branches),
      per: optional(
        oneOf(
          ["visit", "vu"],
          "With `vu`, a VU takes the same branch every time, which makes user classes. Default: `visit`.",
        ),
      ),
    }),
    loop: struct("Runs a flow repeatedly.", { loop: LOOP, flow: flow("The steps of one round.") }),
    if: struct("Runs a flow if a condition holds.", {
      if: expression("The condition, such as `id != 2`."),
      flow: flow("The steps that run if the condition holds."),
      else: optional(flow("The steps that run otherwise.")),
    }),
    group: struct("Gives its steps the tag `group`.", {
      group: leaf(readGroup, { type: "string", minLength: 1 }, "The name of the group."),
      flow: flow("The steps of the group."),
    }),
    parallel: struct("Runs steps at the same time, and waits for all of them.", {
      parallel: list("The steps that start together.", step, 1, LIMITS.branches),
    }),
    set: struct("Sets variables.", {
      set: dictionary(
        "Maps a variable name to its new value. They are set in order.",
        readIdentifier,
        leaf(readTemplatesWithin, {}, "A value of any shape, whose strings are templates."),
        { min: 1, max: 1_000 },
      ),
    }),
    fail: struct("Ends the iteration as failed.", {
      fail: leaf(readText(LIMITS.nameLength), { type: "string", minLength: 1 }, "The reason, as the summary shows it."),
    }),
  };
}
