// What k6/x/tcp and k6/x/mqtt have in common besides their events: how they connect, take bytes and report errors.

import { connect, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import exec from "k6/execution";
import { Counter } from "k6/metrics";

export const dataSent = new Counter("data_sent");
export const dataReceived = new Counter("data_received");

/** Like k6's, these extensions count their payloads themselves. This keeps `measure` from adding their sockets' bytes. */
const COUNTED = { [Symbol.for("loadswarm.countsOwnBytes")]: true };

export type Tags = Readonly<Record<string, string>>;

export function verifiesCertificates(): boolean {
  return exec.test.options.insecureSkipTLSVerify !== true;
}

/** Returns the socket, and the name of the event with which it is ready. */
export function dial(host: string, port: number, isTls: boolean): { socket: Socket; ready: string } {
  if (!isTls) return { socket: Object.assign(connect({ host, port, noDelay: true }), COUNTED), ready: "connect" };
  const name = isIP(host) === 0 ? { servername: host } : {};
  const socket = connectTls({ host, port, ...name, rejectUnauthorized: verifiesCertificates() });
  return { socket: Object.assign(socket.setNoDelay(true), COUNTED), ready: "secureConnect" };
}

/** The bytes are copied, because the script may change its own before they have been written. */
export function bytesOf(data: unknown): Buffer {
  if (typeof data === "string" || data instanceof Uint8Array) return Buffer.from(data);
  if (data instanceof ArrayBuffer) return Buffer.from(new Uint8Array(data));
  throw new TypeError("invalid type: String or ArrayBuffer expected");
}

/** Returns the error that the extension gives to a script. */
export function errorOf(name: "TCPError" | "MQTTError", method: string, cause: unknown): Error {
  const { message, code } = cause as NodeJS.ErrnoException;
  // The error about a host with several addresses has no message.
  return Object.assign(new Error(message || code), { name, method });
}
