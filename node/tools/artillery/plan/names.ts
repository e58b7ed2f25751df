// Holds Artillery's metric names and duration format, shared by the loader, the load engine and the command line.

import { percentDecoded } from "../../../common/percent-decoded.ts";
import { codeOfReason } from "../../../common/reasons.ts";
import { mapOf, type Values } from "./values.ts";

/** The Artillery release whose flags, engines and plugins loadswarm imitates. */
export const ARTILLERY_VERSION = "2.0.34";

/** Artillery's error name for a user that was ended by a failed capture or match. */
export const FAILED_CAPTURE = "Failed capture or match";

/** The counter of exceptions that would have crashed Artillery. It is left out of the report. */
export const UNCAUGHT = "vusers.uncaught";

/** Matches built-in metric names and invalid names. A processor's metric with such a name gets a prefix. */
const BUILT_IN =
  /^(?:\d|$|http_req|grpc_|ws_|data_(?:sent|received)$|iteration|dropped_iterations$|pacing_error$|checks$|messages$|failures$|vus(?:_|$)|group_duration$)/;

/** Returns the name of the custom metric for a counter, rate or histogram that a processor emits. */
export function customMetricName(emitted: string): string {
  const name = emitted.replace(/\W/g, "_").slice(0, 120);
  return BUILT_IN.test(name) ? `custom_${name}` : name;
}

/**
 * Returns the name under which the metrics-by-endpoint plugin counts a request, or "" if the plugin ignores the
 * request. `url` must already include the target.
 */
export function endpointName(url: string, name: unknown, target: string, options: Values): string {
  if (name && options["useOnlyRequestNames"]) return String(name);
  if (!name && options["ignoreUnnamedRequests"]) return "";
  const [[, host = "", port = "", path = "", query = ""], [, ownHost, ownPort]] = [
    URL_PARTS.exec(url)!,
    URL_PARTS.exec(target)!,
  ];
  const written = (path || "/") + (options["stripQueryString"] ? "" : query);
  const base = (host === ownHost ? "" : host) + (port === ownPort ? "" : port) + percentDecoded(written);
  return name ? `${base} (${String(name)})` : base;
}

const URL_PARTS = /^(?:\w+:\/\/(?:[^/@]*@)?([^/:?#]*)(:\d+)?)?([^?#]*)([^#]*)/;

/** Returns the options of the metrics-by-endpoint plugin. Artillery loads it even if `config.plugins` omits it. */
export function endpointOptions(plugins: Values): Values {
  return (plugins["metrics-by-endpoint"] as Values | null | undefined) || { stripQueryString: true };
}

/** Returns the prefix of the metric names of the metrics-by-endpoint plugin. */
export function endpointPrefix(plugins: Values): string {
  return String(endpointOptions(plugins)["metricsNamespace"] || "plugins.metrics-by-endpoint");
}

/** Returns the apdex plugin's threshold: a response within this time counts as "satisfied". */
export function apdexThresholdMs({ apdex, plugins }: Values): number {
  return Number(mapOf(apdex)["threshold"] ?? mapOf(mapOf(plugins)["apdex"])["threshold"] ?? 500);
}

const UNITS: readonly (readonly [pattern: RegExp, ms: number])[] = [
  [/^(?:ms|msecs?|milliseconds?)$/, 1],
  [/^(?:|s|secs?|seconds?)$/, 1000],
  [/^(?:m|mins?|minutes?)$/, 60_000],
  [/^(?:h|hrs?|hours?)$/, 3_600_000],
  [/^(?:d|days?)$/, 86_400_000],
];

/** Converts `10`, `"10"` or `10 mins` to milliseconds. A bare number is seconds. Returns null for anything else. */
export function durationMsOf(value: unknown): number | null {
  const match = /^(\d+(?:\.\d+)?|\.\d+) *([a-z]*)$/.exec(String(value).trim().toLowerCase());
  const unit = match === null ? undefined : UNITS.find(([pattern]) => pattern.test(match[2]!));
  return unit === undefined ? null : Math.round(Number(match![1]) * unit[1]);
}

/** Returns the code under which Artillery counts a request that ended with an error of this kind. */
export function artilleryErrorCode(kind: string, reason: string): string {
  return codeOfReason(reason) ?? { timeout: "ETIMEDOUT", reset: "ECONNRESET", refused: "ECONNREFUSED" }[kind] ?? reason;
}

/** True for `Connection: close`, the only value of that header that changes what the HTTP client does. */
export function closesConnection(header: string, value: unknown): boolean {
  return header.toLowerCase() === "connection" && String(value).trim().toLowerCase() === "close";
}
