// Converts an agent's totals for a run into readings of the metric catalogue.

import {
  DROP_REASONS,
  ERROR_KINDS,
  PHASES,
  STATUS_CLASSES,
  type StepDetail,
  type StepTotals,
  type Totals,
} from "../results.ts";
import { differenceOf, EMPTY_SKETCH, type SketchData } from "../sketch.ts";
import { type Meter, RUN_METERS as M } from "./meters.ts";
import { addUp, labelValue, type Reading } from "./reading.ts";

/** Holds the names of a plan's scenarios, steps and checks, indexed in the same way as the totals. */
export interface RunNames {
  readonly run: string;
  readonly plan: string;
  readonly scenarios: readonly string[];
  /** The `scenario` of a step is an index into `scenarios`. */
  readonly steps: readonly { readonly scenario: number; readonly name: string }[];
  readonly checks: readonly { readonly scenario: number; readonly name: string }[];
}

/** The "lean" level is for large swarms. It omits request and check names and combines the phases of all scenarios. */
export type Detail = "full" | "lean";

/** Returns the readings of one run. `startMs` is the start of the run in milliseconds since the Unix epoch. */
export function runReadings(
  names: RunNames,
  totals: Totals,
  details: readonly StepDetail[],
  startMs: number,
  detail: Detail = "full",
): Reading[] {
  const { run } = names;
  const readings: Reading[] = [];
  const add = (meter: Meter, labels: readonly string[], value: number | SketchData) => {
    // A counter or histogram has no series until it counts something. The export then puts a zero before its first
    // value.
    const isEmpty = typeof value === "number" ? meter.type === "counter" && value === 0 : value.index.length === 0;
    if (!isEmpty) readings.push({ meter, labels: [run, ...labels.map(labelValue)], value, startMs });
  };
  add(M.runInfo, [names.plan], 1);
  totals.scenarios.forEach((scenario, i) => {
    const name = names.scenarios[i]!;
    readings.push({ meter: M.iterations, labels: [run, labelValue(name)], value: scenario.started, startMs });
    add(M.iterationsCompleted, [name], scenario.completed);
    add(M.iterationsInFlight, [name], Math.max(0, scenario.started - scenario.completed - scenario.interrupted));
    DROP_REASONS.forEach((reason, r) => add(M.iterationsDropped, [name, reason], scenario.dropped[r] ?? 0));
    add(M.startDelay, [name], scenario.pacing);
    const phaseOf = detail === "full" ? name : "";
    PHASES.forEach((phase, p) => add(M.requestPhase, [phaseOf, phase], scenario.phases[p] ?? EMPTY_SKETCH));
  });
  totals.steps.forEach((step, i) => {
    const { scenario, name } = names.steps[i]!;
    addStep(add, names.scenarios[scenario]!, detail === "full" ? name : "", step, details[i]);
  });
  totals.checks.forEach(({ passed, failed }, i) => {
    const { scenario, name } = names.checks[i]!;
    const check = [names.scenarios[scenario]!, detail === "full" ? name : ""];
    add(M.checks, [...check, "pass"], passed);
    add(M.checks, [...check, "fail"], failed);
  });
  return addUp(readings);
}

function addStep(
  add: (meter: Meter, labels: readonly string[], value: number | SketchData) => void,
  scenario: string,
  request: string,
  step: StepTotals,
  detail: StepDetail | undefined,
): void {
  add(M.sentBytes, [scenario], step.bytesSent);
  add(M.receivedBytes, [scenario], step.bytesReceived);
  add(M.requestPhase, [scenario, "waiting"], step.waiting);
  if (detail === undefined) return;
  detail.outcomes.forEach((count, i) => {
    add(M.requests, [scenario, request, STATUS_CLASSES[i >> 1]!, (i & 1) === 0 ? "ok" : "fail"], count);
  });
  ERROR_KINDS.forEach((kind, i) => add(M.errors, [scenario, request, kind], detail.errors[i] ?? 0));
  add(M.requestDuration, [scenario, request, "ok"], differenceOf(step.duration, detail.failedDuration));
  add(M.requestDuration, [scenario, request, "fail"], detail.failedDuration);
}
