// Translates the `collectors` section of k6's configuration file into the equivalent K6_ environment variables.

import { outputNamed } from "../../../outputs/samples/table.ts";
import { isMap } from "../../../plan/syntax/is-map.ts";

/** The keys whose variable name is not simply the key in UPPER_SNAKE_CASE. */
const IRREGULAR = new Map([
  ["url", "SERVER_URL"],
  ["fileName", "FILENAME"],
  ["file_name", "FILENAME"],
]);

/** `outputs` are the values of --out. As in k6, only the sections of those outputs are read. */
export function variablesOfCollectors(
  collectors: Readonly<Record<string, unknown>>,
  outputs: readonly string[],
): Record<string, string> {
  const entries = outputs.flatMap((output) => {
    const [name = ""] = output.split("=");
    const prefix = outputNamed(name)?.prefix;
    if (prefix === undefined) return [];
    return Object.entries(collectors[name] ?? {}).flatMap(([key, value]) => variablesOf(prefix, key, value));
  });
  return Object.fromEntries(entries);
}

function variablesOf(prefix: string, key: string, value: unknown): [name: string, value: string][] {
  const variable = prefix + (IRREGULAR.get(key) ?? inCapitals(key));
  if (!isMap(value)) return value === null ? [] : [[variable, String(value)]];
  const pairs = Object.entries(value);
  if (key === "labels") return [[variable, pairs.map((pair) => pair.join("=")).join()]];
  // A map, such as `headers`, becomes one variable per entry.
  return pairs.map(([each, text]) => [`${variable}_${each}`, String(text)]);
}

function inCapitals(key: string): string {
  return key
    .replace(/^sigV4/, "sigv4_")
    .replace(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, "_")
    .toUpperCase();
}
