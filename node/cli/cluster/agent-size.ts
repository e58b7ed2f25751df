// Decides the CPU and memory of each agent from the flags, the patch and the namespace's policies.

import { LoadswarmError, usageError } from "../../common/errors.ts";
import type { Fields, KubeObject } from "./objects.ts";
import { agentIn } from "./pod-patch.ts";
import { amountsIn, type Bound, type Demand, fitted, quantityOf, type Resource } from "./resource-policies.ts";
import { cpuLimitOf, MIN_MEMORY_MIB, type Settings } from "./settings.ts";

/** `up` chooses no less by itself. With less CPU, an agent could not start before its probe gives up. */
const LEAST = { cpu: 100, memory: MIN_MEMORY_MIB };

/** The conditions under which agents are sized. */
export interface Room {
  readonly policies: readonly KubeObject[];
  /** The CPU and memory in here were asked for or are in use, so a policy refuses them and does not change them. */
  readonly fixed: Partial<Settings>;
  readonly maxAgents: number | null;
  readonly replaced: readonly KubeObject[];
  readonly say: (text: string) => void;
}

/** Returns the size that a patch gives the agents, since growth must know it. @throws LoadswarmError USAGE */
export function sizeInPatch(patch: Fields | undefined, given: Partial<Settings>): Partial<Settings> {
  const read = (resource: Resource, ofPatch: number | undefined, ofFlag?: number): number | undefined => {
    if (ofPatch === undefined) return ofFlag;
    const amount = Math.ceil(ofPatch);
    if ((ofFlag ?? amount) !== amount) throw usageError(`--patch and --${resource} disagree`, "Set it in one of them.");
    return amount;
  };
  const [cpu, memory] = [amountsIn(patch, "cpu"), amountsIn(patch, "memory")];
  // A patch that only lowers the request leaves the limit of --cpu, and with it the load threads.
  const limitMillicores = 1000 * Math.ceil((given.millicores ?? 0) / 1000);
  const patchedLimit = agentIn(patch)?.["resources"]?.limits?.cpu === null ? null : (cpu.limit ?? limitMillicores);
  const isLowered = patchedLimit === limitMillicores && (cpu.request ?? Infinity) < (given.millicores ?? 0);
  const limit = isLowered && { limitMillicores };
  const millicores = read("cpu", cpu.request, isLowered ? undefined : given.millicores) ?? cpu.limit;
  const memoryMiB = read("memory", memory.limit ?? memory.request, given.memoryMiB);
  if ((millicores ?? 0) > (cpu.limit ?? Infinity))
    throw usageError("--patch limits the CPU to less than the agents request", "Raise the limit, or request less.");
  return { ...(millicores && { millicores }), ...limit, ...(memoryMiB && { memoryMiB }) };
}

/** Returns the settings with a size that the namespace allows for so many agents. @throws LoadswarmError UNREACHABLE */
export function fitAgents(settings: Settings, agents: number, room: Room): Settings {
  const { policies, fixed, replaced, maxAgents, say } = room;
  const pods = Math.max(1, agents);
  const { patch } = settings;
  const fit = (resource: Resource, request: number, limit: number, isFixed: boolean) => {
    const range = { minRequest: isFixed ? request : LEAST[resource], maxRequest: isFixed ? request : Infinity };
    const demand = { request, limit, ...range, pods, maxPods: Math.max(pods, maxAgents ?? 0), replaced, patch };
    const result = fitted(resource, demand, policies);
    if ("refusedBy" in result) throw refusal(resource, demand, policies, result.refusedBy);
    return isFixed ? { ...result, request } : result;
  };
  const cpu = fit("cpu", settings.millicores, cpuLimitOf(settings), "millicores" in fixed);
  const memory = fit("memory", settings.memoryMiB, 0, "memoryMiB" in fixed);
  const result = { ...settings, millicores: cpu.request, memoryMiB: memory.request };
  if (memory.reasons.length > 0) say(`each agent gets ${memory.request} MiB, because ${memory.reasons.join(", and ")}`);
  if (cpu.reasons.length === 0) return result;
  const limitMillicores = Math.min(cpu.limit, 1000 * Math.ceil(cpu.request / 1000));
  say(
    `each agent gets ${cpu.request / 1000} CPU with a limit of ${limitMillicores / 1000}, because ${cpu.reasons.join(", and ")}`,
  );
  return { ...result, limitMillicores };
}

/** Advises only a size or a number of agents that all policies allow. */
function refusal(resource: Resource, demand: Demand, policies: readonly KubeObject[], bound: Bound): LoadswarmError {
  const { pods, minRequest, patch } = demand;
  const allows = (change: Partial<Demand>): boolean =>
    "request" in fitted(resource, { ...demand, ...change }, policies);
  const isPatched = Object.values(amountsIn(patch, resource)).some(Boolean);
  const amount = Math.floor(bound.amount);
  const amountFits = !isPatched && amount >= LEAST[resource] && allows({ minRequest: amount, maxRequest: amount });
  let agents = pods - 1;
  while (agents > 0 && !allows({ pods: agents })) agents--;
  const remedies = [
    ...(isPatched ? [`a --patch that leaves the agents' ${resource} out`] : []),
    ...(amountFits ? [`--${resource} ${amount}${resource === "cpu" ? "m" : "MiB"}`] : []),
    ...(agents > 0 ? [`--agents ${agents}`] : []),
  ];
  const advice = remedies.length === 0 ? "Use another namespace" : `Give ${remedies.join(" or ")}`;
  const size = isPatched ? `the ${resource} of --patch` : `${resource}=${quantityOf(resource, minRequest)}`;
  return new LoadswarmError(
    "UNREACHABLE",
    `the namespace does not allow ${pods === 1 ? "an agent" : `${pods} agents`} with ${size}: ${bound.text}`,
    `${advice}, or have the policy changed. Nothing was changed.`,
  );
}
