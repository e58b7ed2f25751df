// Decides before which runs a thread makes V8 compile the request code, and derives the plan that does so: the same steps,
// slower, shorter and sent to a stub server.

import { curveOf } from "../../../plan/schedule/curve.ts";
import { averageRequests, mapRequests, requestsIn } from "../../../plan/steps.ts";
import type { ArrivalRateExecutor, HttpSettings, Plan, RequestStep, Scenario } from "../../../plan/types.ts";
import { rowOf, type Stub } from "../../../protocols/table.ts";

/** The precompilation has two passes. The first makes V8 specialize the code for one run's objects, and the second undoes that. */
export const PASSES = 2;
/**
 * The duration of one precompilation pass. A lower value would leave code uncompiled: at 150 ms, a thread that shares a core
 * with the compiler drops about 1,000 iterations at 20,000 per second. A higher value would delay solo runs.
 */
export const PASS_MS = 250;
/** The pause between the precompilation and the run, in which connections close and pending compilation finishes. */
export const SETTLE_MS = 200;
/** The precompilation starts this long before its run. */
export const PRECOMPILE_LEAD_MS = PASSES * PASS_MS + SETTLE_MS;

/** A worker needs no precompilation if its initial request rate is below this, because even unoptimized code keeps up. */
const MIN_PER_SECOND = 2_000;
/**
 * A precompilation pass ramps from a fifth of its peak rate to at most this many requests per second. A thread that also
 * serves its own requests cannot do much more with unoptimized code, and would leave the compiler no CPU time.
 */
const MAX_PER_SECOND = 10_000;
const INITIAL_FRACTION = 0.2;
/** A scenario's initial rate is measured over this period from its start. */
const BEGINNING_MS = 1000;

const NO_REQUEST = { kind: "think", minMs: 0, maxMs: 0 } as const;

/**
 * Returns true if a worker with this share (0 to 1) of a run should precompile. Closed-model scenarios do not count,
 * because they drop nothing while their code is slow.
 */
export function needsPrecompiling(plan: Plan, share: number): boolean {
  return share * initialRequestRate(plan) >= MIN_PER_SECOND;
}

/** Returns how long before its start a run must reach the workers, if that many workers share it evenly. */
export function precompileLeadMs(plan: Plan, workers: number): number {
  return needsPrecompiling(plan, 1 / workers) ? PRECOMPILE_LEAD_MS : 0;
}

/** Returns the plan for one precompilation pass. `share` is the worker's fraction of the load, as in the real run. */
export function precompilePlanOf(plan: Plan, share: number, origin: string): Plan {
  const slower = Math.min(1, MAX_PER_SECOND / (share * initialRequestRate(plan)));
  const scenarios = plan.scenarios.flatMap((scenario): Scenario[] => {
    const perSecond = slower * initialIterationRate(scenario);
    if (perSecond === 0) return [];
    const { name, flow, vuSetup, http } = scenario;
    const stages = [{ durationMs: PASS_MS, targetPerSecond: perSecond }];
    const curve = { startPerSecond: INITIAL_FRACTION * perSecond, stages };
    const { connections } = scenario.executor as ArrivalRateExecutor;
    const executor: ArrivalRateExecutor = {
      kind: "ramping-arrival-rate",
      curve,
      maxVUs: null,
      ...(connections === undefined ? {} : { connections }),
    };
    // Think steps are left out, and so are scenarios that have no step that the stub server can handle.
    if (!requestsIn(flow).some(canGoToStub)) return [];
    const toStub = (step: RequestStep): RequestStep => toStubStep(step, { origin, targets: plan.targets });
    const rest = {
      ...(http === undefined ? {} : { http: toStubSettings(http) }),
      ...(vuSetup === undefined ? {} : { vuSetup: mapRequests(vuSetup, toStub) }),
    };
    return [{ name, executor, startTimeMs: 0, gracefulStopMs: 0, flow: mapRequests(flow, toStub), ...rest }];
  });
  // Remove proxies and host mappings, which would route the precompilation's requests away from the stub server. Keep `setup`,
  // because it declares variables. A load thread never runs it.
  const { proxy: _proxy, proxies: _proxies, hosts: _hosts, tls: _tls, ...own } = plan;
  const data = Object.fromEntries(
    Object.entries(plan.data).map(([name, table]) => [name, table.order === "unique" ? repeating(table) : table]),
  );
  // The `tcp:` target lets steps that send raw messages reach the stub server, on the same port as HTTP requests.
  return { ...own, targets: [origin, origin.replace("http:", "tcp:")], scenarios, data, thresholds: [] };
}

/** Removes `order: unique`, so that the precompilation neither consumes the run's rows nor runs out of rows. */
function repeating({ order: _order, ...table }: Plan["data"][string]): Plan["data"][string] {
  return table;
}

/** Returns the initial requests per second, summed over all scenarios and the whole swarm. */
function initialRequestRate({ scenarios }: Plan): number {
  const requests = (one: Scenario) =>
    initialIterationRate(one) *
    averageRequests(mapRequests(one.flow, (step) => (canGoToStub(step) ? step : NO_REQUEST)));
  return scenarios.reduce((sum, one) => sum + requests(one), 0);
}

function canGoToStub(step: RequestStep): boolean {
  return rowOf(step.protocol).toStub !== null;
}

/** A step that the stub server cannot serve becomes a plain GET, so that its captures remain defined for later steps. */
function toStubStep(step: RequestStep, stub: Stub): RequestStep {
  const { kind, name, timeoutMs, checks, captures } = step;
  const get = { protocol: "http", method: "GET", url: "/", headers: {}, body: null } as const;
  return rowOf(step.protocol).toStub?.(step, stub) ?? { kind, name, timeoutMs, checks, captures, ...get };
}

function initialIterationRate({ executor }: Scenario): number {
  if (executor.kind !== "constant-arrival-rate" && executor.kind !== "ramping-arrival-rate") return 0;
  return curveOf(executor).firstAtOrAfter(BEGINNING_MS) / (BEGINNING_MS / 1000);
}

/** Removes settings that do not suit the precompilation. The stub server has no HTTP/2, and undici would take time to load. */
function toStubSettings({
  version: _version,
  client: _client,
  localAddresses: _addresses,
  ...http
}: HttpSettings): HttpSettings {
  return http;
}
