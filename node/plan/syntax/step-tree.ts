// Walks the steps of a document as they are written, including nested ones. The document need not be valid.

import type { Path } from "./diagnostics.ts";
import { type Values, isMap, mapOrEmpty } from "./is-map.ts";

/** A list of steps with its place in the document. */
export type PlacedFlow = readonly [path: Path, steps: readonly unknown[]];

export const PHASES = ["setup", "renew", "teardown"] as const;
/** These keys of a scenario hold steps, in the order in which they run. */
export const SCENARIO_FLOWS = ["vuSetup", "flow"] as const;
/** These keys of a step or of a branch of `choose` hold steps. */
export const NESTED_FLOWS: readonly string[] = ["flow", "else", "parallel"];

/** A step with one of these keys is a control step, which sends nothing itself. */
export const CONTROL_KEYS = ["think", "choose", "loop", "if", "group", "parallel", "set", "fail"] as const;

export function controlKeyOf(step: Values): (typeof CONTROL_KEYS)[number] | null {
  return CONTROL_KEYS.find((key) => Object.hasOwn(step, key)) ?? null;
}

function listsAt(map: unknown, keys: readonly string[], path: Path): PlacedFlow[] {
  if (!isMap(map)) return [];
  return keys.flatMap((key): PlacedFlow[] => (Array.isArray(map[key]) ? [[[...path, key], map[key]]] : []));
}

/** Returns the outermost lists of steps: those of setup and renew, of each scenario, and of teardown. */
export function flowsOfDocument(document: Values): PlacedFlow[] {
  const scenarios = Object.entries(mapOrEmpty(document["scenarios"]));
  return [
    ...listsAt(document, ["setup", "renew"], []),
    ...scenarios.flatMap(([name, scenario]) => listsAt(scenario, SCENARIO_FLOWS, ["scenarios", name])),
    ...listsAt(document, ["teardown"], []),
  ];
}

/** Yields every step of a flow, each before its nested steps. Items that are not maps are skipped. */
export function* writtenStepsIn([path, steps]: PlacedFlow): Generator<readonly [Path, Values]> {
  for (const [i, step] of steps.entries()) {
    if (!isMap(step)) continue;
    const at = [...path, i];
    yield [at, step];
    const branches: unknown[] = Array.isArray(step["choose"]) ? step["choose"] : [];
    for (const [k, branch] of branches.entries())
      for (const flow of listsAt(branch, ["flow"], [...at, "choose", k])) yield* writtenStepsIn(flow);
    for (const flow of listsAt(step, NESTED_FLOWS, at)) yield* writtenStepsIn(flow);
  }
}

export function* writtenSteps(document: Values): Generator<readonly [Path, Values]> {
  for (const flow of flowsOfDocument(document)) yield* writtenStepsIn(flow);
}

/** Returns the names of the variables that a step itself defines, each with its place in the step. */
export function definedBy(step: Values): (readonly [name: string, path: Path])[] {
  const loop = mapOrEmpty(step["loop"]);
  return [
    ...["capture", "set"].flatMap((key) =>
      Object.keys(mapOrEmpty(step[key])).map((name) => [name, [key, name]] as const),
    ),
    ...["as", "index"].flatMap((key) => (typeof loop[key] === "string" ? [[loop[key], ["loop", key]] as const] : [])),
  ];
}

/** Returns the variables that the steps of a flow capture or set. `flow` may be any value. */
export function definedIn(flow: unknown): string[] {
  const steps = writtenStepsIn([[], Array.isArray(flow) ? flow : []]);
  return [...steps].flatMap(([, { capture, set }]) => definedBy({ capture, set }).map(([name]) => name));
}

/** Returns a step's conditions and other expressions that are written without `{{ }}`. */
export function expressionsOf({ if: condition, loop, expect }: Values): string[] {
  const ofLoop = isMap(loop) ? [loop["count"], loop["over"], loop["while"], loop["until"]] : [];
  const ofChecks = isMap(expect) ? [expect["that"]].flat() : [];
  return [condition, ...ofLoop, ...ofChecks].filter((each) => typeof each === "string");
}

/** Returns the value at a path that exists in the document. */
export function valueAt(document: unknown, path: Path): unknown {
  return path.reduce((value, key) => (value as Record<string | number, unknown>)[key], document);
}
