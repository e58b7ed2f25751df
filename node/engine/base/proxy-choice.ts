// Decides which proxy of a plan carries the connections for a URL.

import { BlockList, isIP } from "node:net";
import type { Plan, Proxies, ProxiedScheme } from "../../plan/types.ts";
import { type Address, addressOf } from "./hosts.ts";

const SECRET = /\{\{\s*secret\.[\w.-]+\s*\}\}/g;
const LOOPBACK = ["127.0.0.0/8", "::1"];
const DEFAULT_SOCKS_PORT = 1080;

export type Login = readonly [user: string, password: string];

export interface ProxyServer extends Address {
  readonly scheme: "http" | "https" | "socks5";
  /** If true, plain HTTP goes through a tunnel too. */
  readonly alwaysTunnels: boolean;
  readonly login: Login | null;
  /** The value of the `proxy-authorization` header, or null if the proxy's URL has no credentials. */
  readonly authorization: string | null;
}

type Settings = Pick<Plan, "proxy" | "proxies">;

/** Returns the key of `proxies` that applies to a URL, or null if its connections are direct. */
export function proxiedSchemeOf(proxies: Proxies, url: URL): ProxiedScheme | null {
  const scheme = /^((?:http|ws)s?):$/.exec(url.protocol)?.[1] as ProxiedScheme | undefined;
  if (scheme === undefined || proxies[scheme] === undefined) return null;
  const address = addressOf(url);
  if (proxies.loopback === false && (address.host === "localhost" || LOOPBACK.some((each) => isMatch(each, address))))
    return null;
  return proxies.except?.split(",").some((entry) => isMatch(entry.trim().toLowerCase(), address)) ? null : scheme;
}

/** Returns the address of the proxy for a URL, or null if it has none. */
export function proxyAddressFor({ proxy, proxies }: Settings, url: URL): Address | null {
  const scheme = proxies === undefined ? null : proxiedSchemeOf(proxies, url);
  const written = proxy ?? (scheme === null ? undefined : proxies![scheme]);
  return written === undefined ? null : addressOfProxy(new URL(written.replace(SECRET, "secret")));
}

export function addressOfProxy(url: URL): Address {
  const address = addressOf(url);
  return url.protocol.startsWith("socks") && url.port === "" ? { ...address, port: DEFAULT_SOCKS_PORT } : address;
}

/** Matches an entry of NO_PROXY as Go's package httpproxy does. A malformed entry matches nothing. */
function isMatch(entry: string, { host, port }: Address): boolean {
  if (entry === "*") return true;
  const [, block, bits] = /^(.+)\/(\d{1,3})$/.exec(entry) ?? [];
  if (block !== undefined) return isInBlock(host, block, Number(bits));
  const [, inBrackets, plain, wantedPort] = /^(?:\[(.+)\]|([^:]*)):(\d*)$/.exec(entry) ?? [];
  const name = inBrackets ?? plain ?? entry;
  if (name === "" || (wantedPort && wantedPort !== String(port))) return false;
  if (isIP(name) !== 0) return isInBlock(host, name, isIP(name) === 4 ? 32 : 128);
  if (isIP(host) !== 0) return false;
  const domain = name.replace(/^\*\./, ".");
  return domain.startsWith(".") ? host.endsWith(domain) : host === domain || host.endsWith(`.${domain}`);
}

function isInBlock(host: string, block: string, bits: number): boolean {
  const [family, hostFamily] = [isIP(block), isIP(host)];
  if (family === 0 || hostFamily === 0 || bits > (family === 4 ? 32 : 128)) return false;
  const list = new BlockList();
  list.addSubnet(block, bits, family === 4 ? "ipv4" : "ipv6");
  return list.check(host, hostFamily === 4 ? "ipv4" : "ipv6");
}
