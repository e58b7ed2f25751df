// Finds the hosts in a plan that this agent may not send load to, so that the run is refused before it starts.

import { isIP } from "node:net";
import type { PlanDiagnostic } from "../common/diagnostic.ts";
import { LoadswarmError } from "../common/errors.ts";
import { RequestError } from "../metrics/errors/outcome.ts";
import type { TargetGuard } from "../net/guard.ts";
import { dialledHostsOf } from "../net/network.ts";
import { proxyAddressFor } from "../net/proxy-choice.ts";
import { observedUrlsOf } from "../plan/syntax/observe.ts";
import type { Plan } from "../plan/types.ts";

/** The timeout is short, so a silent name server cannot delay every run. Each connection is checked again later. */
const LOOKUP_TIMEOUT_MS = 1000;

const ADVICE =
  "start the agents with --allow-target to send load to other machines " +
  "(in Kubernetes, give that flag to `loadswarm up`, or set the chart's allowTargets)";

/**
 * Returns an error for each refused host of the plan. A name that does not resolve is accepted here, and fails during
 * the run.
 * @throws LoadswarmError TARGET_REFUSED if one of `origins`, a script's known targets, is refused
 */
export async function refusedTargets(
  plan: Plan,
  origins: readonly string[],
  guard: TargetGuard,
  zone: string,
): Promise<PlanDiagnostic[]> {
  const refusalsOf = (targets: readonly string[]) => refusalsOfHosts(plan, targets, guard, zone);
  const ofScript = origins.length === 0 ? [] : await refusalsOf(origins);
  if (ofScript.length > 0)
    throw new LoadswarmError("TARGET_REFUSED", ofScript.join("; "), `Nothing was started; ${ADVICE}.`);
  const ofPlan = await refusalsOf([...plan.targets, ...observedUrlsOf(plan)]);
  return ofPlan.map((message) => ({ path: "target", line: 1, column: 1, message: `${message}; ${ADVICE}` }));
}

/** Returns a message for each host among `targets` and the plan's proxies that the guard refuses. */
export async function refusalsOfHosts(
  plan: Plan,
  targets: readonly string[],
  guard: TargetGuard,
  zone: string,
): Promise<string[]> {
  // Resolve names only if this agent's zone takes part in the run: a name may have other addresses in other zones.
  const checksNames = plan.zones === undefined || plan.zones.some(({ name }) => name === zone);
  const all = targets.flatMap((target) => {
    const [host, ...proxies] = dialledHostsOf({ ...plan, targets: [target] });
    const isProxied = proxyAddressFor(plan, new URL(target)) !== null;
    return [[host!, isProxied] as const, ...proxies.map((proxy) => [proxy, false] as const)];
  });
  // A script's plan lists no targets, but it may name a proxy, which must be checked too.
  const ofProxy = dialledHostsOf({ ...plan, targets: [] }).map((proxy) => [proxy, false] as const);
  const refusals = [...new Map([...all, ...ofProxy])].map(async ([host, isProxied]) => {
    const isSettled = !checksNames || isIP(host) !== 0 || guard.listsName(host);
    return isSettled ? guard.refusalOfHost(host)?.message : refusalOfName(host, isProxied, guard);
  });
  return (await Promise.all(refusals)).filter((message) => message !== undefined);
}

async function refusalOfName(host: string, isProxied: boolean, guard: TargetGuard): Promise<string | undefined> {
  const { promise, resolve } = Promise.withResolvers<Error | null>();
  const timer = setTimeout(resolve, LOOKUP_TIMEOUT_MS, null);
  if (isProxied) guard.checkProxied(host, resolve);
  else guard.lookup(host, {}, resolve);
  const error = await promise;
  clearTimeout(timer);
  if (!(error instanceof RequestError) || error.kind !== "blocked") return undefined;
  return error.message.startsWith(`${host} `) ? error.message : `${host}: ${error.message}`;
}
