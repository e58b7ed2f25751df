// Lists the outputs of k6's `--out`. The flag's help, its parser and k6's configuration file all follow this table.

import { usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import type { OutputContext, PlannedOutput } from "./output.ts";

export interface OutputKind {
  readonly name: string;
  /** k6 has also accepted this name. */
  readonly alias?: string;
  /** What follows the `=` in the help, if the output takes an argument. */
  readonly argument?: string;
  /** The variables that configure the output begin with this. */
  readonly prefix?: string;
  load(): Promise<{ planOutput(argument: string, context: OutputContext): PlannedOutput }>;
}

export const REMOTE_WRITE = {
  name: "experimental-prometheus-rw",
  prefix: "K6_PROMETHEUS_RW_",
  load: () => import("./prometheus.ts"),
} satisfies OutputKind;

export const OUTPUTS: readonly OutputKind[] = [
  { name: "json", argument: "FILE", load: () => import("./json.ts") },
  { name: "csv", argument: "FILE", prefix: "K6_CSV_", load: () => import("./csv.ts") },
  { name: "influxdb", argument: "URL", prefix: "K6_INFLUXDB_", load: () => import("./influxdb.ts") },
  REMOTE_WRITE,
  {
    name: "opentelemetry",
    alias: "experimental-opentelemetry",
    prefix: "K6_OTEL_",
    load: () => import("./opentelemetry.ts"),
  },
];

export function outputNamed(written: string): OutputKind | undefined {
  return OUTPUTS.find(({ name, alias }) => written === name || written === alias);
}

export interface NamedOutput {
  readonly kind: OutputKind;
  /** This is the text after the first `=`, or empty. */
  readonly argument: string;
}

/** Returns the outputs of `--out`, or else of K6_OUT. @throws LoadswarmError USAGE for an unknown output */
export function outputsOf(out: readonly string[], env: Io["env"]): NamedOutput[] {
  const given = out.length > 0 ? out : (env["K6_OUT"] ?? "").split(",").filter((name) => name !== "");
  return [...new Set(given)].map((text) => {
    const [written = "", ...rest] = text.split("=");
    const kind = outputNamed(written);
    if (kind !== undefined) return { kind, argument: rest.join("=") };
    throw usageError(
      `the output ${written} is not available`,
      `Use one of ${OUTPUTS.map(({ name }) => name).join(", ")}.`,
    );
  });
}
