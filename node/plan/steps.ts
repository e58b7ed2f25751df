// Walks the steps of a parsed plan, including nested ones.

import { DEFAULTS } from "./defaults.ts";
import type { Path } from "./syntax/diagnostics.ts";
import type { LoopStep, Phase, Plan, RequestStep, Scenario, Step } from "./types.ts";

/** Returns the lists of steps that a step contains, each with its place within the step. */
export function flowsIn(step: Step): (readonly [Path, readonly Step[]])[] {
  switch (step.kind) {
    case "choose":
      return step.branches.map(({ flow }, i) => [["choose", i, "flow"], flow]);
    case "if":
      return [
        [["flow"], step.flow],
        [["else"], step.otherwise],
      ];
    case "loop":
    case "group":
      return [[["flow"], step.flow]];
    case "parallel":
      return [[["parallel"], step.steps]];
    default:
      return [];
  }
}

/** Yields every step with its place in the document, each before the steps that it contains. */
export function* placedSteps(flow: readonly Step[], path: Path): Generator<readonly [Path, Step]> {
  for (const [i, step] of flow.entries()) {
    yield [[...path, i], step];
    for (const [keys, nested] of flowsIn(step)) yield* placedSteps(nested, [...path, i, ...keys]);
  }
}

/** Returns all steps of a flow in the order of the plan, including nested ones. */
export function stepsIn(flow: readonly Step[]): Step[] {
  return flow.flatMap((step) => [step, ...flowsIn(step).flatMap(([, nested]) => stepsIn(nested))]);
}

export function requestsIn(flow: readonly Step[]): RequestStep[] {
  return stepsIn(flow).filter((step) => step.kind === "request");
}

/** Returns the flow with each request replaced by `change(request)`, and without its pauses. */
export function mapRequests(flow: readonly Step[], change: (step: RequestStep) => Step): Step[] {
  const mapped = (nested: readonly Step[]): Step[] => mapRequests(nested, change);
  return flow.flatMap((step): Step | Step[] => {
    switch (step.kind) {
      case "request":
        return change(step);
      case "think":
        return [];
      case "choose":
        return { ...step, branches: step.branches.map((branch) => ({ ...branch, flow: mapped(branch.flow) })) };
      case "if":
        return { ...step, flow: mapped(step.flow), otherwise: mapped(step.otherwise) };
      case "loop":
      case "group":
        return { ...step, flow: mapped(step.flow) };
      case "parallel":
        return { ...step, steps: mapped(step.steps) };
      default:
        return step;
    }
  });
}

/** Returns the steps of a phase as a scenario with one iteration. The requests of a renewal count as the setup's. */
export function phaseScenario(plan: Pick<Plan, Phase | "phaseHttp">, phase: Phase): Scenario {
  return {
    name: phase === "renew" ? "setup" : phase,
    executor: { kind: "shared-iterations", vus: 1, iterations: 1, maxDurationMs: DEFAULTS.maxDurationMs },
    startTimeMs: 0,
    gracefulStopMs: 0,
    flow: plan[phase] ?? [],
    ...(plan.phaseHttp === undefined ? {} : { http: plan.phaseHttp }),
  };
}

/**
 * Estimates the requests of an average iteration. It assumes that each condition holds half of the time, and that a
 * loop of unknown length has one round.
 */
export function averageRequests(flow: readonly Step[]): number {
  return flow.reduce((sum, step) => sum + requestsOfStep(step), 0);
}

function requestsOfStep(step: Step): number {
  switch (step.kind) {
    case "request":
      return 1;
    case "choose": {
      const total = step.branches.reduce((sum, { weight }) => sum + weight, 0);
      return step.branches.reduce((sum, { weight, flow }) => sum + (weight / total) * averageRequests(flow), 0);
    }
    case "if":
      return (averageRequests(step.flow) + averageRequests(step.otherwise)) / 2;
    case "loop":
      return (fixedRounds(step) ?? 1) * averageRequests(step.flow);
    default:
      return averageRequests(flowsIn(step).flatMap(([, flow]) => flow));
  }
}

/** Returns the number of rounds of a loop, or null if it is known only at run time. */
export function fixedRounds(loop: LoopStep): number | null {
  if (loop.while !== undefined || loop.until !== undefined) return null;
  const rounds = typeof loop.count === "number" ? loop.count : Array.isArray(loop.over) ? loop.over.length : null;
  return rounds === null ? null : Math.min(rounds, loop.max);
}
