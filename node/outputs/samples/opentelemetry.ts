// The output `opentelemetry`. It exports the whole swarm's totals under k6's metric names, by OTLP over gRPC or HTTP.

import { unescape } from "node:querystring";
import { invalidConfig } from "../../common/errors.ts";
import { ownVersion } from "../../common/version.ts";
import { Totals } from "../../metrics/samples/totals.ts";
import { Collector } from "../otlp/collector.ts";
import { wantsDeltas } from "../otlp/deltas.ts";
import { GrpcCollector } from "../otlp/grpc-collector.ts";
import { boundOf, encodeTotals, type Naming } from "../otlp/k6-messages.ts";
import { partialSuccessOf } from "../otlp/messages.ts";
import type { OutputContext, PlannedOutput, SampleOutput } from "./output.ts";
import { MAX_SERIES, overflowText } from "./prometheus.ts";
import { booleanOf, intervalMsOf, variablesOf } from "./variables.ts";

const NAMES = `SERVICE_NAME SERVICE_VERSION METRIC_PREFIX FLUSH_INTERVAL EXPORT_INTERVAL HEADERS
  EXPORTER_PROTOCOL EXPORTER_TYPE SINGLE_COUNTER_FOR_RATE
  TLS_INSECURE_SKIP_VERIFY TLS_CERTIFICATE TLS_CLIENT_CERTIFICATE TLS_CLIENT_KEY
  HTTP_EXPORTER_INSECURE HTTP_EXPORTER_ENDPOINT HTTP_EXPORTER_URL_PATH HTTP_EXPORTER_USERNAME HTTP_EXPORTER_PASSWORD
  GRPC_EXPORTER_INSECURE GRPC_EXPORTER_ENDPOINT`.split(/\s+/);
type Given = Readonly<Partial<Record<string, string>>>;

/** Maps a K6_OTEL_ variable to the standard OTEL_EXPORTER_OTLP_ variable that it overrides. */
const STANDARD = {
  HEADERS: "HEADERS",
  TLS_CERTIFICATE: "CERTIFICATE",
  TLS_CLIENT_CERTIFICATE: "CLIENT_CERTIFICATE",
  TLS_CLIENT_KEY: "CLIENT_KEY",
};

export function planOutput(argument: string, context: OutputContext): PlannedOutput {
  const { io, warn } = context;
  if (argument !== "") warn("--out opentelemetry takes no argument, as in k6; set the K6_OTEL_ variables");
  const given: Given = variablesOf("K6_OTEL_", NAMES, context);
  // The flush interval is only validated, because samples are added up as they arrive.
  intervalMsOf(given["FLUSH_INTERVAL"] ?? "1s", "K6_OTEL_FLUSH_INTERVAL");
  const intervalMs = intervalMsOf(given["EXPORT_INTERVAL"] ?? "10s", "K6_OTEL_EXPORT_INTERVAL");
  const attributes = (io.env["OTEL_RESOURCE_ATTRIBUTES"] ?? "").split(",").flatMap((entry) => {
    const [, name, value = ""] = /^\s*([^=]+?)\s*=\s*(.*?)\s*$/.exec(entry) ?? [];
    return name === undefined ? [] : [[name, unescape(value)] as const];
  });
  const resource = Object.entries({
    ...Object.fromEntries(attributes),
    "service.name": given["SERVICE_NAME"] ?? (io.env["OTEL_SERVICE_NAME"] || "k6"),
    "service.version": given["SERVICE_VERSION"] ?? ownVersion(),
  });
  const hasOneRateCounter = booleanOf(given["SINGLE_COUNTER_FOR_RATE"] ?? "true", "K6_OTEL_SINGLE_COUNTER_FOR_RATE");
  const naming = { resource, prefix: given["METRIC_PREFIX"] ?? "", hasOneRateCounter };
  const collector = collectorOf(given, io.env);
  if (collector.warnings.length > 0) throw invalidConfig(`--out opentelemetry: ${collector.warnings[0]}`, "");
  const isDelta = wantsDeltas(io.env, "explicit_bucket_histogram", warn);
  return { open: () => exporting(collector, { naming, intervalMs, isDelta }, warn) };
}

function collectorOf(given: Given, env: Given): Collector | GrpcCollector {
  const protocol = given["EXPORTER_PROTOCOL"] ?? given["EXPORTER_TYPE"] ?? "grpc";
  if (!["grpc", "http", "http/protobuf"].includes(protocol))
    throw invalidConfig(`K6_OTEL_EXPORTER_PROTOCOL cannot be "${protocol}"`, "Choose grpc or http/protobuf.");
  const kind = protocol === "grpc" ? "GRPC" : "HTTP";
  const endpoint = given[`${kind}_EXPORTER_ENDPOINT`] ?? `localhost:${kind === "GRPC" ? 4317 : 4318}`;
  const insecure = given[`${kind}_EXPORTER_INSECURE`] ?? env["OTEL_EXPORTER_OTLP_INSECURE"];
  const scheme = booleanOf(insecure, `K6_OTEL_${kind}_EXPORTER_INSECURE`) ? "http" : "https";
  const url = URL.parse(
    `${scheme}://${endpoint}/${(given["HTTP_EXPORTER_URL_PATH"] ?? "v1/metrics").replace(/^\//, "")}`,
  );
  if (url === null || /[/@]/.test(endpoint))
    throw invalidConfig(`K6_OTEL_${kind}_EXPORTER_ENDPOINT must be HOST:PORT`, "Leave out the scheme and the path.");
  const variables: Record<string, string | undefined> = { ...env };
  for (const [own, name] of Object.entries(STANDARD))
    if (given[own] !== undefined) variables[`OTEL_EXPORTER_OTLP_METRICS_${name}`] = given[own];
  const { HTTP_EXPORTER_USERNAME: user, HTTP_EXPORTER_PASSWORD: password = "" } = given;
  if (user !== undefined && kind === "HTTP") {
    const basic = `authorization=Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
    variables["OTEL_EXPORTER_OTLP_METRICS_HEADERS"] =
      `${variables["OTEL_EXPORTER_OTLP_METRICS_HEADERS"] ?? ""},${basic}`;
  }
  const verifies = !booleanOf(given["TLS_INSECURE_SKIP_VERIFY"], "K6_OTEL_TLS_INSECURE_SKIP_VERIFY");
  return new (kind === "GRPC" ? GrpcCollector : Collector)(url.href, `loadswarm/${ownVersion()}`, variables, verifies);
}

/** Exports periodically. A later export makes up for a failed one, except that deltas are then lost, as in k6. */
function exporting(
  collector: Collector | GrpcCollector,
  { naming, intervalMs, isDelta }: { naming: Naming; intervalMs: number; isDelta: boolean },
  warn: OutputContext["warn"],
): SampleOutput {
  const totals = new Totals({ maxSeries: MAX_SERIES, inSeconds: false, bucketOf: boundOf });
  let sinceMs = Date.now();
  let hasOverflowed = false;
  const encode = (): Uint8Array[] => {
    const atMs = Date.now();
    const messages = encodeTotals(totals.all(), naming, atMs, isDelta ? sinceMs : undefined);
    hasOverflowed ||= totals.hasOverflowed;
    sinceMs = atMs;
    if (isDelta) totals.forget(totals.run);
    return messages;
  };
  let pending: Promise<void> | null = null;
  let hasWarned = false;
  const send = async (isLast: boolean): Promise<void> => {
    try {
      for (const message of encode()) {
        const partial = partialSuccessOf(await collector.post(message, isDelta));
        if (partial?.rejectedPoints)
          throw new Error(`${partial.rejectedPoints} points were rejected: ${partial.reason}`);
      }
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      if (isLast || !hasWarned) warn(`${isLast ? "the last" : "an"} OpenTelemetry export failed: ${message || code}`);
      hasWarned = true;
    }
  };
  const timer = setInterval(() => (pending ??= send(false).finally(() => (pending = null))), intervalMs);
  return {
    add: (series, atMs, value) => totals.add(series, atMs, value),
    flush() {},
    async close() {
      // Clear the timer only after the last export, because the timer keeps the process alive between retries.
      await pending;
      await (pending = send(true));
      clearInterval(timer);
      await collector.close();
      if (hasOverflowed) warn(overflowText("OpenTelemetry"));
    },
  };
}
