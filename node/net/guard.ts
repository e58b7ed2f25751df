// The target guard ensures that a plan never connects to an address that the agent does not allow.

import dns, { type LookupAddress } from "node:dns";
import { BlockList, isIP, type LookupFunction } from "node:net";
import { domainToASCII } from "node:url";
import { REASON } from "../common/reasons.ts";
import { errorOf, RequestError } from "../metrics/errors/outcome.ts";
import type { Plan } from "../plan/types.ts";
import { hostKey, unbracketed } from "./hosts.ts";
import { proxyAddressFor } from "./proxy-choice.ts";

/** The targets that this agent may send load to. `allow` holds addresses, CIDR blocks and host names. */
export type GuardPolicy = { readonly loopbackOnly: true } | { readonly allow: readonly string[] };

type Addresses = readonly { readonly address: string; readonly family: number }[];

/** Resolves a host name to all of its addresses, like `dns.lookup` with the `all` option. */
export type Resolve = (hostname: string, done: LookupCallback) => void;

type LookupCallback = (error: Error | null, addresses: Addresses) => void;

/**
 * These addresses are refused under every policy. They are the link-local networks, where clouds serve credentials, and
 * the cloud metadata services that use other addresses. IPv4 addresses are also listed in their IPv4-compatible, NAT64
 * and 6to4 forms. BlockList handles IPv4-mapped addresses itself.
 */
const FORBIDDEN = [
  "169.254.0.0/16",
  "::169.254.0.0/112",
  "64:ff9b::169.254.0.0/112",
  "2002:a9fe::/32",
  "fe80::/10",
  // These are the addresses of Alibaba Cloud's metadata service.
  "100.100.100.200",
  "::100.100.100.200",
  "64:ff9b::100.100.100.200",
  "2002:6464:64c8::/48",
  "fd00:100::100:200",
  // These are the addresses of Azure's platform service, which serves the configuration of its machines.
  "168.63.129.16",
  "::168.63.129.16",
  "64:ff9b::168.63.129.16",
  "2002:a83f:8110::/48",
  // AWS serves instance metadata, EKS pod credentials and other instance services from this block.
  "fd00:ec2::/32",
  // These are the metadata addresses of Akamai, Google, Oracle and Scaleway.
  "fd00:a9fe:a9fe::1",
  "fd20:ce::254",
  "fd00:c1::a9fe:a9fe",
  "fd00:42::42",
];

const LOOPBACK = ["127.0.0.0/8", "::1"];

/** Returns the allowed and forbidden networks of a policy, for a child process that checks its own connections. */
export function networksOf(policy: GuardPolicy): { allow: readonly string[]; forbidden: readonly string[] } {
  return { allow: "allow" in policy ? policy.allow : LOOPBACK, forbidden: FORBIDDEN };
}

const NEVER_A_TARGET = "link-local and cloud metadata addresses are never targets";
const NOT_ALLOWED = `the address is not allowed by ${REASON.notAllowed}`;
const UNKNOWN_BEHIND_PROXY = `the host name does not resolve here, so ${REASON.notAllowed} must list it for the proxy`;

/** `entries` must be valid. `isIP` is avoided here, because its IPv6 pattern takes each thread 20 ms to compile. */
export function blockListOf(entries: readonly string[]): BlockList {
  const list = new BlockList();
  for (const entry of entries) {
    const [address = "", bits] = entry.split("/");
    const family = address.includes(":") ? "ipv6" : "ipv4";
    if (bits === undefined) list.addAddress(address, family);
    else list.addSubnet(address, Number(bits), family);
  }
  return list;
}

/** Adds an address or CIDR block to the list. Returns false if the entry is neither, or if it has an IPv6 zone. */
function addEntry(list: BlockList, entry: string): boolean {
  const [address = "", bits, ...rest] = entry.replace(/^\[([^\]]*)\](?=\/|$)/, "$1").split("/");
  const family = isIP(address);
  if (family === 0 || address.includes("%") || rest.length > 0) return false;
  const name = family === 4 ? "ipv4" : "ipv6";
  if (bits === undefined) {
    list.addAddress(address, name);
    return true;
  }
  const prefix = Number(bits);
  if (!/^\d+$/.test(bits) || prefix > (family === 4 ? 32 : 128)) return false;
  list.addSubnet(address, prefix, name);
  return true;
}

const HOST_LABEL = /^[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?$/i;

/**
 * Validates an entry of `--allow-target`. Returns null for an address, a CIDR block or a host name. Otherwise returns a
 * phrase such as "is empty", which follows the entry in the error message. `TargetGuard` lets an invalid entry match
 * nothing.
 */
export function allowEntryError(entry: string): string | null {
  if (entry === "") return "is empty";
  if (addEntry(new BlockList(), entry)) return null;
  if (entry.includes("://")) return "is a URL; give only its host";
  if (entry.includes("*")) return "has a wildcard; list each host name in full";
  if (entry.includes("%")) return "has an IPv6 zone; give the address without it";
  if (entry.includes("/"))
    return "is not a CIDR block; write an address, / and a prefix length (0-32, or 0-128 for IPv6)";
  if (/^\[.*\]:\d*$|^[^:]*:\d*$/.test(entry)) return "has a port; give only the host, which allows all of its ports";
  const labels = entry.replace(/\.$/, "").split(".");
  // The URL standard parses a host that ends in a number as an IPv4 address, so no request can go to such a name.
  if (/^(?:\d+|0x[0-9a-f]*)$/i.test(labels.at(-1)!)) return "is not an IPv4 address; write four numbers from 0 to 255";
  if (entry.length <= 253 && labels.every((label) => HOST_LABEL.test(label))) return null;
  const ascii = domainToASCII(entry);
  if (ascii !== "" && ascii !== entry.toLowerCase()) return `must be written in ASCII, as ${ascii}`;
  return "is neither an address nor a host name";
}

const forbidden = blockListOf(FORBIDDEN);

export function isIn(list: BlockList, address: string): boolean {
  // A zone (fe80::1%eth0) only selects an interface, so it is ignored when the address is checked.
  const bare = address.split("%", 1)[0]!;
  const family = isIP(bare);
  return family !== 0 && list.check(bare, family === 4 ? "ipv4" : "ipv6");
}

const systemResolve: Resolve = (hostname, done) => {
  // Call through `dns`: in a sandbox confinement.ts replaces `lookup`, and a named import would miss that.
  dns.lookup(hostname, { all: true, order: "verbatim" }, done);
};

/** Checks every address before a connection is made, and ensures that sockets connect only to checked addresses. */
export class TargetGuard {
  readonly #allowed: BlockList;
  readonly #hosts: ReadonlySet<string>;
  readonly #resolve: Resolve;
  /** The callbacks that wait for a DNS lookup in progress, by host name. */
  readonly #waiting = new Map<string, LookupCallback[]>();

  constructor(policy: GuardPolicy, resolve: Resolve = systemResolve) {
    const hosts = new Set<string>();
    this.#allowed = blockListOf("allow" in policy ? [] : LOOPBACK);
    for (const entry of "allow" in policy ? policy.allow : []) {
      if (!addEntry(this.#allowed, entry)) hosts.add(hostKey(entry));
    }
    this.#hosts = hosts;
    this.#resolve = resolve;
  }

  /**
   * Returns the error for a URL host that is a refused IP address. Returns null for an allowed address, and for a name,
   * which `lookup` checks later.
   */
  refusalOfHost(hostname: string): RequestError | null {
    const bare = unbracketed(hostname);
    return isIP(bare) === 0 ? null : this.#refusal(bare, bare);
  }

  /**
   * The lookup function for `net.connect`. A socket connects only to the addresses that this function returns. If any
   * address of a name is refused, the whole name is refused, because such a mix is a mistake or an attack.
   */
  readonly lookup: LookupFunction = (hostname, options, callback) => {
    this.#sharedLookup(hostname, (error, addresses) => {
      const refusal = error ?? this.#refusalOfAny(hostname, addresses);
      const family = options.family === "IPv4" ? 4 : options.family === "IPv6" ? 6 : (options.family ?? 0);
      const usable = addresses?.filter((each) => family === 0 || each.family === family) ?? [];
      if (refusal !== null) callback(refusal as NodeJS.ErrnoException, options.all ? [] : "");
      else if (usable.length === 0) {
        callback(new RequestError("dns", "ENODATA: the host name has no address", "ENODATA"), options.all ? [] : "");
      } else if (options.all) callback(null, usable as LookupAddress[]);
      else callback(null, usable[0]!.address, usable[0]!.family);
    });
  };

  listsName(hostname: string): boolean {
    return this.#hosts.has(hostKey(hostname));
  }

  /**
   * Checks a name that a proxy will resolve. If this agent cannot resolve the name, as is common behind a proxy, the
   * name itself must be on the allow-list.
   */
  checkProxied(hostname: string, done: (refusal: RequestError | null) => void): void {
    this.#sharedLookup(hostname, (error, addresses) => {
      if (error === null && addresses.length > 0) return done(this.#refusalOfAny(hostname, addresses));
      done(this.listsName(hostname) ? null : new RequestError("blocked", UNKNOWN_BEHIND_PROXY, "NOT_ALLOWED"));
    });
  }

  /** Concurrent connections share one DNS lookup, because the process can resolve only two names at a time. */
  #sharedLookup(hostname: string, callback: LookupCallback): void {
    const others = this.#waiting.get(hostname);
    if (others !== undefined) return void others.push(callback);
    const all = [callback];
    this.#waiting.set(hostname, all);
    this.#resolve(hostname, (error, addresses) => {
      this.#waiting.delete(hostname);
      for (const each of all) each(error, addresses);
    });
  }

  #refusalOfAny(hostname: string, addresses: readonly { readonly address: string }[]): RequestError | null {
    for (const { address } of addresses) {
      const refusal = this.#refusal(address, hostname);
      if (refusal !== null) return refusal;
    }
    return null;
  }

  #refusal(address: string, host: string): RequestError | null {
    if (isIP(address) === 0 || isIn(forbidden, address)) {
      return new RequestError(
        "blocked",
        NEVER_A_TARGET,
        "NEVER_A_TARGET",
        `${addressText(host, address)}, which is never a target`,
      );
    }
    if (isIn(this.#allowed, address) || this.listsName(host)) return null;
    return new RequestError(
      "blocked",
      NOT_ALLOWED,
      "NOT_ALLOWED",
      `${addressText(host, address)}, which this agent does not allow`,
    );
  }
}

function addressText(host: string, address: string): string {
  return host === address || host === `[${address}]` ? `${host} is an address` : `${host} is ${address}`;
}

/** Rewrites a guard's refusal to name the proxy. Otherwise the user would be told to allow the target. */
export function refusalOfProxy(refusal: RequestError): RequestError {
  const { reason, errorCode } = errorOf(refusal);
  const code = errorCode === "NOT_ALLOWED" ? "PROXY_NOT_ALLOWED" : errorCode;
  return new RequestError("blocked", REASON.proxy + reason, code, refusal.message);
}

export type Refusal = { readonly errorCode?: string | undefined; reason(): string };

/** Describes a refused request. Returns the refused host, and the text that follows "sends to" in the log message. */
export function describeRefusal(
  origin: string,
  refusal: Refusal,
  plan: Pick<Plan, "proxy" | "proxies">,
): { host: string; text: string } {
  const proxy = refusal.errorCode === "PROXY_NOT_ALLOWED" ? proxyAddressFor(plan, new URL(origin))?.host : undefined;
  if (proxy !== undefined)
    return { host: proxy, text: `the proxy ${proxy}, which is not allowed. Allow it with --allow-target ${proxy}` };
  const host = unbracketed(new URL(origin).hostname);
  const advice = `If you may test that host, allow it with --allow-target ${host}`;
  const why = refusal.errorCode === "NOT_ALLOWED" ? `not allowed. ${advice}` : `refused: ${refusal.reason()}`;
  return { host, text: `${host}, which is ${why}` };
}
