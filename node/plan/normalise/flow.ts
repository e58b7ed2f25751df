// Converts a scenario's flow into steps. It gives each step a unique name, validates URLs, and checks that every
// variable is defined before it is used.

import { DEFAULTS, LIMITS } from "../defaults.ts";
import type { ProtocolDefinition, StepContext, Written } from "../protocols/protocol.ts";
import { definitionOf } from "../protocols/protocols.ts";
import type { Tags } from "../requests.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { isMap } from "../syntax/schema-kit.ts";
import { didYouMean } from "../syntax/suggest.ts";
import { BUILTINS, parseTemplate } from "../syntax/template.ts";
import { ms } from "../syntax/units.ts";
import type { RequestStep, Step, ThinkStep } from "../types.ts";
import type { StepNames } from "./step-names.ts";

/** The plan-wide state against which steps are validated. */
export interface FlowContext extends StepContext {
  /** The column names of all data tables. Null if some are not known yet, in which case any variable is accepted. */
  readonly fields: readonly string[] | null;
  readonly names: StepNames;
  /** The tags of the scenario that the flow belongs to. */
  readonly tags: Tags;
  /** Returns false if schema validation found an error at or below the path. */
  isValid(path: Path): boolean;
}

/** Returns the steps of a flow. Invalid steps are left out, but the variables they capture still count as defined. */
export function normaliseFlow(flow: readonly unknown[], path: Path, context: FlowContext): Step[] {
  const steps: Step[] = [];
  const known = new Set([...Object.keys(BUILTINS), ...(context.fields ?? [])]);
  // A scenario's tag is checked at the first step that has it, because later steps only know more variables.
  const unchecked = new Map(Object.entries(context.tags));
  const mqttTexts = Object.entries(context.scenario["mqtt"] ?? {}).map(([key, text]): [Path, string] => [
    [...path.slice(0, -1), "mqtt", key],
    text,
  ]);
  checkVariables(mqttTexts, known, context);
  for (const [i, written] of flow.entries()) {
    if (!isMap(written)) continue;
    const at = [...path, i];
    const definition = context.isValid(at) ? definitionOf(written) : null;
    if (definition !== null) {
      const templates = definition.templates(written).map(([keys, text]): [Path, string] => [[...at, ...keys], text]);
      checkVariables([...templates, ...tagTemplates(written, at, unchecked)], known, context);
      steps.push(request(written, definition, at, context));
    } else if (context.isValid(at)) {
      steps.push(think(written["think"], at, context.problems));
    }
    const capture = isMap(written["capture"]) ? written["capture"] : {};
    for (const variable of Object.keys(capture)) {
      checkCapture(variable, [...at, "capture", variable], context);
      known.add(variable);
    }
  }
  if (context.isValid(path) && !steps.some((step) => step.kind === "request")) {
    context.problems.push({ path, message: "must have at least one request: pauses alone generate no load" });
  }
  return steps;
}

function request(step: Written, definition: ProtocolDefinition, path: Path, context: FlowContext): RequestStep {
  const name = (step["name"] as string | undefined) ?? context.names.generate(...definition.defaultName(step, context));
  const timeoutMs = ms(step["timeout"], DEFAULTS.timeoutMs);
  return definition.normalise(
    step,
    { kind: "request", name, timeoutMs, ...tagsOf(step, path, context) },
    path,
    context,
  );
}

function think(written: unknown, path: Path, problems: Problem[]): ThinkStep {
  if (!isMap(written)) {
    const pauseMs = ms(written, 0);
    return { kind: "think", minMs: pauseMs, maxMs: pauseMs };
  }
  const minMs = ms(written["min"], 0);
  const maxMs = ms(written["max"], 0);
  if (minMs > maxMs)
    problems.push({ path: [...path, "think", "min"], message: `must be at most max (${String(written["max"])})` });
  return { kind: "think", minMs, maxMs };
}

/** Returns the tags as they are written under a valid `tags` key, with numbers and booleans as text. */
export function readTags(written: unknown): Tags {
  return Object.fromEntries(Object.entries(written ?? {}).map(([name, value]) => [name, String(value)]));
}

function tagsOf(step: Written, path: Path, context: FlowContext): { readonly tags?: Tags } {
  const tags = step["tags"] === undefined ? context.tags : { ...context.tags, ...readTags(step["tags"]) };
  const count = Object.keys(tags).length;
  if (count > LIMITS.tags) {
    const message = `must have at most ${LIMITS.tags} entries together with the scenario's tags, but has ${count}`;
    context.problems.push({ path: [...path, "tags"], message });
  }
  return count === 0 ? {} : { tags };
}

/** Yields the step's own tags, and those of its scenario's `unchecked` tags that it inherits, which it removes. */
function* tagTemplates(step: Written, path: Path, unchecked: Map<string, string>): Generator<[Path, string]> {
  const own = readTags(step["tags"]);
  for (const [name, text] of Object.entries(own)) yield [[...path, "tags", name], text];
  for (const [name, text] of unchecked) {
    if (!Object.hasOwn(own, name) && unchecked.delete(name)) yield [[...path.slice(0, -2), "tags", name], text];
  }
}

function checkVariables(texts: Iterable<[Path, string]>, known: ReadonlySet<string>, context: FlowContext): void {
  if (context.fields === null) return;
  for (const [at, text] of texts) {
    const parts = parseTemplate(text);
    if (!parts.ok) continue;
    const names = new Set(parts.value.flatMap((part) => (typeof part === "string" ? [] : [part.variable])));
    for (const name of names) {
      if (known.has(name)) continue;
      // The search for a hint reads every variable, so it is skipped for the errors that are only counted.
      const hint = context.problems.length < LIMITS.diagnostics ? didYouMean(name, known) : "";
      const list = [...known.values().take(20)].join(", ");
      context.problems.push({
        path: at,
        message: `uses {{ ${name} }}, which no earlier step captures and no data table defines${hint}; the known variables are ${list}`,
      });
    }
  }
}

function checkCapture(variable: string, path: Path, context: FlowContext): void {
  if (Object.hasOwn(BUILTINS, variable)) {
    context.problems.push({ path, atKey: true, message: `is the name of a built-in variable; choose another` });
  } else if (context.fields?.includes(variable)) {
    context.problems.push({ path, atKey: true, message: `is the name of a data field; choose another` });
  }
}
