// Gives a script the errors that Go's clients return, because scripts test for their texts and call their methods. The
// summary keeps the original error, whose text names no local port and so is the same for all VUs.

import type { Socket } from "node:net";

/** The text of an error in Go, and the fields and methods that it has beside `error()`. */
interface GoForm {
  readonly text: string;
  readonly members: object;
}

type SystemError = Error & { code?: string; syscall?: string; address?: string; port?: number; hostname?: string };

const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection reset by peer",
  EHOSTUNREACH: "no route to host",
  ENETUNREACH: "network is unreachable",
  ENOTFOUND: "no such host",
  EAI_AGAIN: "server misbehaving",
  EPIPE: "broken pipe",
  ETIMEDOUT: "connection timed out",
};
const UNKNOWN_AUTHORITY =
  /^(?:DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_(?:GET_ISSUER|VERIFY_LEAF))/;

const forms = new WeakMap<Error, GoForm>();

/** Notes what a script is to see in place of `error`, and returns `error`. */
export function inGo<E extends Error>(error: E, text: string, members: object = {}): E {
  forms.set(error, { text, members });
  return error;
}

export function authorityOf(host: string | undefined, port: number | undefined): string {
  return `${host?.includes(":") ? `[${host}]` : host}:${port}`;
}

/** Returns the two ends of a connection as Go names them. A closed socket no longer knows them. */
export function endsOf({ localAddress, localPort, remoteAddress, remotePort }: Socket): string {
  return `${authorityOf(localAddress, localPort)}->${authorityOf(remoteAddress, remotePort)}`;
}

/** The code makes the summary count the error as a timeout. */
export function timeoutError(message: string, text: string): Error {
  return inGo(Object.assign(new Error(message), { code: "ETIMEDOUT" }), text, netMembers(true));
}

/** Notes Go's text for an error of a socket. `ends` is needed once the socket has connected. */
export function ofNetwork(error: Error, ends = ""): Error {
  const first: SystemError = error instanceof AggregateError ? error.errors[0] : error;
  const { code = "", syscall, address, port, hostname } = first;
  if (UNKNOWN_AUTHORITY.test(code))
    return inGo(error, "tls: failed to verify certificate: x509: certificate signed by unknown authority");
  if (!Object.hasOwn(REASONS, code) || syscall === undefined) return error;
  const where =
    syscall === "getaddrinfo"
      ? `dial tcp: lookup ${hostname}`
      : syscall === "connect"
        ? `dial tcp ${authorityOf(address, port)}: connect`
        : `${syscall} tcp ${ends}: ${syscall}`;
  return inGo(error, `${where}: ${REASONS[code]}`, netMembers(code === "ETIMEDOUT"));
}

function netMembers(isTimeout: boolean): object {
  return { timeout: () => isTimeout, temporary: () => isTimeout };
}

/** k6 rejects a promise with Go's error itself. Unlike in k6, it is also an Error with a `message` and Node's `code`. */
export function rejectionOf(error: SystemError): Error & { error(): string } {
  const { text, members } = forms.get(error) ?? { text: error.message, members: {} };
  const asText = (): string => text;
  const methods = { error: asText, toString: asText, toJSON: asText };
  return Object.assign(new Error(text), error.code && { code: error.code }, methods, members);
}

/** A function that blocks throws a GoError, whose `value` is Go's error. It also has the fields of the npm client's error. */
export function exceptionOf(error: SystemError): Error {
  const value = rejectionOf(error);
  const message = value.error();
  return Object.assign(new Error(message), error, { name: "GoError", message, value });
}
