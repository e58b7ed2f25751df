// Computes the value of any metric, built-in or custom, over the series that a selector's tags match.

import { DROP_REASONS, PHASES, type ScenarioTotals } from "../../metrics/results.ts";
import { addExactly, type ExactSum } from "../../metrics/series/exact-sum.ts";
import { type Example, examplesIn } from "../../metrics/series/examples.ts";
import { mergeValues } from "../../metrics/series/merge.ts";
import type {
  Counter,
  Failures,
  Gauge,
  Rate,
  Requests,
  Series,
  SeriesKey,
  Trend,
  Traces,
} from "../../metrics/series/series.ts";
import {
  CALL_PROTOCOL,
  CALLS_WITH_REQUESTS,
  INTERNAL_PREFIX,
  outsideScenarios,
  READ_DELAY,
  UNTIMED,
} from "../../metrics/series/series.ts";
import { trendQuantile } from "../../metrics/series/trend.ts";
import { EMPTY_SKETCH, quantile, type SketchData } from "../../metrics/sketch.ts";
import { protocolsFor } from "../../plan/protocols/protocols.ts";
import { scenarioTags, type Tags } from "../../plan/requests.ts";
import { customMetricsOf, k6OptionsOf } from "../../plan/script-settings.ts";
import {
  BY_SCENARIO_ONLY,
  CALL_METRICS,
  type DeclaredMetrics,
  METRICS,
  ITERATION_FAILED,
  READ_DELAY_METRIC,
} from "../../plan/syntax/thresholds.ts";
import type { Plan, Scenario } from "../../plan/types.ts";
import { reservedTags, type SeriesOf, SeriesTable, tagOf } from "./series-table.ts";
import { mergeAll, sum } from "./sums.ts";

/** A reading is the sum of the series that a selector matches. */
export type Reading = Counter | Gauge | Rate | Trend;

/** A request series flattened into one object for speed, because thresholds may scan 15,000 series a hundred times. */
export interface RequestRow extends SeriesKey, Omit<Requests, "type"> {
  readonly failed: number;
  /** The requests that count towards `http_req_failed`. As in k6, those sent without a response callback do not. */
  readonly judged: number;
}

export type RequestSeries = readonly RequestRow[];

function rowOf(series: SeriesOf<Requests>): RequestRow {
  const { metric, tags } = series;
  const { count, unanswered, bytesSent, bytesReceived, duration, latency, waiting } = series.value;
  const expected = tagOf(series, "expected_response");
  const [failed, judged] = [expected === "false" ? count : 0, expected === "" ? 0 : count];
  return { metric, tags, count, failed, judged, unanswered, bytesSent, bytesReceived, duration, latency, waiting };
}

type Count = "count" | "failed" | "judged" | "unanswered" | "bytesSent" | "bytesReceived";

export function countOf(series: RequestSeries, field: Count): number {
  let total = 0;
  for (let i = 0; i < series.length; i++) total += series[i]![field];
  return total;
}

const SKETCHES = {
  duration: (row: RequestRow) => row.duration,
  latency: (row: RequestRow) => row.latency,
  waiting: (row: RequestRow) => row.waiting,
};

export function sketchOf(series: RequestSeries, field: keyof typeof SKETCHES): SketchData {
  return mergeAll(series, SKETCHES[field]);
}

/** Works like `sketchOf`, but for our own tables, to which a refused connection adds no time. */
export function responseTimesOf(series: RequestSeries, field: keyof typeof SKETCHES): SketchData {
  return sketchOf(series.some(isUntimed) ? series.filter((one) => !isUntimed(one)) : series, field);
}

export function isUntimed(series: RequestRow): boolean {
  return series.tags.some(({ name }) => name === UNTIMED.name);
}

const counter = (total: number): Counter => ({ type: "counter", sum: total });
const trend = (sketch: SketchData): Trend => ({ type: "trend", sketch });

/** The built-in metrics that are derived from request series, each with the function that computes it. */
const REQUEST_METRICS = new Map<string, (all: RequestSeries) => Reading>([
  ["http_reqs", (all) => counter(countOf(all, "count"))],
  ["http_req_duration", (all) => trend(sketchOf(all, "duration"))],
  ["http_req_latency", (all) => trend(sketchOf(all, "latency"))],
  ["http_req_waiting", (all) => trend(sketchOf(all, "waiting"))],
  ["http_req_failed", (all) => ({ type: "rate", hits: countOf(all, "failed"), total: countOf(all, "judged") })],
  ["data_sent", (all) => counter(countOf(all, "bytesSent"))],
  ["data_received", (all) => counter(countOf(all, "bytesReceived"))],
  ["grpc_req_duration", (all) => trend(sketchOf(all, "duration"))],
  ["messages", (all) => counter(countOf(all, "count"))],
]);

/** The same for the calls that a script has measured. */
const OF_CALLS = new Map<string, (all: RequestSeries) => Reading>([
  ["calls", REQUEST_METRICS.get("http_reqs")!],
  ["call_duration", REQUEST_METRICS.get("http_req_duration")!],
  ["call_failed", REQUEST_METRICS.get("http_req_failed")!],
]);

/** Converts a scenario's totals into series, so that tag selectors work on them as on any other metric. */
export function scenarioSeries(
  plan: Plan,
  scenario: Scenario,
  totals: ScenarioTotals,
  isStopped: boolean,
  recorded: readonly Series[],
): Series[] {
  // As in k6, fixed iterations left over by a stop or abort are not `dropped_iterations`. `totals` still counts them.
  const leavesRest = isStopped && plan.countsAsK6 && "iterations" in scenario.executor;
  const left = leavesRest ? (totals.dropped[DROP_REASONS.indexOf("stopped")] ?? 0) : 0;
  const ofScript = Object.entries(k6OptionsOf(plan)["tags"] ?? {}).map(([name, value]) => [name, String(value)]);
  const tags = reservedTags({ ...Object.fromEntries(ofScript), ...scenarioTags(scenario) });
  const values: [string, Reading][] = [
    ["iterations", counter(totals.completed)],
    ["dropped_iterations", counter(sum(totals.dropped) - left)],
    ["iteration_duration", trend(totals.iterationDuration)],
    ["pacing_error", trend(totals.pacing)],
    ...endedEarlyIn(plan, scenario, totals.completed, recorded),
    // A peer may report fewer request phases than `PHASES` has.
    ...PHASES.map((phase, i): [string, Reading] => [`http_req_${phase}`, trend(totals.phases[i] ?? EMPTY_SKETCH)]),
  ];
  return values.map(([metric, value]) => ({ metric, tags, value }));
}

/** A plan's flow records `iteration_failed` itself, and so does code that declares it. For other code, the failures tell it. */
function endedEarlyIn(plan: Plan, scenario: Scenario, total: number, recorded: readonly Series[]): [string, Reading][] {
  const isWanted = plan.hasCode && plan.thresholds.some(({ metric }) => metric === ITERATION_FAILED);
  if (!isWanted || ITERATION_FAILED in customMetricsOf(plan)) return [];
  const ended = (recorded as SeriesOf<Failures>[]).filter(
    (one) =>
      one.value.type === "failures" &&
      tagOf(one, "scenario") === scenario.name &&
      ["exception", ITERATION_FAILED].includes(tagOf(one, "kind")),
  );
  const hits = sum(ended.map(({ value }) => value.count));
  return [[ITERATION_FAILED, { type: "rate", hits, total: Math.max(hits, total) }]];
}

/** If a metric was recorded with several types, the first in this list wins, so that all agents choose the same type. */
const TYPES = ["counter", "gauge", "rate", "trend"] as const;

/** The series with these names add to the metric beside them. */
const ADDS_TO = new Map(PHASES.map((phase) => [outsideScenarios(phase), `http_req_${phase}`]));

/** Holds all the series of a run. Each reading is cached, because thresholds and the summary use the same selectors. */
export class Readings {
  /** `requests` has what the totals count. `steps` also has the measured calls whose requests are counted in their place. */
  readonly requests: SeriesTable<RequestRow>;
  readonly steps: SeriesTable<RequestRow>;
  readonly failures: SeriesTable<SeriesOf<Failures>>;
  /** These are the sampled requests that the run has kept, the slowest first. */
  readonly traces: Traces["requests"];
  readonly slowest: readonly Example[];
  readonly #tables = new Map<string, SeriesTable<SeriesOf<Reading>>>();
  readonly #known = new Map<readonly SeriesKey[], Map<string, Reading | null>>();
  readonly #declared: DeclaredMetrics;
  readonly #tagsTrafficByIteration: boolean;

  constructor(series: readonly Series[], declared: DeclaredMetrics = new Map(), tagsTrafficByIteration = false) {
    this.#tagsTrafficByIteration = tagsTrafficByIteration;
    this.#declared = declared;
    const byType = Map.groupBy(series, ({ value }) => value.type);
    this.steps = new SeriesTable(((byType.get("requests") ?? []) as SeriesOf<Requests>[]).map(rowOf));
    const counted = this.steps.all.filter(({ metric }) => metric !== CALLS_WITH_REQUESTS);
    this.requests = counted.length === this.steps.all.length ? this.steps : new SeriesTable(counted);
    this.failures = new SeriesTable((byType.get("failures") ?? []) as SeriesOf<Failures>[]);
    this.traces = (byType.get("traces")?.[0]?.value as Traces | undefined)?.requests ?? [];
    this.slowest = (byType.get("slowest") ?? []).flatMap(examplesIn);
    for (const type of TYPES) {
      for (const [metric, all] of Map.groupBy(byType.get(type) ?? [], (one) => ADDS_TO.get(one.metric) ?? one.metric)) {
        if ((this.typeOf(metric) ?? type) === type)
          this.#tables.set(metric, new SeriesTable(all as SeriesOf<Reading>[]));
      }
    }
    // Tests could name a metric of their own `read_delay` before there was a built-in one, and they keep that name.
    const delays = this.#tables.get(READ_DELAY);
    if (delays !== undefined && !this.#tables.has(READ_DELAY_METRIC) && !declared.has(READ_DELAY_METRIC))
      this.#tables.set(READ_DELAY_METRIC, delays);
  }

  /** Returns the type of a metric, which is unknown for a custom metric that was neither declared nor recorded. */
  typeOf(metric: string): Reading["type"] | undefined {
    const own = this.#declared.get(metric) ?? this.#tables.get(metric)?.all[0]!.value.type;
    return builtInType(metric) ?? own ?? CALL_METRICS.get(metric);
  }

  /** Returns true for a metric of measured calls, unless the script has its own metric of that name. */
  isOfCalls(metric: string): boolean {
    return CALL_METRICS.has(metric) && !this.#declared.has(metric) && !this.#tables.has(metric);
  }

  /** Returns the quantile function for a trend. Built-in trends use latency buckets, and custom trends use other buckets. */
  quantileFor(metric: string): Quantile {
    return builtInType(metric) === undefined && !this.isOfCalls(metric) ? trendQuantile : quantile;
  }

  /** Returns the names of the custom metrics in alphabetical order. */
  customMetrics(): string[] {
    const names = new Set([...this.#tables.keys(), ...this.#declared.keys()]);
    return [...names]
      .filter((metric) => builtInType(metric) === undefined && !metric.startsWith(INTERNAL_PREFIX))
      .sort();
  }

  /** Returns the series recorded under a metric's name. Metrics derived from requests use `requests` instead. */
  tableOf(metric: string): SeriesTable<SeriesOf<Reading>> {
    return this.#tables.get(metric) ?? new SeriesTable([]);
  }

  /** Returns the requests that match the tags. For a protocol-specific metric, only that protocol's requests count. */
  requestsOf(metric: string, tags: Tags): RequestSeries {
    const all = this.#rowsOf(metric).select(tags);
    return CALL_METRICS.has(metric) && !this.isOfCalls(metric) ? all : ofProtocols(metric, all);
  }

  /**
   * Returns the name under which to read a metric. Request phases and iterations are normally recorded per scenario
   * only. If a threshold selects them by other tags, a script also records them with all tags under an internal name.
   */
  sourceOf(metric: string, tags: Tags): string {
    const internal = INTERNAL_PREFIX + metric;
    if (!BY_SCENARIO_ONLY.includes(metric) || !this.#tables.has(internal)) return metric;
    return Object.keys(tags).every((name) => name === "scenario") ? metric : internal;
  }

  /**
   * Returns the sum of a metric's series that match the tags, or null if they hold no data. If no series matches and
   * `tags` has a `zone`, that tag is taken to mean the agents' zone rather than a tag set by the test.
   */
  read(metric: string, tags: Tags = {}): Reading | null {
    return this.#readTagged(metric, tags) ?? (Object.hasOwn(tags, "zone") ? this.ofZone(metric, tags) : null);
  }

  /** Returns the sum of what the agents of the zone in `tags` have reported for a selector (zones.ts). */
  ofZone(metric: string, tags: Tags): Reading | null {
    const key = zoneKeyOf(metric, tags);
    return this.#once(key.metric, this.tableOf(key.metric).select({ selector: tagOf(key, "selector") }), sumOf);
  }

  #rowsOf(metric: string): SeriesTable<RequestRow> {
    return this.isOfCalls(metric) ? this.steps : this.requests;
  }

  #readTagged(metric: string, tags: Tags): Reading | null {
    const presented = (this.isOfCalls(metric) ? OF_CALLS : REQUEST_METRICS).get(metric);
    if (presented === undefined) return this.#once(metric, this.tableOf(metric).select(tags), sumOf);
    const isOfIterations = this.#tagsTrafficByIteration && (metric === "data_sent" || metric === "data_received");
    const requests = isOfIterations
      ? this.#requestsOfIterations(tags)
      : this.#rowsOf(metric).select(this.#withCode(metric, tags));
    const ofRequests = this.#once(metric, requests, (selected) => {
      const found = ofProtocols(metric, selected);
      const reading = presented(found);
      const isMade = found.some(({ count, unanswered }) => count + unanswered > 0);
      return reading.type === "counter" && reading.sum === 0 && !isMade ? null : reading;
    });
    // As in k6, a script may declare a built-in metric and add to it.
    const added = this.#tables.get(metric)?.select(tags) ?? [];
    if (added.length === 0) return ofRequests;
    return sumOf(ofRequests === null ? added : [...added, { metric, tags: [], value: ofRequests }]);
  }

  /**
   * Returns the requests made by the iterations that match the tags. Requests inherit their VU's tags. If no iteration
   * has the tags, nothing is returned, even if some requests do. Iterations have no `group`, except in setup and
   * teardown.
   */
  #requestsOfIterations({ group, ...tags }: Tags): RequestSeries {
    const all = this.requests.select(tags);
    const groupOf = (row: RequestRow): string => /^::(setup|teardown)(?=::|$)/.exec(tagOf(row, "group"))?.[0] ?? "";
    const isByScenario = Object.keys(tags).every((name) => name === "scenario");
    if (!isByScenario && this.read(this.sourceOf("iterations", tags), tags) === null) return [];
    return group === undefined ? all : all.filter((row) => groupOf(row) === group);
  }

  /** Renames the `status` tag to `grpc_status` for a script's gRPC calls, because in k6 `status` is the gRPC code. */
  #withCode(metric: string, tags: Tags): Tags {
    const { status, ...others } = tags;
    if (metric !== "grpc_req_duration" || status === undefined) return tags;
    return this.requests.select({}).some(isCallOfScript) ? { ...others, grpc_status: status } : tags;
  }

  #once<S extends readonly SeriesKey[]>(metric: string, selected: S, read: (all: S) => Reading | null): Reading | null {
    return this.#known.getOrInsert(selected, new Map()).getOrInsertComputed(metric, () => {
      const reading = read(selected);
      return reading === null || isEmpty(reading) ? null : reading;
    });
  }
}

export function zoneKeyOf(metric: string, tags: Tags): SeriesKey {
  const selector = JSON.stringify(reservedTags(tags).flatMap(({ name, value }) => [name, value]));
  return { metric: `${INTERNAL_PREFIX}zone.${metric}`, tags: reservedTags({ selector }) };
}

/** Keeps the requests that count towards a metric: all protocols by default, or only those that the metric belongs to. */
function ofProtocols(metric: string, series: RequestSeries): RequestSeries {
  if (CALL_METRICS.has(metric)) return series.filter(isMeasuredCall);
  // As in k6, the HTTP metrics of a script leave out its gRPC calls and what its extensions do.
  const isOther = (one: RequestRow): boolean => isCallOfScript(one) || isMeasuredCall(one);
  if (metric.startsWith("http_") && series.some(isOther)) series = series.filter((one) => !isOther(one));
  const protocols: string[] = protocolsFor(metric);
  return protocols.length === 0 ? series : series.filter((one) => protocols.includes(tagOf(one, "protocol")));
}

export function isMeasuredCall(series: RequestRow): boolean {
  return tagOf(series, "protocol") === CALL_PROTOCOL;
}

function isCallOfScript(series: RequestSeries[number]): boolean {
  return tagOf(series, "grpc_status") !== "";
}

function builtInType(metric: string): Reading["type"] | undefined {
  return Object.hasOwn(METRICS, metric) ? METRICS[metric as keyof typeof METRICS] : undefined;
}

export type Quantile = (sketch: SketchData, q: number, count?: number) => number;

function isEmpty(reading: Reading): boolean {
  return reading.type === "rate" ? reading.total === 0 : reading.type === "trend" && reading.sketch.index.length === 0;
}

/** Adds up series of the same type. The addition is exact, so the order of merging does not affect the result. */
function sumOf(series: readonly SeriesOf<Reading>[]): Reading | null {
  const values = series.map(({ value }) => value);
  if (values.length === 0) return null;
  if (values[0]!.type !== "trend") return values.reduce(mergeValues);
  const trends = values as Trend[];
  const total = trends.map((one): ExactSum => ({ ...one, sum: one.sketch.sum })).reduce(addExactly);
  return trend({ ...mergeAll(trends, ({ sketch }) => sketch), sum: total.sum });
}
