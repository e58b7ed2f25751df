// Finds the host and port that a URL leads to, with the replacements of a plan's `hosts`.

import { isIP } from "node:net";
import type { Plan } from "../../plan/types.ts";

export interface Address {
  /** The host is a name or an IP address without brackets. */
  readonly host: string;
  readonly port: number;
}

export function isOverTls({ protocol }: URL): boolean {
  return protocol === "https:" || protocol === "wss:" || protocol === "tls:" || protocol === "mqtts:";
}

export function addressOf(url: URL): Address {
  const host = url.hostname.replace(/^\[(.*)\]$/, "$1");
  return { host, port: url.port === "" ? (isOverTls(url) ? 443 : 80) : Number(url.port) };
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
  const host = address.host.toLowerCase().replace(/\.$/, "");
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
