// Holds what the loader, the load engine and the command line all need to know about Artillery: its names and its
// durations.

import { percentDecoded } from "../../../common/percent-decoded.ts";
import { codeOfReason } from "../../../common/reasons.ts";

/** The flags, the engines and the plugins follow this release. */
export const ARTILLERY_VERSION = "2.0.34";

/** Artillery counts a user that a capture or a match has ended under this name. */
export const FAILED_CAPTURE = "Failed capture or match";

/** This counts the exceptions at which Artillery would have crashed. It is no part of the report. */
export const UNCAUGHT = "vusers.uncaught";

/** These names begin the built-in metrics, to which a processor must not add. */
const BUILT_IN =
  /^(?:\d|$|http_req|grpc_|ws_|data_(?:sent|received)$|iteration|dropped_iterations$|pacing_error$|checks$|messages$|failures$|vus(?:_|$)|group_duration$)/;

/** Returns the name of the custom metric for a counter, rate or histogram that a processor emits. */
export function customMetricName(emitted: string): string {
  const name = emitted.replace(/\W/g, "_").slice(0, 120);
  return BUILT_IN.test(name) ? `custom_${name}` : name;
}

/**
 * Returns the name under which the plugin metrics-by-endpoint counts a request, or "" if it leaves the request out.
 * `url` has the target before it.
 */
export function endpointName(url: string, name: unknown, target: string, options: Record<string, unknown>): string {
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

/** Artillery always loads metrics-by-endpoint. `plugins` is the section of the file. */
export function endpointOptions(plugins: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return (plugins["metrics-by-endpoint"] as Record<string, unknown> | null | undefined) || { stripQueryString: true };
}

/** The metrics of metrics-by-endpoint begin with this. */
export function endpointPrefix(plugins: Readonly<Record<string, unknown>>): string {
  return String(endpointOptions(plugins)["metricsNamespace"] || "plugins.metrics-by-endpoint");
}

/** A response within this time satisfies a user, says the plugin apdex. */
export function apdexThresholdMs(config: Readonly<Record<string, unknown>>): number {
  type Options = { threshold?: unknown } | null;
  const { apdex, plugins } = config as { apdex?: Options; plugins?: { apdex?: Options } };
  return Number(apdex?.threshold ?? plugins?.apdex?.threshold ?? 500);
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

/** Of the values of `connection`, only this one asks for something that the HTTP client does not do anyway. */
export function closesConnection(header: string, value: unknown): boolean {
  return header.toLowerCase() === "connection" && String(value).trim().toLowerCase() === "close";
}
