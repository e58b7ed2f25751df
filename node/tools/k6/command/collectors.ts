// Translates the `collectors` of k6's configuration file into the variables that have the same meaning.

import { isMap } from "../../../plan/syntax/is-map.ts";

const PREFIXES = new Map([
  ["csv", "K6_CSV_"],
  ["influxdb", "K6_INFLUXDB_"],
  ["experimental-prometheus-rw", "K6_PROMETHEUS_RW_"],
  ["opentelemetry", "K6_OTEL_"],
  ["experimental-opentelemetry", "K6_OTEL_"],
]);

/** The variable of any other key has the same words in capitals. */
const IRREGULAR = new Map([
  ["url", "SERVER_URL"],
  ["fileName", "FILENAME"],
  ["file_name", "FILENAME"],
]);

/** As in k6, only the sections of the `outputs` in use are read. They are the values of --out. */
export function variablesOfCollectors(
  collectors: Readonly<Record<string, unknown>>,
  outputs: readonly string[],
): Record<string, string> {
  const names = outputs.map((output) => output.split("=")[0]!).filter((name) => PREFIXES.has(name));
  const entries = names.flatMap((name) =>
    Object.entries(collectors[name] ?? {}).flatMap(([key, value]) => {
      const variable = PREFIXES.get(name)! + (IRREGULAR.get(key) ?? inCapitals(key));
      if (key === "labels" && isMap(value))
        return [
          [
            variable,
            Object.entries(value)
              .map((pair) => pair.join("="))
              .join(),
          ],
        ];
      // Each header of a map has a variable of its own.
      if (isMap(value)) return Object.entries(value).map(([each, text]) => [`${variable}_${each}`, String(text)]);
      return value === null ? [] : [[variable, String(value)]];
    }),
  );
  return Object.fromEntries(entries);
}

function inCapitals(key: string): string {
  return key
    .replace(/^sigV4/, "sigv4_")
    .replace(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, "_")
    .toUpperCase();
}
