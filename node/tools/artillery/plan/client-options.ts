// Lists the options that Artillery passes to its HTTP client (`got`) and its WebSocket client (`ws`), and their defaults.

import { mapOf, type Values } from "./values.ts";

/** Artillery sends this Accept-Encoding header unless a request has `gzip: false`. */
export const ACCEPT_ENCODING = "gzip, deflate, br, zstd";
/** Artillery's HTTP client follows this many redirects. */
export const DEFAULT_REDIRECTS = 10;
export const DEFAULT_TIMEOUT_SECONDS = 10;

/** Maps each TLS option to its key in a plan's `tls`. `got` and `ws` name some options differently. */
export const TLS_KEYS: ReadonlyMap<string, string> = new Map([
  ["pfx", "pfx"],
  ["passphrase", "passphrase"],
  ["key", "key"],
  ["cert", "cert"],
  ["certificate", "cert"],
  ["ca", "ca"],
  ["certificateAuthority", "ca"],
  ["serverName", "serverName"],
  ["servername", "serverName"],
]);

export const TLS_OPTIONS = ["rejectUnauthorized", ...TLS_KEYS.keys()];

/** Request and WebSocket options that work only if the file runs as a script, not as a plan. */
export const REQUEST_OPTIONS = ["searchParams", "username", "password", "https", "http2"];
export const SOCKET_OPTIONS = ["origin", "auth", "proxy", "handshakeTimeout", "perMessageDeflate", ...TLS_OPTIONS];

/** WebSocket options that loadswarm cannot change, each with its only accepted value. Null means it must be unset. */
const FIXED_SOCKET_OPTIONS: Readonly<Record<string, unknown>> = {
  ...Object.fromEntries(
    "agent localAddress family ciphers minVersion maxVersion secureProtocol".split(" ").map((key) => [key, null]),
  ),
  followRedirects: false,
  protocolVersion: 13,
  autoPong: true,
};

export function unsupportedSocketOptions(options: Values): string[] {
  return Object.entries(FIXED_SOCKET_OPTIONS).flatMap(([key, value]) => ((options[key] ?? value) === value ? [] : key));
}

export function timeoutSecondsOf(config: Values): number {
  return Number(config["timeout"] || mapOf(config["http"])["timeout"]) || DEFAULT_TIMEOUT_SECONDS;
}

/** Returns the hexadecimal digits with which each trace id begins, given Artillery's option `traceIdPrefix`. */
export function traceIdPrefixOf(written: unknown): string {
  const digits = String(written)
    .toLowerCase()
    .replace(/[^\da-f]/g, "");
  return digits.slice(0, 8) || "a9";
}
