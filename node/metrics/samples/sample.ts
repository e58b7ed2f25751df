// Defines a sample as in k6: one value of one metric, with its time and its tags. A run's results contain no samples,
// so samples are produced only while an output consumes them.

export type MetricType = "counter" | "gauge" | "rate" | "trend";

/** Names and values, sorted by name. */
export type Pairs = readonly (readonly [name: string, value: string])[];

export interface SampleSeries {
  readonly metric: string;
  readonly type: MetricType;
  /** A time is in milliseconds, and data is in bytes. */
  readonly contains: "default" | "time" | "data";
  readonly tags: Pairs;
}

export interface SampleSink {
  /**
   * Samples of one series usually pass the same `series` object, so a sink may use it as a cache key. `atMs` is a Unix
   * time. `metadata` belongs to this one sample and does not identify the series.
   */
  add(series: SampleSeries, atMs: number, value: number, metadata: Pairs): void;
}

export const NO_PAIRS: Pairs = [];

/** k6 attaches these tags unless the option `systemTags` lists others. */
const DEFAULT_SYSTEM_TAGS =
  "check error error_code expected_response group method name proto scenario service status subproto tls_version url";
export const SYSTEM_TAGS: readonly string[] = `${DEFAULT_SYSTEM_TAGS} ip iter ocsp_status vu`.split(" ");

/** Returns the system tags that a script's options turn on, sorted by name. */
export function systemTagsOf(options: Readonly<Record<string, unknown>> = {}): string[] {
  const given = options["systemTags"];
  return Array.isArray(given)
    ? SYSTEM_TAGS.filter((tag) => given.includes(tag)).sort()
    : DEFAULT_SYSTEM_TAGS.split(" ");
}

export function pairsOf(values: Readonly<Record<string, unknown>>): Pairs {
  return Object.keys(values)
    .sort()
    .map((name) => [name, String(values[name])]);
}

/** Returns the tags that a script's options give to every sample. */
export function runTagsOf(options: Readonly<Record<string, unknown>> = {}): Pairs {
  return pairsOf((options["tags"] ?? {}) as Record<string, unknown>);
}
