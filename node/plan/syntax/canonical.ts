// Builds the canonical form of a plan, which is the same for all equivalent ways of writing it. The hash of the
// canonical document identifies the plan.

import { isMap, mapValues } from "./is-map.ts";
import { NESTED_FLOWS, PHASES } from "./step-tree.ts";

/**
 * Maps under these keys keep the user's order, because it determines the order of results, the bytes that are sent, or
 * the default value of a protobuf enum.
 */
const ORDERED = ["scenarios", "thresholds", "protos"];
const ORDERED_IN_STEP = ["json", "form", "headers", "capture", "query", "multipart", "cookies", "set"];

/** Returns a copy of a plan's values in which every map whose order does not matter is sorted by key. */
export function canonical(plan: Record<string, unknown>): Record<string, unknown> {
  return sorted(plan, (key, value) => {
    if (key === "scenarios" && isMap(value)) return mapValues(value, scenario);
    if ((PHASES as readonly string[]).includes(key)) return steps(value);
    if (key === "defaults") return step(value);
    return ORDERED.includes(key) ? value : deep(value);
  });
}

function scenario(value: unknown): unknown {
  if (!isMap(value)) return value;
  return sorted(value, (key, part) =>
    key === "flow" || key === "vuSetup" ? steps(part) : key === "defaults" ? step(part) : deep(part),
  );
}

function steps(value: unknown): unknown {
  return Array.isArray(value) ? value.map(step) : deep(value);
}

function step(value: unknown): unknown {
  if (!isMap(value)) return value;
  return sorted(value, (key, part) => {
    if (key === "expect" && isMap(part)) return sorted(part, (_, check) => check);
    // A branch of `choose` has a `flow` key, so it can be canonicalised like a step.
    if (key === "choose" || NESTED_FLOWS.includes(key)) return steps(part);
    if (key === "loop" && isMap(part)) return sorted(part, (_, option) => option);
    return ORDERED_IN_STEP.includes(key) ? part : deep(part);
  });
}

function deep(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(deep);
  return isMap(value) ? sorted(value, (_, part) => deep(part)) : value;
}

function sorted(
  map: Record<string, unknown>,
  change: (key: string, value: unknown) => unknown,
): Record<string, unknown> {
  const keys = Object.keys(map).sort();
  return Object.fromEntries(keys.map((key) => [key, change(key, map[key])]));
}
