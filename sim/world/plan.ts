// Builds the plans that simulated swarms run, which have one request per iteration.

import { vusAt, type VusExecutor } from "../../node/plan/schedule/vu-time.ts";
import type { IterationsExecutor, Plan } from "../../node/plan/types.ts";
import { STEP } from "../agent/recorded.ts";
import { FIXED_ITERATION_MS, VU_ITERATION_MS } from "../agent/threads.ts";

/** The VUs of a script's arrival rate. */
const SCRIPT_VUS = { preAllocatedVUs: 100, maxVUs: 100 };

export function constantRate(name: string, ratePerSecond: number, seconds: number, gracefulStopMs = 0): Plan {
  const curve = {
    startPerSecond: ratePerSecond,
    stages: [{ durationMs: seconds * 1000, targetPerSecond: ratePerSecond }],
  };
  const executor = { kind: "constant-arrival-rate", curve, maxVUs: null } as const;
  const request = {
    kind: "request",
    protocol: "http",
    name: STEP,
    method: "GET",
    url: "/",
    headers: {},
    body: null,
  } as const;
  const step = { ...request, timeoutMs: 1000, checks: [], captures: [] };
  return {
    kind: "flow",
    name,
    targets: ["http://127.0.0.1:1"],
    start: { minAgents: 1, delayMs: 0 },
    onMinority: "stop",
    scenarios: [{ name: "hits", executor, startTimeMs: 0, gracefulStopMs, flow: [step] }],
    data: {},
    thresholds: [],
  };
}

/** Builds a plan whose VUs send `ratePerSecond` at their peak. A ramp starts at a quarter of that and ends at half. */
export function withVus(
  kind: "constant-vus" | "ramping-vus" | "script-vus" | "child-vus" | "script-arrivals" | IterationsExecutor["kind"],
  name: string,
  ratePerSecond: number,
  seconds: number,
  gracefulStopMs = 0,
  { preAllocatedVUs, maxVUs } = SCRIPT_VUS,
): Plan {
  const plan = constantRate(name, ratePerSecond, seconds, gracefulStopMs);
  const [scenario] = plan.scenarios;
  if (kind === "script-arrivals") {
    const executor = { ...scenario!.executor, preAllocatedVUs, maxVUs };
    return { ...plan, scenarios: [{ ...scenario!, executor }] };
  }
  if (kind === "shared-iterations" || kind === "per-vu-iterations") {
    const [users, rounds] = [(ratePerSecond * FIXED_ITERATION_MS) / 1000, (seconds * 1000) / FIXED_ITERATION_MS];
    const iterations = kind === "shared-iterations" ? users * rounds : rounds;
    return {
      ...plan,
      scenarios: [{ ...scenario!, executor: { kind, vus: users, iterations, maxDurationMs: 600_000 } }],
    };
  }
  const vus = (ratePerSecond * VU_ITERATION_MS) / 1000;
  const stages = [vus, vus / 2].map((target) => ({ durationMs: seconds * 500, target }));
  const executor =
    kind === "ramping-vus"
      ? { kind, startVUs: vus / 4, stages, gracefulRampDownMs: 0 }
      : ({ kind: "constant-vus", vus, durationMs: seconds * 1000 } as const);
  if (kind === "child-vus") return { ...plan, scenarios: [{ ...scenario!, executor, sequences: 1 }] };
  if (kind === "script-vus")
    return { ...plan, numbersIterations: true, scenarios: [{ ...scenario!, executor, exec: "default" }] };
  return { ...plan, scenarios: [{ ...scenario!, executor }] };
}

/** Returns how many iterations fit into the planned time of an executor's VUs. */
export function plannedIterations(executor: VusExecutor, forMs: number): number {
  let vuMs = 0;
  for (let atMs = 0; atMs < forMs; atMs++) vuMs += vusAt(executor, atMs);
  return Math.round(vuMs / VU_ITERATION_MS);
}
