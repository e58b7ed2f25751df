// Decides which proxy of a plan carries the connections for a URL.

import { isExempted } from "../common/no-proxy.ts";
import type { Plan, Proxies, ProxiedScheme } from "../plan/types.ts";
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
  if (
    proxies.loopback === false &&
    (address.host === "localhost" || LOOPBACK.some((each) => isExempted(each, address)))
  )
    return null;
  return proxies.except?.split(",").some((entry) => isExempted(entry.trim().toLowerCase(), address)) ? null : scheme;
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
