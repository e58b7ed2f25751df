// Resolves the seed addresses of other agents, from a list of hosts and from DNS names with one address per pod.

import dns from "node:dns/promises";
import { isIP } from "node:net";
import { invalidConfig } from "../common/errors.ts";

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/**
 * Parses `host:port` or `[address]:port`. IPv6 needs the brackets. IPv4 may have them too, so that a pod can use one
 * template for an address of either kind. Throws CONFIG_INVALID with the name of the flag.
 */
export function parseHostPort(text: string, flag: string): HostPort {
  const match = /^(?:\[([^\]]+)\]|([^\s:[\]]+)):(\d{1,5})$/.exec(text.trim());
  const port = Number(match?.[3]);
  if (match === null || port > 65535) {
    const hint = `write it like ${flag} 127.0.0.1:7700`;
    throw invalidConfig(`${flag}: "${text}" is not HOST:PORT`, hint);
  }
  return { host: (match[1] ?? match[2])!, port };
}

/** Formats a host and port in the form that `parseHostPort` accepts. */
export function hostPortText({ host, port }: HostPort): string {
  return isIP(host) === 6 ? `[${host}]:${port}` : `${host}:${port}`;
}

export function multiaddrOf(ip: string, port: number): string {
  return `/${isIP(ip) === 6 ? "ip6" : "ip4"}/${ip}/tcp/${port}`;
}

/** The maximum number of discovered addresses. It bounds memory and is enough for a headless Service of 3,000 pods. */
const MAX_ADDRESSES = 5000;

/**
 * Returns the multiaddrs at which agents may be listening now. Each of `names` (a headless Service) is resolved through
 * DNS to all its addresses. Hosts in `join` may also be names. Names that do not resolve are listed in `failed`.
 */
export async function discover(
  join: readonly HostPort[],
  names: readonly HostPort[],
): Promise<{ addresses: string[]; failed: string[] }> {
  const failed: string[] = [];
  const found = await Promise.all([
    ...join.map(({ host, port }) => resolved(host, port, systemLookup, failed)),
    ...names.map(({ host, port }) => resolved(host, port, everyAddress, failed)),
  ]);
  return { addresses: [...new Set(found.flat())].slice(0, MAX_ADDRESSES), failed };
}

async function resolved(
  host: string,
  port: number,
  resolve: (host: string) => Promise<string[]>,
  failed: string[],
): Promise<string[]> {
  try {
    const ips = isIP(host) === 0 ? await resolve(host) : [host];
    return ips.map((ip) => multiaddrOf(ip, port));
  } catch {
    failed.push(host);
    return [];
  }
}

async function systemLookup(host: string): Promise<string[]> {
  return (await dns.lookup(host, { all: true })).map((entry) => entry.address);
}

async function everyAddress(host: string): Promise<string[]> {
  const [v4, v6] = await Promise.allSettled([dns.resolve4(host), dns.resolve6(host)]);
  const found = [v4, v6].flatMap((result) => (result.status === "fulfilled" ? result.value : []));
  // A direct DNS query tries only the exact name. The system resolver also uses /etc/hosts and search domains, but it
  // occupies a thread, so it is the fallback.
  return found.length > 0 ? found : systemLookup(host);
}
