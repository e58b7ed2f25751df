// Runs the steps of setup, renew or teardown once, as VU 0 with the first row of each table.

import { NO_INPUTS, type Phase, type PhaseResult } from "../../../engine/resources.ts";
import type { SessionContext } from "../../../engine/session/context.ts";
import { whyNotRenewed } from "../../../engine/session/renewed-value.ts";
import { Session } from "../../../engine/session/session.ts";
import { phaseScenario } from "../../../plan/steps.ts";
import { maskText } from "../../../plan/syntax/secrets.ts";
import type { Plan } from "../../../plan/types.ts";
import { monotonicMs } from "../../../timing/clock.ts";
import { BoundFlow } from "./bound-flow.ts";
import { compileFlows } from "./flow.ts";
import { FlowIteration } from "./iteration.ts";
import { readSetupData, writeSetupData } from "./setup-data.ts";

/** The requests are recorded in the metrics of `context`, with "setup" or "teardown" as their scenario. */
export async function runFlowPhase(
  phase: Phase,
  plan: Plan,
  context: SessionContext,
  skipsThinking = false,
): Promise<Omit<PhaseResult, "series">> {
  const inputs = context.resources ?? NO_INPUTS;
  // A setup that runs again begins without variables, as it did the first time.
  const steps = phase === "renew" && plan.renew === undefined ? "setup" : phase;
  const given = steps === "setup" ? { ...inputs, setupData: null } : inputs;
  const flow = compileFlows(plan, given, [phaseScenario(plan, steps)])[0]!;
  const state = {
    session: new Session(context, 0),
    slots: [...flow.initialSlots],
    initialSlots: flow.initialSlots,
    isReady: true,
    setupFailures: 0,
    retryAtMs: 0,
    jar: undefined,
  };
  const { promise, resolve } = Promise.withResolvers<unknown>();
  const iteration = new FlowIteration(new BoundFlow(flow, context, { phase, skipsThinking }), state, 0, 0, resolve);
  iteration.begin(null, monotonicMs());
  await promise;
  const why = failureOf(iteration);
  if (why !== null) return { outcome: "failed", data: null, error: maskText(why) };
  const values = new Map(
    [...flow.named].flatMap(([name, slot]) => (state.slots[slot] === null ? [] : [[name, state.slots[slot]]])),
  );
  const lost =
    phase === "renew"
      ? whyNotRenewed(Object.fromEntries(readSetupData(plan, inputs)), Object.fromEntries(values))
      : null;
  if (lost !== null) return { outcome: "failed", data: null, error: lost };
  return { outcome: "passed", data: phase === "teardown" ? null : writeSetupData(values, plan, inputs), error: "" };
}

function failureOf({ failure, isRefused, isStopping }: FlowIteration): string | null {
  if (failure !== null) return failure.step === "fail" ? failure.reason : `${failure.step}: ${failure.reason}`;
  if (isRefused) return "this agent's allow-list refuses a target of the plan; allow it with --allow-target";
  return isStopping ? "the target closed a connection without reading the request" : null;
}
