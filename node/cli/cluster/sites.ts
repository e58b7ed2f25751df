// Checks and applies the settings that let a cluster's agents form one swarm with agents at other sites.

import { isIP } from "node:net";
import { usageError } from "../../common/errors.ts";
import { hostPortText, parseHostPort } from "../../mesh/discovery.ts";
import { didYouMean } from "../../plan/syntax/suggest.ts";
import type { Invocation } from "../invocation.ts";
import { type Fields, type KubeObject, manifest } from "./objects.ts";

const MODES = ["closed", "pod", "node", "outbound"] as const;
const MODES_HINT =
  "Give --mesh pod or node if other sites reach the addresses of this cluster's pods or nodes, and otherwise outbound.";
const MESH_PORT = 7400;
/** An agent refuses to start if its zone name is longer. */
const MAX_ZONE_LENGTH = 100;
/**
 * How many addresses to suggest for --join. A higher value would not speed up a join. With a lower value, all of the
 * addresses could go stale.
 */
const JOIN_ADDRESSES = 3;
export const MESH_POLICY = "networkpolicy/loadswarm-mesh";

export interface Site {
  /** If empty, each agent takes the zone of its Kubernetes node. */
  readonly zone: string;
  readonly join: readonly string[];
  readonly mesh: (typeof MODES)[number];
  /** CIDR blocks that may connect to the agents with `--mesh pod` or `--mesh node`. Empty allows any address. */
  readonly meshFrom: readonly string[];
}

const isExposed = ({ mesh }: Site): boolean => mesh === "pod" || mesh === "node";

/** Returns the settings that the flags change. @throws LoadswarmError USAGE, CONFIG_INVALID */
export function givenSite({
  zone,
  join,
  mesh: mode,
  "mesh-from": meshFrom,
}: Invocation<"up">["values"]): Partial<Site> {
  const mesh = MODES.find((each) => each === mode);
  if (mode !== null && mesh === undefined)
    throw usageError(`--mesh ${JSON.stringify(mode)} is unknown${didYouMean(mode, MODES)}`, MODES_HINT);
  if (zone !== null && zone.length > MAX_ZONE_LENGTH)
    throw usageError(`--zone has ${zone.length} characters`, `Use at most ${MAX_ZONE_LENGTH}.`);
  for (const address of join ?? []) parseHostPort(address, "--join");
  for (const block of meshFrom ?? []) checkBlock(block);
  return {
    ...(zone !== null && { zone }),
    ...(join !== null && { join }),
    ...(mesh !== undefined && { mesh }),
    ...(meshFrom !== null && { meshFrom }),
  };
}

function checkBlock(block: string): void {
  const [, address = "", bits] = /^([^%]+)\/(0|[1-9]\d*)$/.exec(block) ?? [];
  if (isIP(address) !== 0 && Number(bits) <= (isIP(address) === 4 ? 32 : 128)) return;
  const hint = "Write it as 10.1.0.0/16, or as 203.0.113.7/32 for one address.";
  throw usageError(`--mesh-from ${JSON.stringify(block)} is not a CIDR block`, hint);
}

/** Checks --mesh, --join and --mesh-from for conflicts, including stored values. @throws LoadswarmError USAGE */
export function checkSite(site: Site): void {
  if (site.mesh === "closed" && site.join.length > 0)
    throw usageError("--join needs --mesh pod, node or outbound", `${MODES_HINT} --join '' joins no site.`);
  if (site.mesh === "outbound" && site.join.length === 0)
    throw usageError("--mesh outbound needs --join", "Give the addresses of agents at another site.");
  if (!isExposed(site) && site.meshFrom.length > 0)
    throw usageError("--mesh-from needs --mesh pod or node", "Give one of them, or --mesh-from ''.");
}

export function meshPolicies(site: Site): KubeObject[] {
  if (site.mesh === "closed") return [];
  const policy = manifest("components/mesh/network-policy.yaml");
  if (site.meshFrom.length > 0) policy["spec"].ingress[0].from = site.meshFrom.map((cidr) => ({ ipBlock: { cidr } }));
  if (!isExposed(site)) delete policy["spec"].ingress;
  return [policy];
}

/** Returns the agent's container with the zone, advertised address and host port that `Site` asks for. */
export function atSite(agent: Fields, { zone, mesh }: Site): Fields {
  const advertise = (value: string) => ({ name: "LOADSWARM_ADVERTISE", value });
  const hostIp = { name: "HOST_IP", valueFrom: { fieldRef: { fieldPath: "status.hostIP" } } };
  const added = {
    closed: [],
    pod: [advertise(`[$(POD_IP)]:${MESH_PORT}`)],
    node: [hostIp, advertise(`[$(HOST_IP)]:${MESH_PORT}`)],
    outbound: [advertise("none")],
  }[mesh];
  // With --zone, drop the variable that holds the node's zone, because it would override the zone in the ConfigMap.
  const kept = agent["env"].filter(({ name }: Fields) => zone === "" || name !== "LOADSWARM_ZONE");
  const ports = agent["ports"].map((port: Fields) =>
    mesh === "node" && port["name"] === "mesh" ? { ...port, hostPort: MESH_PORT } : port,
  );
  return { ...agent, env: [...kept, ...added], ports };
}

/** Returns some addresses at which other sites can join these pods. */
export function joinAddresses(site: Site, pods: readonly KubeObject[]): string[] {
  return (isExposed(site) ? pods.slice(0, JOIN_ADDRESSES) : []).map(({ status }) =>
    hostPortText({ host: site.mesh === "node" ? status.hostIP : status.podIP, port: MESH_PORT }),
  );
}
