// Reads the k6 options that affect the behaviour of a VU.

import { readDuration } from "../../../../plan/syntax/units.ts";

export interface VuOptions {
  readonly batch: number;
  readonly batchPerHost: number;
  readonly discardResponseBodies: boolean;
  readonly freezesEnv: boolean;
  /** "" turns logging off, "full" logs headers and bodies, and any other value logs only headers. */
  readonly httpDebug: string;
  readonly redactsHttpDebug: boolean;
  readonly keepsMetricContext: boolean;
  /** Null if the script leaves the limit at k6's default. */
  readonly maxRedirects: number | null;
  readonly minIterationDurationMs: number;
  readonly noConnectionReuse: boolean;
  readonly noCookiesReset: boolean;
  readonly noVUConnectionReuse: boolean;
  /** The limit on requests per second, or 0 for no limit. */
  readonly rps: number;
  readonly tags: Readonly<Record<string, string>>;
  readonly throws: boolean;
  readonly userAgent: string | null;
}

/** The options were validated when the script was loaded, so a value of the wrong type just gets the default. */
export function vuOptionsOf(options: Readonly<Record<string, unknown>>): VuOptions {
  const { batch, batchPerHost, features, httpDebug, maxRedirects, minIterationDuration, rps, tags, userAgent } =
    options;
  const minDuration = readDuration(minIterationDuration);
  return {
    batch: limitOf(batch, 20),
    batchPerHost: limitOf(batchPerHost, 6),
    discardResponseBodies: options.discardResponseBodies === true,
    freezesEnv: Array.isArray(features) && features.includes("freeze-env"),
    httpDebug: typeof httpDebug === "string" ? httpDebug : "",
    redactsHttpDebug: options.httpDebugRedact !== false,
    keepsMetricContext: Array.isArray(features) && features.includes("async-metric-context"),
    rps: typeof rps === "number" ? rps : 0,
    maxRedirects: typeof maxRedirects === "number" ? maxRedirects : null,
    minIterationDurationMs: minDuration.ok ? minDuration.value : 0,
    noConnectionReuse: options.noConnectionReuse === true,
    noCookiesReset: options.noCookiesReset === true,
    noVUConnectionReuse: options.noVUConnectionReuse === true,
    tags: Object.fromEntries(Object.entries(tags ?? {}).map(([name, value]) => [name, String(value)])),
    throws: options.throw === true,
    userAgent: typeof userAgent === "string" ? userAgent : null,
  };
}

/** As in k6, a limit of 0 means that there is none. */
function limitOf(value: unknown, fallback: number): number {
  if (typeof value !== "number") return fallback;
  return value > 0 ? value : Number.POSITIVE_INFINITY;
}
