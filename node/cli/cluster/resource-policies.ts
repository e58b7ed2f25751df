// Chooses requests and limits that the LimitRanges and ResourceQuotas of a namespace allow.

import type { Kubectl } from "../../client/kubernetes/kubectl.ts";
import { LoadswarmError, usageError } from "../../common/errors.ts";
import { list } from "./namespace.ts";
import type { Fields, KubeObject } from "./objects.ts";
import { agentIn } from "./pod-patch.ts";

/** Amounts of CPU are in millicores, and amounts of memory are in MiB. */
export type Resource = "cpu" | "memory";

export interface Amounts {
  readonly request: number;
  readonly limit: number;
}

export interface Demand extends Amounts {
  /** The request may be changed within these bounds. */
  readonly minRequest: number;
  readonly maxRequest: number;
  readonly pods: number;
  /** The limit leaves room in the quotas for this many pods, as far as the request allows. */
  readonly maxPods?: number;
  /** The new pods take the place of these, whose part of the quotas is therefore free. */
  readonly replaced?: readonly KubeObject[];
  /** The amounts in this patch are never changed, and its other containers take their part of what a pod may have. */
  readonly patch?: Fields | undefined;
}

/** What one rule allows each pod. */
export interface Bound {
  readonly kind: "min" | "max" | "max request" | "ratio";
  readonly amount: number;
  readonly isQuota: boolean;
  /** The rule, in the policy's own figures. */
  readonly text: string;
}

const POWERS: Readonly<Record<string, number>> = { n: -3, u: -2, m: -1, k: 1, K: 1, M: 2, G: 3, T: 4, P: 5, E: 6 };

/** Reads a quantity of Kubernetes, such as 500m or 1Gi. Returns NaN for anything else. */
export function amountOf(resource: Resource, quantity: unknown): number {
  const [, digits, prefix = "", binary] =
    /^\+?([\d.]+(?:[eE][+-]?\d+)?)(?:([numkKMGTPE])(i)?)?$/.exec(`${quantity}`) ?? [];
  const amount = Number(digits) * (binary ? 1024 : 1000) ** (POWERS[prefix] ?? 0);
  return resource === "cpu" ? Math.round(amount * 1000) : amount / 2 ** 20;
}

export function quantityOf(resource: Resource, amount: number): string {
  if (resource === "cpu") return amount % 1000 === 0 ? String(amount / 1000) : `${amount}m`;
  return amount % 1024 === 0 ? `${amount / 1024}Gi` : `${amount}Mi`;
}

/** Returns the amounts that a patch gives the container `agent`. @throws LoadswarmError USAGE */
export function amountsIn(patch: Fields | undefined, resource: Resource): Record<keyof Amounts, number | undefined> {
  const read = (side: string): number | undefined => {
    const quantity = agentIn(patch)?.["resources"]?.[side]?.[resource] ?? null;
    if (quantity === null) return undefined;
    const amount = amountOf(resource, quantity);
    if (amount > 0) return amount;
    throw usageError(
      `--patch: ${JSON.stringify(quantity)} is not an amount of ${resource}`,
      "Write it as 500m or 1Gi.",
    );
  };
  return { request: read("requests"), limit: read("limits") };
}

/** A user who may not read the policies learns of them when they refuse a pod. */
export async function readPolicies(kubectl: Kubectl): Promise<KubeObject[]> {
  return list(kubectl, ["limitranges", "resourcequotas"]).catch((error: unknown) => {
    if (error instanceof LoadswarmError && error.code === "UNAUTHORIZED") return [];
    throw error;
  });
}

/** Returns the allowed amounts that are nearest to the demand, and the rules that changed it, or the rule that refuses it. */
export function fitted(
  resource: Resource,
  demand: Demand,
  policies: readonly KubeObject[],
): (Amounts & { readonly reasons: readonly string[] }) | { readonly refusedBy: Bound } {
  const { pods, maxPods = pods } = demand;
  const sidecars = sidecarsOf(demand, policies);
  const bounds = policies.flatMap((policy) =>
    policy.kind === "LimitRange"
      ? boundsOfRange(resource, policy, sidecars)
      : boundsOfQuota(resource, policy, demand, sidecars),
  );
  const all = (...kinds: Bound["kind"][]): Bound[] =>
    bounds.filter(({ kind }) => kinds.includes(kind)).sort((a, b) => a.amount - b.amount);
  const given = amountsIn(demand.patch, resource);
  const most = given.request ?? Math.min(demand.maxRequest, given.limit ?? Infinity);
  const floors = all("min", "ratio").map((bound) => ({
    bound,
    floor: bound.kind === "min" ? bound.amount : (given.limit ?? 0) / bound.amount,
  }));
  const lowest = Math.max(given.request ?? demand.minRequest, ...floors.map(({ floor }) => Math.ceil(floor)));
  const least = Math.min(most, lowest);
  const refusedBy =
    floors.findLast(({ floor }) => floor > most)?.bound ??
    all("max", "max request").find(({ kind, amount }) => amount < (kind === "max" ? (given.limit ?? least) : least));
  if (refusedBy !== undefined) return { refusedBy };

  const reasons = new Set(floors.flatMap(({ floor, bound }) => (floor > demand.request ? bound.text : [])));
  const lowered = (value: number, { amount, isQuota, text }: Bound, count: number, floor: number): number => {
    const shareOf = (sharers: number): number => (isQuota ? (amount * pods) / sharers : amount);
    if (value <= Math.max(floor, shareOf(count))) return value;
    reasons.add(text);
    // One more pod should fit a quota, so that an evicted pod's successor need not wait for its end.
    return Math.max(floor, Math.floor(shareOf(count + 1)));
  };
  let request = Math.max(least, Math.min(most, demand.request));
  for (const bound of all("max", "max request")) request = lowered(request, bound, pods, least);
  if (given.limit !== undefined) return { request, limit: given.limit, reasons: [...reasons] };
  let limit = Math.max(request, demand.limit);
  for (const bound of all("max")) limit = lowered(limit, bound, maxPods, request);
  for (const bound of all("ratio")) limit = lowered(limit, { ...bound, amount: bound.amount * request }, 1, request);
  return { request, limit, reasons: [...reasons] };
}

/** Kubernetes takes a container's limit for its request if it has none. */
function sumOf(containers: readonly Fields[], side: "requests" | "limits", resource: Resource): number {
  const quantities = containers.map(({ resources }) => resources?.[side]?.[resource] ?? resources?.limits?.[resource]);
  return quantities.reduce((sum, quantity) => sum + (amountOf(resource, quantity) || 0), 0);
}

/** Returns the containers of a pod or a patch that run for as long as the pod. */
function lastingIn(pod: Fields | undefined): Fields[] {
  const { containers, initContainers } = pod?.["spec"] ?? {};
  const sidecars = (initContainers ?? []).filter(({ restartPolicy }: Fields) => restartPolicy === "Always");
  return [...(containers ?? []), ...sidecars];
}

/** Returns the patch's other containers, with the amounts that the LimitRanges give to those that state none. */
function sidecarsOf({ patch }: Demand, policies: readonly KubeObject[]): Fields[] {
  const rules: Fields[] = policies.flatMap(({ spec }) => spec.limits ?? []).filter(({ type }) => type === "Container");
  // The API server has already derived the missing defaults of a LimitRange from its bounds.
  const defaults = (field: string): Fields[] => rules.map((rule) => rule[field]);
  const firstOf = (...choices: (Fields | undefined)[]): Fields =>
    Object.fromEntries(
      ["cpu", "memory"].map((name) => [name, choices.find((each) => (each?.[name] ?? null) !== null)?.[name]]),
    );
  return lastingIn(patch)
    .filter(({ name }) => name !== "agent")
    .map(({ resources }) => ({
      resources: {
        requests: firstOf(resources?.requests, resources?.limits, ...defaults("defaultRequest")),
        limits: firstOf(resources?.limits, ...defaults("default")),
      },
    }));
}

function boundsOfRange(resource: Resource, { metadata, spec }: KubeObject, sidecars: readonly Fields[]): Bound[] {
  const bounds: Bound[] = [];
  for (const rule of (spec.limits ?? []).filter(({ type }: Fields) => type === "Container" || type === "Pod")) {
    const add = (kind: Bound["kind"], field: string, read: (quantity: string) => number): void => {
      const quantity = rule[field]?.[resource];
      const text = `the LimitRange ${metadata.name} has ${field} ${resource}=${quantity} for a ${rule.type.toLowerCase()}`;
      if (quantity !== undefined) bounds.push({ kind, amount: read(quantity), isQuota: false, text });
    };
    const others = rule.type === "Pod" ? sidecars : [];
    add("min", "min", (quantity) => Math.ceil(amountOf(resource, quantity) - sumOf(others, "requests", resource)));
    add("max", "max", (quantity) => amountOf(resource, quantity) - sumOf(others, "limits", resource));
    add("ratio", "maxLimitRequestRatio", (quantity) => amountOf("cpu", quantity) / 1000);
  }
  return bounds;
}

function boundsOfQuota(
  resource: Resource,
  { metadata, spec, status }: KubeObject,
  demand: Demand,
  sidecars: readonly Fields[],
): Bound[] {
  const scopes = [
    ...(spec.scopes ?? []).map((scopeName: string) => ({ scopeName, operator: "Exists" })),
    ...(spec.scopeSelector?.matchExpressions ?? []),
  ];
  if (!scopes.every((scope) => isInScope(scope, demand.patch?.["spec"]?.priorityClassName))) return [];
  const containers = (demand.replaced ?? []).flatMap(lastingIn);
  const names = [resource, `requests.${resource}`, `limits.${resource}`].filter((name) => spec.hard?.[name]);
  return names.map((name) => {
    const side = name.startsWith("limits") ? "limits" : "requests";
    const used = status?.used?.[name] ?? "0";
    const freed = sumOf(containers, side, resource);
    const room = amountOf(resource, spec.hard[name]) - Math.max(0, amountOf(resource, used) - freed);
    const text = `the quota ${metadata.name} has ${name}=${spec.hard[name]}, of which ${used} is used`;
    const amount = room / demand.pods - sumOf(sidecars, side, resource);
    return { kind: side === "limits" ? "max" : "max request", amount, isQuota: true, text };
  });
}

/** Our pods have requests and no deadline. */
function isInScope({ scopeName, operator, values = [] }: Fields, priorityClass: string | undefined): boolean {
  if (scopeName !== "PriorityClass") return scopeName === "NotTerminating" || scopeName === "NotBestEffort";
  const matches = operator.endsWith("In") ? values.includes(priorityClass) : priorityClass !== undefined;
  return matches === (operator === "In" || operator === "Exists");
}
