// Validates the settings for exporting metrics by OTLP.

import { checkPushInterval, checkPushUrl } from "./push-target.ts";

/** The OTLP settings as the user gave them. Without a URL, the standard `OTEL_*` environment variables are read. */
export interface OtlpConfig {
  readonly url: string | null;
  readonly intervalMs: number;
}

export interface CheckedOtlp {
  /** Null if the environment variables name a collector that cannot be used. `warning` then says why. */
  readonly url: string | null;
  /** The path of `--otlp-url` as the user gave it. The exporter tries this path if the collector has no route at `url`. */
  readonly givenPath?: string;
  readonly warning?: string;
  readonly intervalMs: number;
}

const METRICS_ENDPOINT = "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT";
const BASE_ENDPOINT = "OTEL_EXPORTER_OTLP_ENDPOINT";
const METRICS_PATH = "/v1/metrics";
const PROTOCOL = "http/protobuf";
const HINTS = {
  example: "http://collector:4318/v1/metrics",
  login: "set OTEL_EXPORTER_OTLP_HEADERS in the environment: authorization=Basic%20…",
};

/** The default interval is that of remote write. Counts are cumulative, so a longer interval would lose no counts. */
export const OTLP_DEFAULTS = { intervalMs: 5000 } as const;

/**
 * Returns the validated OTLP settings, or null if the export is disabled. An invalid flag throws CONFIG_INVALID. An
 * invalid environment variable only gives a warning, because a cluster may set it in every pod for other programs.
 */
export function checkOtlp(config: OtlpConfig | null, env: NodeJS.ProcessEnv = process.env): CheckedOtlp | null {
  if (config === null) return null;
  const isOff = env["OTEL_SDK_DISABLED"]?.toLowerCase() === "true" || env["OTEL_METRICS_EXPORTER"] === "none";
  const variable = isOff ? undefined : [METRICS_ENDPOINT, BASE_ENDPOINT].find((name) => env[name]);
  if (!config.url && variable === undefined) return null;
  const { intervalMs } = config;
  checkPushInterval(intervalMs, "--otlp-interval");
  const protocol = env["OTEL_EXPORTER_OTLP_METRICS_PROTOCOL"] || env["OTEL_EXPORTER_OTLP_PROTOCOL"] || PROTOCOL;
  const warning = `OTEL_EXPORTER_OTLP_PROTOCOL is ${JSON.stringify(protocol)}, but agents export only by ${PROTOCOL}`;
  const common = { intervalMs, ...(protocol === PROTOCOL ? {} : { warning }) };
  if (config.url) {
    const url = checkPushUrl(config.url, "--otlp-url", HINTS);
    if (url.pathname.endsWith(METRICS_PATH)) return { ...common, url: url.href };
    return { ...common, url: withMetricsPath(url), ...(url.pathname === "/" ? {} : { givenPath: url.pathname }) };
  }
  if (protocol === "grpc") return { url: null, intervalMs, warning: `${warning}, so ${variable} is ignored` };
  try {
    const url = checkPushUrl(env[variable!]!, variable!, HINTS);
    return { ...common, url: variable === BASE_ENDPOINT ? withMetricsPath(url) : url.href };
  } catch (error) {
    return { url: null, intervalMs, warning: `${(error as Error).message}, so it is ignored` };
  }
}

function withMetricsPath({ origin, pathname, search }: URL): string {
  return origin + pathname.replace(/\/$/, "") + METRICS_PATH + search;
}
