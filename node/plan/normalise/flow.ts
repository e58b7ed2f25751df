// Converts the steps of a scenario, setup or teardown into `Step` objects, and checks that every variable is defined
// before use. An invalid step is dropped, but its nested steps are still checked and its variables count as defined.

import { LIMITS } from "../defaults.ts";
import type { Written } from "../protocols/protocol.ts";
import { PROTOCOLS, definitionOf } from "../protocols/protocols.ts";
import type { Tags } from "../requests.ts";
import { requestsIn } from "../steps.ts";
import type { Path } from "../syntax/diagnostics.ts";
import { isMap, mapOrEmpty } from "../syntax/is-map.ts";
import { controlKeyOf, definedBy, definedIn } from "../syntax/step-tree.ts";
import { ms } from "../syntax/units.ts";
import type { LoopStep, Step } from "../types.ts";
import { type FlowContext, requestOf } from "./request.ts";

/** Converts a list of steps. `flow` may be any value, because it may have failed schema validation. */
export function normaliseFlow(flow: unknown, path: Path, context: FlowContext): Step[] {
  return (Array.isArray(flow) ? flow : []).flatMap((written, i) => stepOf(written, [...path, i], context) ?? []);
}

function stepOf(written: unknown, path: Path, context: FlowContext): Step | null {
  if (!isMap(written)) return null;
  const key = controlKeyOf(written);
  const step = key === null ? request(written, path, context) : CONTROL[key](written, path, context);
  return context.isValid(path) ? step : null;
}

function request(written: Written, path: Path, context: FlowContext): Step | null {
  const { variables } = context;
  const definition = context.isValid(path) ? definitionOf(written) : null;
  const step = definition === null ? null : requestOf(written, definition, path, context);
  for (const [name, at] of definedBy(written)) variables.define(name, [...path, ...at]);
  // Define the variables of an invalid step, such as a misspelt `loop`, so that their uses cause no more errors.
  if (step === null) for (const name of definedIn([written])) variables.define(name, path);
  const that = isMap(written["expect"]) ? written["expect"]["that"] : undefined;
  if (!Array.isArray(that)) variables.checkExpression(that, [...path, "expect", "that"]);
  else that.forEach((condition, i) => variables.checkExpression(condition, [...path, "expect", "that", i]));
  return step;
}

/** Converts one kind of control step. The result is discarded if the step is invalid. */
type Reader = (written: Written, path: Path, context: FlowContext) => Step | null;

const CONTROL: Readonly<Record<NonNullable<ReturnType<typeof controlKeyOf>>, Reader>> = {
  think,
  choose,
  loop,
  group,
  parallel,
  if(written, path, context) {
    context.variables.checkExpression(written["if"], [...path, "if"]);
    const [flow, otherwise] = context.variables.inBranches(["flow", "else"], (key) =>
      normaliseFlow(written[key], [...path, key], context),
    );
    return { kind: "if", condition: written["if"] as string, flow: flow!, otherwise: otherwise! };
  },
  set(written, path, { variables }) {
    const values = Object.entries(mapOrEmpty(written["set"]));
    for (const [name, value] of values) {
      const at = [...path, "set", name];
      variables.checkWithin(value, at);
      variables.define(name, at);
    }
    return { kind: "set", values };
  },
  fail: (written) => ({ kind: "fail", reason: written["fail"] as string }),
};

function think({ think: written }: Written, path: Path, { problems, isValid, variables }: FlowContext): Step | null {
  if (!isValid(path)) return null;
  if (typeof written === "string" && written.includes("{{")) {
    variables.checkWithin(written, [...path, "think"]);
    return { kind: "think", minMs: 0, maxMs: 0, template: written };
  }
  const { min, max } = isMap(written) ? written : { min: written, max: written };
  const [minMs, maxMs] = [ms(min, 0), ms(max, 0)];
  if (minMs > maxMs)
    problems.push({ path: [...path, "think", "min"], message: `must be at most max (${String(max)})` });
  return { kind: "think", minMs, maxMs };
}

function choose(written: Written, path: Path, context: FlowContext): Step {
  const options = (Array.isArray(written["choose"]) ? written["choose"] : []).map(mapOrEmpty);
  const branches = context.variables.inBranches(options, ({ weight = 1, flow }, i) => ({
    weight: weight as number,
    flow: normaliseFlow(flow, [...path, "choose", i, "flow"], context),
  }));
  if (context.isValid(path) && branches.every(({ weight }) => weight === 0))
    context.problems.push({ path: [...path, "choose"], message: "must have a branch with a weight above 0" });
  const per = written["per"] === "vu" ? "vu" : "visit";
  const { executor, connections } = context.scenario;
  if (per === "vu" && String(executor).endsWith("arrival-rate") && connections === undefined) {
    const message =
      "divides the VUs by the weights, but an arrival rate uses as few VUs as it can, so its iterations are not " +
      "divided like that; leave per out";
    context.warnings.push({ path: [...path, "per"], message });
  }
  return { kind: "choose", per, branches };
}

function loop(written: Written, path: Path, context: FlowContext): Step {
  const { variables } = context;
  const options = mapOrEmpty(written["loop"]);
  const { count, over, max = LIMITS.loopRounds } = options;
  const check = (key: string): void => variables.checkExpression(options[key], [...path, "loop", key]);
  ["count", "over"].forEach(check);
  if (Array.isArray(over)) variables.checkWithin(over, [...path, "loop", "over"]);
  const own = definedBy({ loop: options });
  for (const [name, at] of own) variables.checkName(name, [...path, ...at]);
  const flow = variables.inLoop(
    own.map(([name]) => name),
    definedIn(written["flow"]),
    () => {
      ["while", "until"].forEach(check);
      return normaliseFlow(written["flow"], [...path, "flow"], context);
    },
  );
  const random = isMap(count) ? { count: `randomInt(${String(count["min"])}, ${String(count["max"])})` } : {};
  return { ...options, ...random, kind: "loop", max, flow } as LoopStep;
}

function group(written: Written, path: Path, context: FlowContext): Step {
  const own = String(written["group"]);
  const name = context.group === null ? own : `${context.group}::${own}`;
  if (name.length > LIMITS.tagValueLength && context.isValid([...path, "group"])) {
    const message = `must have at most ${LIMITS.tagValueLength} characters together with the groups around it`;
    context.problems.push({ path: [...path, "group"], message });
  }
  const tags: Tags = { ...context.tags, group: name };
  return {
    kind: "group",
    name,
    flow: normaliseFlow(written["flow"], [...path, "flow"], { ...context, tags, group: name }),
  };
}

function parallel(written: Written, path: Path, context: FlowContext): Step {
  const at = [...path, "parallel"];
  const all: unknown[] = Array.isArray(written["parallel"]) ? written["parallel"] : [];
  const steps = context.variables.inBranches(all, (each, i) => stepOf(each, [...at, i], context) ?? []).flat();
  const targets = steps.flatMap((step) => [
    ...new Set(
      requestsIn([step]).flatMap(({ protocol, url }) => (PROTOCOLS[protocol].destination === "to" ? url : [])),
    ),
  ]);
  if (new Set(targets).size < targets.length) {
    const message =
      "must not send messages to one target in several of its steps, because a VU has one connection to it";
    context.problems.push({ path: at, message });
  }
  return { kind: "parallel", steps };
}
