// The protocol table: everything that the load engine needs to know about each protocol. Rows and drivers are loaded
// lazily, because the main thread imports this module too.

import { createRequire } from "node:module";
import type { HttpStep, Protocol } from "../plan/types.ts";
import type { Row, Stub } from "./row.ts";
import type { Transports } from "./socket/channel.ts";
import { messageRow, ROW as SOCKET } from "./socket/row.ts";

export type { CompileContext, CompiledSettings, DriverHost, Drivers, ProtocolSettings, Stub } from "./row.ts";

const require = createRequire(import.meta.url);

const HTTP: Row<"http"> = {
  hasHttpUrl: true,
  usesCookies: true,
  compile: (_, { http }) => ({ settingsOf: () => (http === null ? {} : { http }) }),
  loadDriver({ guard, counts, users }) {
    const drivers = require("./http/driver.ts") as typeof import("./http/driver.ts");
    return new drivers.HttpDriver(guard, counts, users);
  },
  preload: (driver, { http }) => void driver.clientOf(http),
  toStub: (step, stub) => ({ ...step, url: stubUrlOf(step, stub) }),
};

export const ROWS: { readonly [P in Protocol]: () => Row<P> } = {
  http: () => HTTP,
  grpc: () => (require("./grpc/row.ts") as typeof import("./grpc/row.ts")).ROW,
  socket: () => SOCKET,
  mqtt: () => (require("./mqtt/row.ts") as typeof import("./mqtt/row.ts")).ROW,
  ws: () => (require("./ws/row.ts") as typeof import("./ws/row.ts")).ROW,
  sse: () => (require("./sse/row.ts") as typeof import("./sse/row.ts")).ROW,
  nats: broker(() => (require("./nats/transport.ts") as typeof import("./nats/transport.ts")).NATS_TRANSPORTS),
  amqp: broker(() => (require("./amqp/transport.ts") as typeof import("./amqp/transport.ts")).AMQP_TRANSPORTS),
  kafka: broker(() => (require("./kafka/transport.ts") as typeof import("./kafka/transport.ts")).KAFKA_TRANSPORTS),
  redis: broker(() => (require("./redis/transport.ts") as typeof import("./redis/transport.ts")).REDIS_TRANSPORTS),
};

/** Builds the table entry for a broker protocol. Most of these protocols differ only in their transports. */
function broker(transports: () => Transports) {
  const row = messageRow(transports);
  return () => row;
}

export function rowOf<P extends Protocol>(protocol: P): Row<P> {
  return ROWS[protocol]();
}

/**
 * Replaces the plan's target at the start of a URL with the stub server's origin. If the URL does not start with a
 * target exactly as written, it is left unchanged, and its request then fails as "blocked".
 */
function stubUrlOf({ url }: HttpStep, { origin, targets }: Stub): string {
  const target = targets.find((each) => url.startsWith(each) && /^(?:[/?#]|$)/.test(url.slice(each.length)));
  return target === undefined ? url : origin + url.slice(target.length);
}
