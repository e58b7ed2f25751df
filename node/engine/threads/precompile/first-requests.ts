// A new worker sends a few requests to itself, so that the request code is loaded and compiled before a run needs it.

import { TargetGuard } from "../../../net/guard.ts";
import type { HttpStep, Plan } from "../../../plan/types.ts";
import { NO_INPUTS } from "../../resources.ts";
import type { Runtime } from "../runners.ts";
import { runAlone } from "./run-alone.ts";
import { startStubServer } from "./stub-server.ts";

/** This many requests make V8 compile the request and response code. A higher value would only slow the start-up. */
const REQUESTS = 32;

const GET: HttpStep = {
  kind: "request",
  protocol: "http",
  name: "precompile",
  method: "GET",
  url: "/",
  headers: {},
  body: null,
  timeoutMs: 200,
  checks: [],
  captures: [],
};

/**
 * Sends a few requests to a stub server in this thread. Without this, the first requests of a run were measured to take
 * 30 to 60 ms longer, and arrivals that fall due meanwhile are late. Failures are ignored, because a broken
 * driver reports its errors during the real run.
 */
export async function sendFirstRequests(runtime?: Runtime): Promise<void> {
  const target = await startStubServer();
  if (target === null) return;
  const steps = planOf(target.origin);
  const { plan, inputs } = runtime?.precompilePlanOf?.(steps) ?? { plan: steps, inputs: NO_INPUTS };
  await runAlone(plan, 0, { guard: new TargetGuard({ loopbackOnly: true }), inputs, iterations: REQUESTS });
  target.close();
}

function planOf(origin: string): Plan {
  const executor = { kind: "per-vu-iterations", vus: 1, iterations: REQUESTS, maxDurationMs: 1000 } as const;
  return {
    kind: "flow",
    name: GET.name,
    targets: [origin],
    start: { minAgents: 1, delayMs: 0 },
    onMinority: "stop",
    scenarios: [{ name: GET.name, executor, startTimeMs: 0, gracefulStopMs: 0, flow: [GET] }],
    data: {},
    thresholds: [],
  };
}
