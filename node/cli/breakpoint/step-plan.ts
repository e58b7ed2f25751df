// Derives the plan for one step of a breakpoint search. It runs the user's scenarios at one constant load, without the
// thresholds that depend on the rate. The scenarios that others start after get a plan of their own, which runs once.

import {
  type Document,
  overrideStart,
  overrideWarmUp,
  isPaced,
  peakOf,
  replaceExecutors,
  usersOf,
} from "../../loader/overrides.ts";
import { lastScenariosOf } from "../../plan/schedule/sequence.ts";
import { scaledVus } from "../../plan/schedule/vu-time.ts";
import { formatDuration } from "../../plan/syntax/units.ts";
import type { Plan, Scenario, Threshold } from "../../plan/types.ts";
import { toolOf } from "../tools.ts";
import type { Range } from "./range.ts";

/** Returns true for a lower bound on a count or throughput, which would fail whenever the search tries a low rate. */
function dependsOnRate(
  { metric, aggregator, comparison }: Threshold,
  isFraction: (metric: string) => boolean,
): boolean {
  return comparison.startsWith(">") && (aggregator === "count" || (aggregator === "rate" && !isFraction(metric)));
}

export class StepPlan {
  /** The thresholds that were dropped from the plan, each formatted as `metric expression`. */
  readonly leftOut: readonly string[];
  /** The names of the scenarios that run once before the search. */
  readonly earlier: readonly string[];
  readonly #plan: Plan;
  readonly #load: readonly Scenario[];
  readonly #warmUpMs: number;
  readonly #document: Document;
  readonly #earlierThresholds: Record<string, unknown[]> = {};

  /** Each step begins with the warm-up, and lasts that much longer. */
  constructor(plan: Plan, document: string, isFraction: (metric: string) => boolean, warmUpMs = 0) {
    this.#warmUpMs = warmUpMs;
    this.#plan = plan;
    this.#load = lastScenariosOf(plan);
    this.earlier = plan.scenarios.filter((one) => !this.#load.includes(one)).map(({ name }) => name);
    const { thresholds = {}, start: _start, factor: _factor, ...rest } = JSON.parse(document) as Document;
    const leftOut: string[] = [];
    // Index of the next entry of `plan.thresholds`, which lists the thresholds in the same order as the document.
    let next = 0;
    const kept = Object.entries(thresholds as Record<string, unknown[]>).map(([selector, list]) => {
      const usable = list.filter(() => {
        const threshold = plan.thresholds[next++]!;
        if (this.earlier.includes(threshold.tags["scenario"] ?? "")) {
          this.#earlierThresholds[selector] = list;
          return false;
        }
        if (dependsOnRate(threshold, isFraction)) leftOut.push(`${selector} ${threshold.expression}`);
        return !dependsOnRate(threshold, isFraction);
      });
      return [selector, usable] as const;
    });
    this.#document = { ...rest, thresholds: Object.fromEntries(kept.filter(([, list]) => list.length > 0)) };
    overrideWarmUp(this.#document, { "warm-up": warmUpMs });
    this.leftOut = leftOut;
  }

  /** Returns the plan document of the earlier scenarios. It has only the thresholds that select one of them. */
  before(): string {
    const { warmUp: _warmUp, ...document } = structuredClone(this.#document);
    for (const { name } of this.#load) delete document.scenarios[name];
    overrideStart(document, { queue: this.#plan.start.queue === true });
    return JSON.stringify({ ...document, thresholds: this.#earlierThresholds });
  }

  /** Returns the plan document for one step. Each scenario runs at the same multiple of its peak. */
  at(load: number, { unit, planned }: Pick<Range, "unit" | "planned">, measuredMs: number, delayMs = 0): string {
    const durationMs = this.#warmUpMs + measuredMs;
    const document = structuredClone(this.#document);
    if (delayMs > 0) document["start"] = { delay: formatDuration(Math.ceil(delayMs)) };
    overrideStart(document, { queue: this.#plan.start.queue === true });
    const { withUsers } = toolOf(this.#plan).hooks?.() ?? {};
    if (withUsers !== undefined) return JSON.stringify(withUsers(document, load, durationMs));
    for (const name of this.earlier) delete document.scenarios[name];
    for (const written of Object.values(document.scenarios)) {
      delete written["startAfter"];
      delete written["startTime"];
    }
    replaceExecutors(document, this.#load, (i) => {
      const scenario = this.#load[i]!;
      const peak = isPaced(scenario) ? peakOf(scenario.executor) : Math.max(1, peakOf(scenario.executor));
      if (unit !== undefined && !isPaced(scenario)) return usersOf(scaledVus(peak, load / planned), null, durationMs);
      const rate = (load * peak) / planned;
      return { executor: "constant-arrival-rate", rate, duration: formatDuration(durationMs), ...this.#vusOf(i) };
    });
    return JSON.stringify(document);
  }

  /** A step keeps a scenario's limit of VUs, because the test may have data or accounts for only so many. */
  #vusOf(index: number): Record<string, unknown> {
    const written = this.#document.scenarios[this.#load[index]!.name]!;
    return Object.fromEntries(Object.entries(written).filter(([key]) => key === "maxVUs" || key === "preAllocatedVUs"));
  }
}
