// Lists the protocols that a plan can use. A new member of `RequestStep` does not compile until it has a row here.

import type { Read } from "../syntax/read-result.ts";
import type { MetricName } from "../syntax/thresholds.ts";
import { type Schemes, type Target, readTargetOf } from "../syntax/url.ts";
import type { Protocol, RequestStep } from "../types.ts";
import { GRPC } from "./grpc.ts";
import { HTTP } from "./http.ts";
import { MQTT } from "./mqtt.ts";
import type { ProtocolDefinition, Written } from "./protocol.ts";
import { SOCKET } from "./socket.ts";

export const PROTOCOLS: { readonly [P in Protocol]: ProtocolDefinition<Extract<RequestStep, { protocol: P }>> } = {
  http: HTTP,
  grpc: GRPC,
  socket: SOCKET,
  mqtt: MQTT,
};

export const DEFINITIONS: readonly ProtocolDefinition[] = Object.values(PROTOCOLS);

export const SCHEMES: Schemes = new Map(DEFINITIONS.flatMap(({ schemes }) => [...schemes]));

/** Returns the protocol whose key a step has, or null if it has none, as a pause does. */
export function definitionOf(step: Written): ProtocolDefinition | null {
  return DEFINITIONS.findLast(({ keys }) => keys.some((key) => Object.hasOwn(step, key))) ?? null;
}

/** Returns the protocols that a metric is restricted to. The list is empty for a metric that counts all steps. */
export function definitionsFor(metric: string): ProtocolDefinition[] {
  return DEFINITIONS.filter(({ metrics }) => metrics.includes(metric as MetricName));
}

/** Returns true if a key of a scenario applies to the step. */
export function usesKey({ protocol }: RequestStep, key: ProtocolDefinition["scenarioKeys"][number]): boolean {
  return PROTOCOLS[protocol].scenarioKeys.includes(key);
}

/** Reads a target of any protocol. */
export function readTarget(input: unknown): Read<Target> {
  return readTargetOf(input, SCHEMES);
}
