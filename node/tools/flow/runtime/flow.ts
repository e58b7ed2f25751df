// Compiles the steps of a plan's scenarios into instructions. Each load thread does this once per run.

import { createRequire } from "node:module";
import { NO_INPUTS, type RunInputs } from "../../../engine/resources.ts";
import { httpOriginsOf } from "../../../engine/session/targets.ts";
import { isOverTls } from "../../../net/hosts.ts";
import { networkOf } from "../../../net/network.ts";
import { preloadTls } from "../../../net/socket.ts";
import { requestsOf, reservedValues, sharedEndpoints } from "../../../plan/requests.ts";
import { identityTemplates } from "../../../plan/syntax/identity.ts";
import { valid } from "../../../plan/syntax/read-result.ts";
import { ITERATION_FAILED } from "../../../plan/syntax/thresholds.ts";
import type { Plan, RequestStep, Scenario, Step, ThinkStep } from "../../../plan/types.ts";
import { httpOptionsOf, settingsOf } from "../../../protocols/http-options.ts";
import type { Protocols } from "../../../protocols/protocols.ts";
import type { Program } from "./instructions.ts";
import { CompiledRequest, type RequestContext } from "./request.ts";
import { Scope } from "./values/variables.ts";

// The code for control steps, setup and protobuf is loaded lazily, so that a simple plan starts sooner.
const require = createRequire(import.meta.url);
const protosModule = (): typeof import("../../../plan/schema/protos.ts") => require("../../../plan/schema/protos.ts");

export interface Flow extends Program<CompiledRequest> {
  readonly scenario: Scenario;
  /** The initial values of a VU's variables. The first `lastingCount` variables are kept between iterations. */
  readonly initialSlots: readonly unknown[];
  readonly lastingCount: number;
  /** The result of setup that `initialSlots` holds, and a function that gives those values for a renewed one. */
  readonly setupData: string | null;
  slotsFor(inputs: RunInputs): unknown[];
  /** Maps each variable that a step captures or sets to its index in `Variables.slots`. */
  readonly named: ReadonlyMap<string, number>;
  /** True if a threshold needs the fraction of iterations that fail. */
  readonly ratesIterations: boolean;
  /** For each tag, the values that are still recorded separately after the run reaches its limit of metric series. */
  readonly reserved: ReadonlyMap<string, ReadonlySet<string>>;
  /** Maps the names of the steps that are grouped in the results to their endpoints. */
  readonly endpoints: ReadonlyMap<string, string>;
}

/**
 * Compiles the flows of `scenarios`, in order. A request that needs a file or a secret that is not among the `inputs`
 * is not sent. Throws PLAN_INVALID for an invalid template.
 */
export function compileFlows(plan: Plan, inputs: RunInputs = NO_INPUTS, scenarios = plan.scenarios): Flow[] {
  const protos = plan.protos === undefined ? null : valid(protosModule().Protos.read(plan.protos));
  const origins = httpOriginsOf(plan.targets);
  const [base] = origins;
  const reserved = reservedValues(plan);
  const endpoints = sharedEndpoints(requestsOf(plan));
  const shared = { base, origins, protos, files: inputs.files };
  const identities =
    identityTemplates(plan.tls).length === 0 ? null : (require("./identity.ts") as typeof import("./identity.ts"));
  const common = networkOf(plan, inputs);
  const ratesIterations = plan.thresholds.some(({ metric }) => metric === ITERATION_FAILED);
  const ofSetup = setupValuesOf(plan, inputs);
  return scenarios.map((scenario) => {
    const scope = new Scope(plan, scenario, inputs);
    const localAddresses = scenario.http?.localAddresses;
    const network = localAddresses === undefined ? common : networkOf(plan, inputs, localAddresses);
    const program = programOf({
      ...shared,
      network,
      identityOf: identities?.compileIdentity(plan.tls!, network!, scope, inputs),
      scenario,
      scope,
      http: httpOptionsOf(settingsOf(scenario), origins),
    });
    const { named, lastingCount, slotCount } = scope;
    const slotsOf = (values: ReadonlyMap<string, unknown>): unknown[] => {
      const slots = new Array<unknown>(slotCount).fill(null);
      for (const [name, value] of values) if (named.has(name)) slots[named.get(name)!] = value;
      return slots;
    };
    const variables = {
      initialSlots: slotsOf(ofSetup),
      setupData: inputs.setupData,
      slotsFor: (renewed: RunInputs) => slotsOf(setupValuesOf(plan, renewed)),
    };
    return { ...program, ...variables, scenario, lastingCount, named, ratesIterations, reserved, endpoints };
  });
}

function setupValuesOf(plan: Plan, inputs: RunInputs): ReadonlyMap<string, unknown> {
  if (plan.setup === undefined) return new Map();
  return (require("./setup-data.ts") as typeof import("./setup-data.ts")).readSetupData(plan, inputs);
}

/** Loads the drivers and libraries that a plan's requests need, without connecting to anything. */
export function loadDrivers(plan: Plan, protocols: Protocols): void {
  if (plan.targets.some((target) => isOverTls(new URL(target)))) preloadTls();
  for (const { scenario, instructions } of compileFlows(plan)) {
    for (const instruction of instructions) {
      if (instruction.kind !== "request") continue;
      protocols.load(instruction.step.protocol, scenario);
      instruction.preload?.();
    }
  }
}

function programOf(context: RequestContext): Program<CompiledRequest> {
  const { flow, vuSetup } = context.scenario;
  if (vuSetup !== undefined || !flow.every(isPlain))
    return (require("./compiler.ts") as typeof import("./compiler.ts")).compileProgram(context);
  return {
    instructions: flow.map((step) => (step.kind === "think" ? step : new CompiledRequest(step, context))),
    start: 0,
  };
}

function isPlain(step: Step): step is RequestStep | ThinkStep {
  return step.kind === "request" || (step.kind === "think" && step.template === undefined);
}
