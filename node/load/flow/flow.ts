// Compiles the flows of a plan once per run. Each load thread does this for itself.

import { reservedValues } from "../../plan/requests.ts";
import { Protos } from "../../plan/schema/protos.ts";
import { valid } from "../../plan/syntax/read-result.ts";
import { ITERATION_FAILED } from "../../plan/syntax/thresholds.ts";
import type { Plan, Scenario } from "../../plan/types.ts";
import { networkOf } from "../base/network.ts";
import { NO_INPUTS, type RunInputs } from "../base/resources.ts";
import { httpOptionsOf } from "../protocols/http-options.ts";
import { httpOriginsOf } from "../session/targets.ts";
import { Compiler } from "./compiler.ts";
import type { Instruction } from "./instructions.ts";
import type { CompiledRequest } from "./request.ts";
import { readSetupData } from "./setup-data.ts";
import { Scope, type Variables } from "./values/variables.ts";

export interface Flow {
  readonly scenario: Scenario;
  /** The instructions of `vuSetup` come first, and those of the flow begin at `start`. */
  readonly instructions: readonly Instruction<CompiledRequest>[];
  readonly start: number;
  /** A new VU has these values in its slots. The first `lastingCount` are kept from one iteration to the next. */
  readonly initialSlots: readonly unknown[];
  readonly lastingCount: number;
  /** Maps each variable that a step captures or sets to its slot. */
  readonly named: ReadonlyMap<string, number>;
  /** True if a threshold needs the fraction of iterations that fail. */
  readonly ratesIterations: boolean;
  /** Overflow must keep these values of each tag. */
  readonly reserved: ReadonlyMap<string, ReadonlySet<string>>;
}

/**
 * Compiles the flows of `scenarios`, in order. A request that needs a file or a secret that is not among the `inputs`
 * is not sent. Throws PLAN_INVALID for an invalid template.
 */
export function compileFlows(plan: Plan, inputs: RunInputs = NO_INPUTS, scenarios = plan.scenarios): Flow[] {
  const protos = plan.protos === undefined ? null : valid(Protos.read(plan.protos));
  const origins = httpOriginsOf(plan.targets);
  const [base] = origins;
  const reserved = reservedValues(plan);
  const shared = { base, protos, files: inputs.files, network: networkOf(plan, inputs) };
  const ratesIterations = plan.thresholds.some(({ metric }) => metric === ITERATION_FAILED);
  const ofSetup = readSetupData(plan, inputs);
  return scenarios.map((scenario) => {
    const scope = new Scope(plan, scenario, inputs);
    const compiler = new Compiler({ ...shared, scenario, scope, http: httpOptionsOf(scenario.http, origins) });
    if (scenario.vuSetup !== undefined) {
      compiler.add(scenario.vuSetup, { visit: vuOf, vu: vuOf });
      compiler.addAction((iteration) => iteration.markReady());
    }
    const start = compiler.end;
    // The numbers of iterations have gaps if VUs repeat the flow for a duration.
    const hasGaps = scenario.executor.kind === "constant-vus" || scenario.executor.kind === "ramping-vus";
    compiler.add(scenario.flow, { visit: hasGaps ? null : ({ k }) => k, vu: vuOf });
    const { named, lastingCount, slotCount } = scope;
    const initialSlots = new Array<unknown>(slotCount).fill(null);
    for (const [name, value] of ofSetup) if (named.has(name)) initialSlots[named.get(name)!] = value;
    return {
      scenario,
      instructions: compiler.instructions,
      start,
      initialSlots,
      lastingCount,
      named,
      ratesIterations,
      reserved,
    };
  });
}

function vuOf({ vu }: Variables): number {
  return vu;
}
