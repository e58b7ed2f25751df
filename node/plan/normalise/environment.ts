// Replaces `{{ env.NAME }}` in settings such as a target or a rate. In templates the reference is kept, and its value
// is stored under the document's `env`. The value is then escaped like any variable, and is never parsed as a template.

import type { Format } from "../format.ts";
import { SCENARIO_SETTINGS } from "../protocols/protocols.ts";
import type { Path, Problem } from "../syntax/diagnostics.ts";
import { isMap, mapOrEmpty } from "../syntax/is-map.ts";
import { SCENARIO_FLOWS, writtenSteps } from "../syntax/step-tree.ts";
import { isUsedAsText } from "../syntax/text-values.ts";

type Values = Record<string, unknown>;

/** Returns the value of a variable, or undefined if it is not set. */
export type Environment = (name: string) => string | undefined;

/** Returns a lookup for `env.NAME`. The variables in `given` override the defaults under the document's `env` key. */
export function environmentOf(document: Values, given: Readonly<Record<string, string | undefined>> = {}): Environment {
  const own = mapOrEmpty(document["env"]);
  return (name) =>
    (Object.hasOwn(given, name) ? given[name] : undefined) ??
    (Object.hasOwn(own, name) ? String(own[name]) : undefined);
}

export function missingVariable(name: string): string {
  return `uses env.${name}, which is not set; pass -e ${name}=VALUE, export it, or give it a default under env`;
}

const REFERENCE = /\{\{\s*env\.([A-Za-z_]\w*)\s*\}\}/g;
/** Matches the spellings that a number has in YAML. */
const NUMBER = /^(?:[-+]?(?:\d{1,15}(?:\.\d*)?|\.\d+)(?:[eE][-+]?\d)?|0x[\da-fA-F]{1,12}|0o[0-7]{1,16})$/;
/** The options that a user's file defines may take text, such as the commit 1234e5. Only these spellings change type. */
const PLAIN_SPELLING = /^(?:-?\d{1,15}(?:\.\d+)?|true|false)$/;
const OF_PLAN = [
  "target",
  "factor",
  "start",
  "onMinority",
  "zones",
  "precision",
  "tls",
  "proxy",
  "proxies",
  "hosts",
  "maxConnectionAge",
  "backendHeader",
  "samples",
  "warmUp",
  "renewEvery",
  "observe",
  "trace",
  "thresholds",
];
const OF_STEP = ["timeout", "think", "to", "qos", "ack", "size", "bodyFile"];
/** These keys of a scenario hold steps or templates, so `fillSettings` must not treat them as plain settings. */
const NOT_OF_SCENARIO: readonly string[] = [...SCENARIO_FLOWS, "tags", "defaults", ...Object.keys(SCENARIO_SETTINGS)];

/** Yields the maps of a document that hold settings, each with its path and the keys of those settings. */
function* settingsOf(document: Values, { own }: Format): Generator<readonly [unknown, Path, readonly string[]]> {
  const entries = (key: string): [string, unknown][] => Object.entries(mapOrEmpty(document[key]));
  yield [document, [], OF_PLAN];
  if (own?.settings !== undefined) yield [document[own.key], [own.key], own.settings];
  yield [document["defaults"], ["defaults"], ["timeout", "http"]];
  for (const [name, table] of entries("data")) yield [table, ["data", name], ["csv", "json", "order"]];
  for (const [name, scenario] of entries("scenarios")) {
    if (!isMap(scenario)) continue;
    yield [scenario, ["scenarios", name], Object.keys(scenario).filter((key) => !NOT_OF_SCENARIO.includes(key))];
    yield [scenario["defaults"], ["scenarios", name, "defaults"], ["timeout"]];
  }
  for (const [path, step] of writtenSteps(document)) {
    const { expect, loop, choose } = step;
    yield [step, path, OF_STEP];
    if (expect !== undefined) yield [expect, [...path, "expect"], ["status", "maxDuration"]];
    if (isMap(loop)) yield [loop, [...path, "loop"], isMap(loop["count"]) ? ["max", "count"] : ["max"]];
    if (Array.isArray(choose))
      for (const [i, branch] of choose.entries()) yield [branch, [...path, "choose", i], ["weight"]];
  }
}

/** Replaces `{{ env.NAME }}` in the document's settings in place, and returns the problems. */
export function fillSettings(document: Values, environment: Environment, format: Format): Problem[] {
  const problems: Problem[] = [];
  const filled = (value: unknown, path: Path): unknown => {
    if (Array.isArray(value)) return value.map((each, i) => filled(each, [...path, i]));
    if (isMap(value))
      return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, filled(each, [...path, key])]));
    if (typeof value !== "string") return value;
    const text = value.replace(REFERENCE, (reference, name: string) => {
      const found = environment(name);
      // Reject braces, or the value could inject a `{{ secret.NAME }}` reference into `tls` or `proxy`.
      if (found !== undefined && !/[{}]/.test(found)) return found;
      const message =
        found === undefined ? missingVariable(name) : `uses env.${name}, whose value must not contain { or } here`;
      problems.push({ path, message });
      return reference;
    });
    const isOption = path[0] === format.own?.key && path[1] === "options";
    return text === value || isUsedAsText(path) || (isOption && !PLAIN_SPELLING.test(text)) ? text : typed(text);
  };
  for (const [map, path, keys] of settingsOf(document, format)) {
    if (isMap(map)) for (const key of keys) if (Object.hasOwn(map, key)) map[key] = filled(map[key], [...path, key]);
  }
  return problems;
}

/** Converts a substituted text to the number or boolean that it would be if it were written in the plan. */
function typed(text: string): number | boolean | string {
  if (/^(?:true|false)$/i.test(text)) return text.toLowerCase() === "true";
  return NUMBER.test(text) ? Number(text) : text;
}
