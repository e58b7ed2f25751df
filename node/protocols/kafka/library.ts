// Loads only the needed files of the pinned Kafka library. Its main module also loads the clients and the schema
// registries, which takes 50% longer.

import { createRequire } from "node:module";
import { isIP } from "node:net";
import { getSystemErrorName } from "node:util";
import type * as Kafka from "@platformatic/kafka";

const require = createRequire(import.meta.resolve("@platformatic/kafka"));

export const { Connection } = require("./network/connection.js") as typeof Kafka;
export const apis = require("./apis/index.js") as typeof Kafka;
export const { murmur2 } = require("./protocol/murmur2.js") as typeof Kafka;

export type Connection = Kafka.Connection;
export type FetchResponse = Kafka.fetchV11.FetchResponse;

type Bind = (address: string, port: number, flags: number) => number;

/**
 * Binds a connection to the local address `source`, like Node's `localAddress` option, which the library does not pass
 * on. Call this right after `connect()`, because Node starts connecting in the next tick.
 */
export function bindSource({ socket }: Connection, source: string, destination: string): void {
  const { _handle: handle } = socket as unknown as { _handle: Record<"bind" | "bind6", Bind> };
  const errno = handle[isIP(destination) === 6 ? "bind6" : "bind"](source, 0, 0);
  if (errno === 0) return;
  const code = getSystemErrorName(errno);
  socket.destroy(Object.assign(new Error(`bind ${code} ${source}`), { code, errno, syscall: "bind", address: source }));
}
