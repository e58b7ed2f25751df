// Estimates what an average iteration of a scenario does, and lists the assumptions behind the estimate.

import { fixedRounds, flowsIn, stepsIn } from "../../plan/steps.ts";
import type { Plan, Scenario, Step } from "../../plan/types.ts";

export interface Average {
  readonly requests: number;
  /** The number of responses that the iteration waits for in sequence. Parallel requests count once. */
  readonly roundTrips: number;
  readonly thinkMs: number;
}

/** Values given by the user, which override the estimate. */
export interface Given {
  readonly requests?: number | null | undefined;
  readonly thinkMs?: number | null | undefined;
}

const NOTHING: Average = { requests: 0, roundTrips: 0, thinkMs: 0 };
const ONE_REQUEST: Average = { requests: 1, roundTrips: 1, thinkMs: 0 };
/** Matches the expression that the plan parser generates for a loop with `count: { min, max }`. */
const RANDOM_COUNT = /^randomInt\((\d+), ?(\d+)\)$/;

/** A scenario that runs the user's code has no steps to count, so it is assumed to send one request. */
export function averageOf({ flow }: Scenario, latencyMs: number, given: Given): Average {
  const own = flow.length === 0 ? ONE_REQUEST : ofFlow(flow, latencyMs);
  const requests = given.requests ?? own.requests;
  const roundTrips = own.requests === 0 ? requests : (own.roundTrips * requests) / own.requests;
  return { requests, roundTrips, thinkMs: given.thinkMs ?? own.thinkMs };
}

export function durationMsOf({ roundTrips, thinkMs }: Average, latencyMs: number): number {
  return roundTrips * latencyMs + thinkMs;
}

function ofFlow(flow: readonly Step[], latencyMs: number): Average {
  return weighted(flow.map((step) => [1, ofStep(step, latencyMs)]));
}

function ofStep(step: Step, latencyMs: number): Average {
  const of = (flow: readonly Step[]): Average => ofFlow(flow, latencyMs);
  switch (step.kind) {
    case "request":
      return ONE_REQUEST;
    case "think":
      return { ...NOTHING, thinkMs: (step.minMs + step.maxMs) / 2 };
    case "choose": {
      const total = step.branches.reduce((sum, { weight }) => sum + weight, 0);
      const branches = step.branches.map(({ weight, flow }) => [weight / total, of(flow)] as const);
      return weighted(step.per === "vu" ? byIterations(branches, latencyMs) : branches);
    }
    case "if":
      return weighted([step.flow, step.otherwise].map((flow) => [0.5, of(flow)]));
    case "loop":
      return weighted([[roundsOf(step) ?? 1, of(step.flow)]]);
    case "parallel": {
      const parts = step.steps.map((each) => of([each]));
      const longest = parts.reduce((a, b) => (durationMsOf(b, latencyMs) > durationMsOf(a, latencyMs) ? b : a));
      return { ...longest, requests: of(step.steps).requests };
    }
    default:
      return of(flowsIn(step).flatMap(([, flow]) => flow));
  }
}

type Part = readonly [factor: number, Average];

/** Converts each user class's share of the VUs to its share of the iterations, which is larger for faster classes. */
function byIterations(classes: readonly Part[], latencyMs: number): Part[] {
  const rates = classes.map(([share, average]) => share / Math.max(durationMsOf(average, latencyMs), latencyMs));
  const total = rates.reduce((sum, rate) => sum + rate, 0);
  return classes.map(([, average], i) => [rates[i]! / total, average]);
}

function roundsOf(loop: Extract<Step, { kind: "loop" }>): number | null {
  const [, min, max] = RANDOM_COUNT.exec(String(loop.count))?.map(Number) ?? [];
  return min === undefined ? fixedRounds(loop) : (min + max!) / 2;
}

function weighted(parts: readonly Part[]): Average {
  const sum = (key: keyof Average): number => parts.reduce((total, [factor, part]) => total + factor * part[key], 0);
  return { requests: sum("requests"), roundTrips: sum("roundTrips"), thinkMs: sum("thinkMs") };
}

/** Returns one sentence for each assumption that the estimate had to make about the iterations. */
export function iterationAssumptionsOf(plan: Plan, { requests = null, thinkMs = null }: Given): string[] {
  const remedy = "loadswarm debug shows an iteration, and --requests-per-iteration sets the number";
  if (plan.scenarios.some(({ flow }) => flow.length === 0)) {
    return [
      "the test gives its iterations or VUs, but only running its code shows what an iteration does",
      ...(requests === null ? [`an iteration is taken to send one request; ${remedy}`] : []),
      ...(thinkMs === null ? ["an iteration is taken not to sleep; --think-time sets its pauses"] : []),
    ];
  }
  const steps = requests === null ? plan.scenarios.flatMap(({ flow }) => stepsIn(flow)) : [];
  const guesses = [
    ...(thinkMs === null && steps.some((step) => step.kind === "think" && step.template !== undefined)
      ? ["a pause that comes from a variable is taken to be 0; --think-time sets the pauses"]
      : []),
    ...(steps.some(({ kind }) => kind === "if") ? ["a condition is taken to hold half of the time"] : []),
    ...(steps.some((step) => step.kind === "loop" && roundsOf(step) === null)
      ? ["a loop of unknown length is taken to have one round"]
      : []),
  ];
  return guesses.length === 0 ? [] : [`${guesses.join(", and ")}; ${remedy}`];
}
