// Converts an agent's results for a run into readings: those of the metric catalogue, and the run's custom metrics.

import { DROP_REASONS, ERROR_KINDS, PHASES, type ScenarioTotals } from "../results.ts";
import {
  CALL_PROTOCOL,
  CALLS_WITH_REQUESTS,
  CHECKS,
  INTERNAL_PREFIX,
  ITERATION_FAILURES,
  type Series,
  type Tag,
} from "../series/series.ts";
import { EMPTY_SKETCH, type SketchData } from "../sketch.ts";
import { customMeter, tagLabels } from "./custom.ts";
import { withExemplars } from "./exemplars.ts";
import type { Meter } from "./meter.ts";
import { RUN_METERS as M } from "./meters.ts";
import { addUp, type Label, labelValue, type Reading, readingKey } from "./reading.ts";

export interface RunNames {
  readonly run: string;
  readonly plan: string;
  /** The scenario names, in the same order as the `ScenarioTotals`. */
  readonly scenarios: readonly string[];
}

/**
 * The "lean" level is for large swarms. It omits tags and the names of requests and checks, and combines the phases of
 * all scenarios.
 */
export type Detail = "full" | "lean";

/** Above this many agents, request and check names are not exported. Prometheus easily holds 500 agents' 250 series each. */
export const LEAN_ABOVE_MEMBERS = 500;

type Add = (meter: Meter, labels: readonly string[], value: number | SketchData, tags?: readonly Label[]) => void;

/** The built-in tags of requests and checks. Unlike the user's tags, they are not exported as `tag_*` labels. */
const BUILT_IN_TAGS = new Set(["scenario", "name", "protocol", "method", "status", "expected_response", "check"]);
const SCENARIO_TAG = new Set(["scenario"]);
const ERRORS: ReadonlySet<string> = new Set(ERROR_KINDS);
const ENDED_EARLY: ReadonlySet<string> = new Set(ITERATION_FAILURES);

/** Returns the readings of one run. `startMs` is the start of the run in milliseconds since the Unix epoch. */
export function readingsOfRun(
  names: RunNames,
  scenarios: readonly ScenarioTotals[],
  series: readonly Series[],
  startMs: number,
  detail: Detail = "full",
): Reading[] {
  const { run } = names;
  const readings: Reading[] = [];
  const add: Add = (meter, labels, value, tags = []) => {
    // Skip counters and histograms that are still empty; the exporter inserts a zero before their first value. Custom
    // counters are kept at zero, because they can decrease to zero and their series must continue.
    const isZero = meter.type === "counter" && value === 0 && !meter.isCustom;
    if (typeof value === "number" ? isZero : value.index.length === 0) return;
    readings.push({
      meter,
      labels: [run, ...labels.map((text) => labelValue(text))],
      value,
      startMs,
      ...(tags.length > 0 && { tags }),
    });
  };
  add(M.runInfo, [names.plan], 1);
  const inFlight = scenarios.map(({ started, completed, interrupted }) =>
    Math.max(0, started - completed - interrupted),
  );
  const vus = inFlight.reduce((sum, count) => sum + count, 0);
  add(M.vus, [], vus);
  scenarios.forEach((scenario, i) => {
    const name = names.scenarios[i]!;
    readings.push({ meter: M.iterations, labels: [run, labelValue(name)], value: scenario.started, startMs });
    add(M.iterationsCompleted, [name], scenario.completed);
    add(M.iterationsInFlight, [name], inFlight[i]!);
    DROP_REASONS.forEach((reason, r) => add(M.iterationsDropped, [name, reason], scenario.dropped[r] ?? 0));
    add(M.startDelay, [name], scenario.pacing);
    const phaseOf = detail === "full" ? name : "";
    PHASES.forEach((phase, p) => add(M.requestPhase, [phaseOf, phase], scenario.phases[p] ?? EMPTY_SKETCH));
  });
  // The series limit keeps the readings that come first. Add checks last, so a large plan loses the check names first.
  const isFull = detail === "full";
  addCustom(add, series, isFull);
  for (const one of series) addRequests(add, one, isFull);
  for (const one of series) addErrors(add, one, isFull);
  for (const one of series) addChecks(add, one, isFull);
  return withExemplars(addUp(readings), series);
}

function valueOf(tags: readonly Tag[], name: string): string {
  return tags.find((tag) => tag.name === name)?.value ?? "";
}

/** The class is "none" if there was no response or the status is not HTTP's. A gRPC code gets the prefix grpc. */
function statusOf(status: string, protocol: string): { readonly kind: string; readonly code: string } {
  if (/^[1-5]\d\d$/.test(status)) return { kind: `${status[0]}xx`, code: status };
  return { kind: "none", code: protocol === "grpc" && /^\d\d?$/.test(status) ? `grpc ${status}` : "" };
}

function addRequests(add: Add, { metric, tags, value }: Series, isFull: boolean): void {
  if (value.type !== "requests") return;
  const scenario = valueOf(tags, "scenario");
  const request = isFull ? valueOf(tags, "name") : "";
  const outcome = valueOf(tags, "expected_response") === "false" ? "fail" : "ok";
  const own = isFull ? tagLabels(tags, BUILT_IN_TAGS) : [];
  const protocol = valueOf(tags, "protocol");
  if (metric !== CALLS_WITH_REQUESTS) {
    const { kind, code } = statusOf(valueOf(tags, "status"), protocol);
    add(M.sentBytes, [scenario], value.bytesSent);
    add(M.receivedBytes, [scenario], value.bytesReceived);
    add(M.requestPhase, [scenario, "waiting"], value.waiting);
    add(M.requests, [scenario, request, kind, outcome, code], value.count, own);
    add(M.requestDuration, [scenario, request, outcome], value.duration, own);
  }
  // A measured call has no method, and that of every gRPC call is POST. Their names say what they do.
  const method = protocol === CALL_PROTOCOL || protocol === "grpc" ? request : valueOf(tags, "method");
  if (protocol === "" || protocol === "http") return;
  add(M.operations, [protocol, method, outcome], value.count);
  add(M.operationDuration, [protocol, method], value.duration);
}

function addErrors(add: Add, { tags, value }: Series, isFull: boolean): void {
  if (value.type !== "failures") return;
  const [scenario, kind] = [valueOf(tags, "scenario"), valueOf(tags, "kind")];
  if (ERRORS.has(kind)) add(M.errors, [scenario, isFull ? valueOf(tags, "name") : "", kind], value.count);
  else if (ENDED_EARLY.has(kind)) add(M.iterationsFailed, [scenario, kind], value.count);
}

function addChecks(add: Add, { metric, tags, value }: Series, isFull: boolean): void {
  if (metric !== CHECKS || value.type !== "rate") return;
  const check = [valueOf(tags, "scenario"), isFull ? valueOf(tags, "check") : ""];
  const own = isFull ? tagLabels(tags, BUILT_IN_TAGS) : [];
  add(M.checks, [...check, "pass"], value.hits, own);
  add(M.checks, [...check, "fail"], value.total - value.hits, own);
}

function addCustom(add: Add, series: readonly Series[], isFull: boolean): void {
  // Several gauges can end up with the same labels. Export only the latest, because their sum would be meaningless.
  const gauges = new Map<string, { atMs: number; add(): void }>();
  for (const { metric, tags, value } of series) {
    if (value.type === "requests" || value.type === "failures" || metric === CHECKS) continue;
    if (value.type === "traces" || value.type === "slowest" || metric.startsWith(INTERNAL_PREFIX)) continue;
    const meter = customMeter(metric, value.type);
    const scenario = valueOf(tags, "scenario");
    const own = isFull ? tagLabels(tags, SCENARIO_TAG) : [];
    if (value.type === "counter") add(meter, [scenario], value.sum, own);
    else if (value.type === "trend") add(meter, [scenario], value.sketch, own);
    else if (value.type === "rate") {
      add(meter, [scenario, "pass"], value.hits, own);
      add(meter, [scenario, "fail"], value.total - value.hits, own);
    } else {
      const key = readingKey(meter, [labelValue(scenario)], own);
      if (value.atMs >= (gauges.get(key)?.atMs ?? value.atMs))
        gauges.set(key, { atMs: value.atMs, add: () => add(meter, [scenario], value.value, own) });
    }
  }
  for (const gauge of gauges.values()) gauge.add();
}
