// Validates the settings for exporting metrics by OTLP.

import { checkPushInterval, checkPushUrl } from "./push-target.ts";

/** These are the OTLP settings as the user gave them. A null or empty URL disables the export. */
export interface OtlpConfig {
  readonly url: string | null;
  readonly intervalMs: number;
}

export interface CheckedOtlp {
  readonly url: string;
  readonly intervalMs: number;
}

/** The default interval matches remote write. Counts are cumulative, so a longer interval only costs resolution. */
export const OTLP_DEFAULTS = { intervalMs: 5000 } as const;

/** Returns the validated OTLP settings, or null if the export is disabled. Throws CONFIG_INVALID. */
export function checkOtlp(config: OtlpConfig | null): CheckedOtlp | null {
  if (config === null || config.url === null || config.url === "") return null;
  const url = checkPushUrl(config.url, "--otlp-url", {
    example: "http://collector:4318/v1/metrics",
    login: "set OTEL_EXPORTER_OTLP_HEADERS in the environment: authorization=Basic%20…",
  });
  // The exporter does not append the metrics path, and collectors respond with 404 without it.
  if (url.pathname === "/") url.pathname = "/v1/metrics";
  checkPushInterval(config.intervalMs, "--otlp-interval");
  return { url: url.href, intervalMs: config.intervalMs };
}
