// Lists the protocols that a plan can use. A new member of `RequestStep` does not compile until it has a row here.

import { createRequire } from "node:module";
import type { Read } from "../syntax/read-result.ts";
import { type Schema, optional, recursive } from "../syntax/schema-kit.ts";
import { METRICS, type MetricName } from "../syntax/thresholds.ts";
import { type Schemes, type Target, HTTP_SCHEMES, readTargetOf } from "../syntax/url.ts";
import type { Protocol, RequestStep } from "../types.ts";
import { GRPC } from "./grpc.ts";
import { HTTP } from "./http.ts";
import type { ProtocolDefinition, Written } from "./protocol.ts";
import { SOCKET, SOCKET_SCHEMES } from "./socket.ts";

const require = createRequire(import.meta.url);

/** The facts about a protocol that every plan needs. `load` imports the rest when a plan first uses the protocol. */
interface Row {
  readonly keys: readonly string[];
  /** Maps each URL scheme to its default port. */
  readonly schemes: Readonly<Record<string, number | null>>;
  /** The description of the protocol's settings in a scenario, such as `mqtt: {…}`, if the protocol has any. */
  readonly settings?: string;
  load(): ProtocolDefinition;
}

const BROKER_KEYS = ["publish", "subscribe"];

function loaded(definition: ProtocolDefinition, schemes: Schemes): Row {
  return { keys: definition.keys, schemes: Object.fromEntries(schemes), load: () => definition };
}

const ROWS: Readonly<Record<Protocol, Row>> = {
  http: loaded(HTTP, HTTP_SCHEMES),
  grpc: loaded(GRPC, HTTP_SCHEMES),
  socket: loaded(SOCKET, SOCKET_SCHEMES),
  mqtt: {
    keys: BROKER_KEYS,
    schemes: { "mqtt:": 1883, "mqtts:": 8883, "mqtt+ws:": 80, "mqtt+wss:": 443 },
    settings: "The MQTT connection of each VU.",
    load: () => (require("./mqtt.ts") as typeof import("./mqtt.ts")).MQTT,
  },
  ws: {
    keys: ["ws"],
    schemes: { "ws:": 80, "wss:": 443 },
    load: () => (require("./ws.ts") as typeof import("./ws.ts")).WS,
  },
  sse: { keys: ["sse"], schemes: {}, load: () => (require("./sse.ts") as typeof import("./sse.ts")).SSE },
  nats: {
    keys: BROKER_KEYS,
    schemes: { "nats:": 4222, "nats+tls:": 4222 },
    settings: "The NATS connection of each VU.",
    load: () => (require("./nats.ts") as typeof import("./nats.ts")).NATS,
  },
  amqp: {
    keys: BROKER_KEYS,
    schemes: { "amqp:": 5672, "amqps:": 5671 },
    settings: "The AMQP connection of each VU.",
    load: () => (require("./amqp.ts") as typeof import("./amqp.ts")).AMQP,
  },
  kafka: {
    keys: BROKER_KEYS,
    schemes: { "kafka:": 9092, "kafka+tls:": 9093 },
    settings: "The Kafka client of each VU.",
    load: () => (require("./kafka.ts") as typeof import("./kafka.ts")).KAFKA,
  },
  redis: {
    keys: ["redis"],
    schemes: { "redis:": 6379, "rediss:": 6379 },
    settings: "The Redis connection of each VU.",
    load: () => (require("./redis.ts") as typeof import("./redis.ts")).REDIS,
  },
};

const NAMES = Object.keys(ROWS) as Protocol[];

/** The protocols' definitions. Each is loaded lazily, when its property is first read. */
export const PROTOCOLS = Object.defineProperties(
  {},
  Object.fromEntries(NAMES.map((name) => [name, { enumerable: true, get: once(ROWS[name].load) }])),
) as Readonly<Record<Protocol, ProtocolDefinition>>;

export const SCHEMES: Schemes = new Map(NAMES.flatMap((name) => Object.entries(ROWS[name].schemes)));

/** These keys of a scenario hold the settings of the protocol of the same name. */
export const SCENARIO_SETTINGS: Readonly<Record<string, Schema>> = Object.fromEntries(
  NAMES.flatMap((name) => {
    const { settings } = ROWS[name];
    return settings === undefined ? [] : [[name, optional(recursive(settings, () => PROTOCOLS[name].scenarioSchema!))]];
  }),
);

/** These definitions of `publish` and `subscribe` pass a step on to the broker that its target belongs to. */
const brokerSteps = once(() => {
  const { brokerStepsOf } = require("./broker-steps.ts") as typeof import("./broker-steps.ts");
  const names = NAMES.filter((name) => ROWS[name].keys === BROKER_KEYS);
  return brokerStepsOf(names.map((name) => ({ name, schemes: ROWS[name].schemes, definition: PROTOCOLS[name] })));
});

function once<T>(make: () => T): () => T {
  let value: T | undefined;
  return () => (value ??= make());
}

/** Returns the schemas of all steps that send something. */
export function stepSchemas(): Schema[] {
  const own = NAMES.filter((name) => ROWS[name].keys !== BROKER_KEYS).map((name) => PROTOCOLS[name]);
  return [...own, ...Object.values(brokerSteps())].map(({ schema }) => schema);
}

/** Returns the protocol of a step, judged by its keys. Returns null for a step that sends nothing, such as a pause. */
export function definitionOf(step: Written): ProtocolDefinition | null {
  const name = NAMES.findLast((each) => ROWS[each].keys.some((key) => Object.hasOwn(step, key)));
  if (name === undefined) return null;
  if (ROWS[name].keys !== BROKER_KEYS) return PROTOCOLS[name];
  return Object.hasOwn(step, "publish") ? brokerSteps().publish : brokerSteps().subscribe;
}

/** Returns the first protocol that uses `scheme`, such as `mqtt:`. */
export function protocolOfScheme(scheme: string): Protocol | undefined {
  return NAMES.find((name) => Object.hasOwn(ROWS[name].schemes, scheme));
}

/** Returns the protocols that a metric is restricted to. The list is empty for a metric that counts all steps. */
export function protocolsFor(metric: string): Protocol[] {
  // No protocol lists these metrics, so return early instead of loading every protocol to check.
  if (!Object.hasOwn(METRICS, metric) || /^(?:http_|data_|iteration|dropped_|pacing_|checks$)/.test(metric)) return [];
  return NAMES.filter((name) => PROTOCOLS[name].metrics.includes(metric as MetricName));
}

/** Returns true if a key of a scenario applies to the step. */
export function usesKey({ protocol }: RequestStep, key: string): boolean {
  return PROTOCOLS[protocol].scenarioKeys.includes(key);
}

/** Reads a target of any protocol. */
export function readTarget(input: unknown): Read<Target> {
  return readTargetOf(input, SCHEMES);
}
