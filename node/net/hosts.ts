// Compares host names, and finds the host and port that a URL leads to, with the replacements of a plan's `hosts`.

import { isIP } from "node:net";
import type { Plan } from "../plan/types.ts";

export interface Address {
  /** The host is a name or an IP address without brackets. */
  readonly host: string;
  readonly port: number;
}

export function isOverTls({ protocol }: URL): boolean {
  return protocol === "https:" || protocol === "wss:" || protocol === "tls:" || protocol === "mqtts:";
}

/** Removes the brackets that a URL has around an IPv6 address. */
export function unbracketed(hostname: string): string {
  return hostname.replace(/^\[(.*)\]$/, "$1");
}

/** Host names are compared case-insensitively and without the trailing dot of a fully qualified name. */
export function hostKey(host: string): string {
  return host.toLowerCase().replace(/\.$/, "");
}

/** Matches as k6's `blockHostnames` does. A pattern is a host name, or `*` followed by a suffix. */
export function matchesHost(pattern: string, host: string): boolean {
  const wanted = pattern.toLowerCase();
  return wanted.startsWith("*") ? hostKey(host).endsWith(wanted.slice(1)) : hostKey(host) === wanted;
}

export function addressOf(url: URL): Address {
  return { host: unbracketed(url.hostname), port: url.port === "" ? (isOverTls(url) ? 443 : 80) : Number(url.port) };
}

export function authorityOf({ host, port }: Address): string {
  return `${isIP(host) === 6 ? `[${host}]` : host}:${port}`;
}

/**
 * Returns the address that `hosts` puts in place of `address`, or `address` itself if no entry matches. As in k6, an
 * entry with a port takes precedence over an entry without a port, and the longest pattern wins.
 */
export function mapped(hosts: Plan["hosts"], address: Address): Address {
  if (hosts === undefined) return address;
  const host = hostKey(address.host);
  const replacement = bestMatch(hosts, `${host}:${address.port}`) ?? bestMatch(hosts, host);
  if (replacement === undefined) return address;
  if (isIP(replacement) !== 0) return { host: replacement, port: address.port };
  const [, inBrackets, plain, port] = /^(?:\[(.+)\]|([^:]*))(?::(\d+))?/.exec(replacement)!;
  return { host: inBrackets ?? plain!, port: port === undefined ? address.port : Number(port) };
}

function bestMatch(hosts: Readonly<Record<string, string>>, name: string): string | undefined {
  let best: string | undefined;
  let bestLength = 0;
  for (const [written, replacement] of Object.entries(hosts)) {
    const pattern = written.toLowerCase().replace(/\.(?=:|$)/, "");
    if (pattern === name) return replacement;
    const isMatch =
      pattern[0] === "*" && name.endsWith(pattern.slice(1)) && pattern.includes(":") === name.includes(":");
    if (isMatch && pattern.length > bestLength) {
      best = replacement;
      bestLength = pattern.length;
    }
  }
  return best;
}
