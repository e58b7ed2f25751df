// Converts an Artillery flow (a list of steps), including its `loop`, `parallel` and `think` steps.

import { LIMITS } from "../../../plan/defaults.ts";
import { METHODS } from "../../../plan/protocols/http.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";
import { durationMsOf } from "../plan/names.ts";
import { type Values, durationText, listOf, numberOf } from "../plan/values.ts";
import { capturedNames } from "./captures.ts";
import type { FlowContext } from "./context.ts";
import type { Place } from "./notes.ts";
import { requestOf } from "./request.ts";
import type { Value } from "./scope.ts";
import { expressionOf, grouped, hasTemplate, jsonValue, setting, variableOf } from "./templates.ts";

/** Converts a step that sends something. Returns null if the engine has no such step. */
type Sender = (key: string, written: unknown, context: FlowContext, at: Place) => Values[] | null;

interface Engine {
  /** The steps to insert before the flow, such as a step that opens a WebSocket. */
  readonly opening: readonly Values[];
  readonly send: Sender;
}

export const LOOP_KEYS = ["loop", "count", "over", "whileTrue", "loopValue", "loopElement"];
export const NEVER_ENDS =
  "never ends under Artillery; here its users are stopped at the end of the scenario's gracefulStop";

const HTTP: Engine = {
  opening: [],
  send: (key, written, context, at) =>
    (METHODS as readonly string[]).includes(key) ? requestOf(key, written, context, at) : null,
};

export function flowOf(flow: unknown, context: FlowContext, at: Place, { opening, send } = HTTP): Values[] {
  if (!Array.isArray(flow)) at.refuse("must be a list of steps");
  for (const name of capturedNames(flow)) context.scope.declare(name);
  const steps = stepsOf(flow, context, send, at);
  return [...context.scope.prologue.map((step) => at.gives(step)), ...opening, ...steps];
}

/** A nested list of steps is flattened, as older versions of Artillery did for a YAML alias of several steps. */
function stepsOf(steps: unknown, context: FlowContext, send: Sender, at: Place): Values[] {
  return listOf(steps).flatMap((step, i) => {
    if (Array.isArray(step)) return stepsOf(step, context, send, at.below(i));
    if (isMap(step)) return stepOf(step, context, send, at.below(i));
    at.below(i).refuse("is not a step");
    return [];
  });
}

function stepOf(step: Values, context: FlowContext, send: Sender, at: Place): Values[] {
  if ("loop" in step) return loopOf(step, context, send, at);
  if ("parallel" in step) return parallelOf(step, context, send, at);
  if ("think" in step) return thinkOf(step, context, at);
  const [key = ""] = Object.keys(step);
  if ("log" in step)
    at.below("log").note("was left out, because a plan prints nothing; loadswarm debug shows each step");
  else if ("function" in step) at.below("function").refuseCall();
  else {
    const steps = send(key, step[key], context, at.below(key));
    if (steps === null) at.below(key).refuse("is not a step of this scenario's engine");
    for (const other of Object.keys(step).slice(1))
      at.below(other).note(`has no effect, as under Artillery; it probably belongs under ${key}`);
    return steps ?? [];
  }
  return [];
}

function parallelOf(step: Values, context: FlowContext, send: Sender, at: Place): Values[] {
  at.noteOthers(step, ["parallel", "limit"]);
  const branches = listOf(step["parallel"]).flatMap((each, i) => {
    const flow = isMap(each) ? stepOf(each, context, send, at.below("parallel", i)) : [];
    return flow.length < 2 ? flow : [{ if: "true", flow }];
  });
  if ((numberOf(step["limit"]) ?? Infinity) < branches.length)
    at.below("limit").noteForPlan("has no effect in the plan, which starts all of these steps together");
  return branches.length < 2 ? branches : [at.gives({ parallel: branches })];
}

function thinkOf(step: Values, { settings, scope }: FlowContext, at: Place): Values[] {
  at.noteOthers(step, ["think", "jitter"]);
  const written = setting(step["think"], settings.env);
  const jitter = String(setting(step["jitter"] || settings.jitter || 0, settings.env));
  const ms = durationMsOf(written);
  if (ms === null && hasTemplate(written)) {
    if (jitter !== "0") at.noteForPlan("has no jitter in the plan, because its length is a variable");
    return [at.gives({ think: `{{ ${expressionOf(step["think"], scope, at.below("think"))} }}s` })];
  }
  const amount = Number.parseInt(jitter, 10);
  if (ms === null || Number.isNaN(amount)) {
    at.refuse("must be a number of seconds or a duration such as 500ms, and its jitter milliseconds or a percentage");
    return [];
  }
  if (!Number.isInteger(numberOf(written) ?? 0))
    at.below("think").note(
      "the plan reads this fraction as seconds, but Artillery 2 reads it as milliseconds; write a unit, as in 500ms, to make both agree",
    );
  const spreadMs = jitter.includes("%") ? Math.round((ms * amount) / 100) : amount;
  if (ms + spreadMs === 0) return [];
  const range = { min: durationText(Math.max(0, ms - spreadMs)), max: durationText(ms + spreadMs) };
  return [at.gives({ think: spreadMs === 0 ? range.max : range })];
}

function loopOf(step: Values, context: FlowContext, send: Sender, at: Place): Values[] {
  const { scope } = context;
  at.noteOthers(step, LOOP_KEYS);
  if (step["whileTrue"] !== undefined) at.below("whileTrue").refuseCall();
  const { bounds, first, before } = step["over"] === undefined ? countOf(step, context, at) : overOf(step, context, at);
  const [index, element] = [scope.fresh("round"), scope.fresh("element")];
  const variables = new Map<string, Value>([
    [
      String(step["loopValue"] ?? "$loopCount"),
      { expression: first === 0 ? index : `${index} + ${first}`, kind: "plain" },
    ],
    [
      String(step["loopElement"] ?? "$loopElement"),
      "over" in bounds ? { expression: element, kind: "any" } : { expression: String(first), kind: "plain" },
    ],
  ]);
  // Define the loop's captured variables first: a step may use a value that a later step captured in the previous pass.
  for (const name of capturedNames(step["loop"])) scope.capture(name, { isSkippable: true });
  const flow = scope.within(variables, () => stepsOf(step["loop"], context, send, at.below("loop")));
  const uses = (name: string): boolean => new RegExp(`\\b${name}\\b`).test(JSON.stringify(flow));
  const loop = { ...bounds, ...(uses(element) ? { as: element } : {}), ...(uses(index) ? { index } : {}) };
  return flow.length === 0 ? [] : [...before, at.gives({ loop, flow })];
}

interface Rounds {
  readonly bounds: Values;
  /** The initial value of `$loopCount`. */
  readonly first: number;
  readonly before: readonly Values[];
}

/** Converts a loop's `count`. A range such as `3-7` is not a random count: the loop counts from 3 to 6. */
function countOf(step: Values, { settings, scope }: FlowContext, at: Place): Rounds {
  const count = setting(step["count"], settings.env);
  const [, from, to] = /^(\d+)-(\d+)$/.exec(String(count))?.map(Number) ?? [];
  if (from !== undefined) return { bounds: { count: Math.max(0, to! - from) }, first: from, before: [] };
  let bounds: Values = { count: Math.max(0, Math.ceil(numberOf(count) ?? 0)) };
  if (hasTemplate(count)) bounds = { count: expressionOf(step["count"], scope, at.below("count")) };
  else if (!count || numberOf(count) === -1) {
    if (step["whileTrue"] === undefined) at.note(NEVER_ENDS);
    bounds = { while: "true", max: LIMITS.loopRounds };
  } else if (numberOf(count) === null) at.below("count").refuse("must be a number, a range such as 1-5 or a template");
  return { bounds, first: 0, before: [] };
}

function overOf({ over }: Values, { scope }: FlowContext, at: Place): Rounds {
  const place = at.below("over");
  if (typeof over === "string") {
    const value = variableOf(over, scope);
    if (value === null)
      place.note(
        "is not the name of a variable, so the loop never runs, as under Artillery; name a variable that holds a list",
      );
    const list = value === null ? "[]" : grouped(value, value.isOptional === true ? " | default([])" : "");
    return { bounds: { over: list }, first: 0, before: [] };
  }
  if (!Array.isArray(over)) place.refuse("must be a list or the name of a variable");
  const name = scope.fresh("elements");
  const isSimple = listOf(over).every((each) => typeof each !== "object") && !hasTemplate(over);
  if (isSimple && listOf(over).length > 0) return { bounds: { over }, first: 0, before: [] };
  return {
    bounds: { over: name },
    first: 0,
    before: [place.gives({ set: { [name]: jsonValue(over, scope, place, "") } })],
  };
}

/** When estimating durations, a loop whose length comes from a variable is assumed to repeat this many times. */
export const ASSUMED_ROUNDS = 100;
/** The length assumed for a pause that comes from a variable, when estimating durations. */
export const ASSUMED_PAUSE_MS = 100_000;

/** Estimates the longest time that converted steps can take. The body of an endless loop is counted once. */
export function longestMs(steps: unknown, timeoutMs: number): number {
  const times = (listOf(steps) as Values[]).map((step) => {
    const { think, loop, choose, parallel, flow, set, fail } = step;
    if (think !== undefined) return durationMsOf(isMap(think) ? think["max"] : think) ?? ASSUMED_PAUSE_MS;
    if (choose !== undefined) return Math.max(...listOf(choose).map((branch) => longestMs(branch, timeoutMs)));
    if (set !== undefined || fail !== undefined) return 0;
    if ((parallel ?? flow) === undefined) return timeoutMs;
    const bound = isMap(loop) ? (loop["count"] ?? loop["over"] ?? 1) : 1;
    const rounds = Array.isArray(bound) ? bound.length : typeof bound === "number" ? bound : ASSUMED_ROUNDS;
    return rounds * longestMs(parallel ?? flow, timeoutMs);
  });
  return times.reduce((sum, ms) => sum + ms, 0);
}
