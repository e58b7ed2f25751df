// Compiles the flows of a plan once per run. The result depends on the plan alone, so any thread can do this.

import { reservedValues } from "../../plan/requests.ts";
import { Protos } from "../../plan/schema/protos.ts";
import { valid } from "../../plan/syntax/read-result.ts";
import type { Plan, Scenario, ThinkStep } from "../../plan/types.ts";
import { httpOptionsOf } from "../protocols/http-options.ts";
import { httpOriginsOf } from "../session/targets.ts";
import { CompiledRequest } from "./request.ts";
import { Scope } from "./variables.ts";

export interface Flow {
  readonly scenario: Scenario;
  readonly steps: readonly (CompiledRequest | ThinkStep)[];
  readonly captureCount: number;
  /** Overflow must keep these values of each tag. */
  readonly reserved: ReadonlyMap<string, ReadonlySet<string>>;
}

/** Compiles the flows of all scenarios of a plan, in order. Throws PLAN_INVALID for an invalid template. */
export function compileFlows(plan: Plan): Flow[] {
  const protos = plan.protos === undefined ? null : valid(Protos.read(plan.protos));
  const origins = httpOriginsOf(plan.targets);
  const [base] = origins;
  const reserved = reservedValues(plan);
  return plan.scenarios.map((scenario) => {
    const scope = new Scope(plan, scenario);
    const context = { scenario, scope, base, protos, http: httpOptionsOf(scenario.http, origins) };
    const steps = scenario.flow.flatMap((step): (CompiledRequest | ThinkStep)[] =>
      step.kind === "think" ? [step] : step.kind === "request" ? [new CompiledRequest(step, context)] : [],
    );
    return { scenario, steps, captureCount: scope.captureCount, reserved };
  });
}
