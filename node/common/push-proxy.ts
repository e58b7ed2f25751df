// Chooses the proxy for pushing metrics and fetching credentials. It reads the same variables as Go programs do.

import { createRequire } from "node:module";
import type { Socket } from "node:net";
import type { Dispatcher, Pool } from "undici";
import { invalidConfig } from "./errors.ts";
import { isExempted } from "./no-proxy.ts";

type Environment = Readonly<Record<string, string | undefined>>;
export interface TlsOptions {
  readonly ca?: string;
  readonly servername?: string;
  readonly rejectUnauthorized?: boolean;
}

/** Clouds serve credentials on link-local addresses. Through a proxy, those addresses would reach the wrong machine. */
const NEVER_PROXIED = "169.254.0.0/16,fe80::/10,fd00:ec2::/32";
const LOOPBACK = "localhost,127.0.0.0/8,::1";

/** Loads undici lazily, because every command imports this file and would otherwise start more slowly. */
const undici = (): typeof import("undici") => createRequire(import.meta.url)("undici");

/** Returns null if `url` is to be reached directly. @throws LoadswarmError CONFIG_INVALID */
export function proxyFor(url: URL, env: Environment): string | null {
  const isSecure = url.protocol === "https:";
  const name = isSecure ? "HTTPS_PROXY" : "HTTP_PROXY";
  const read = (variable: string): string => env[variable] || env[variable.toLowerCase()] || "";
  // Plain HTTP to loopback (a sidecar or local receiver) skips the proxy, so that credentials stay on this machine.
  const exempt = [read("NO_PROXY"), NEVER_PROXIED, isSecure ? "" : LOOPBACK].join(",").toLowerCase();
  const address = { host: url.hostname.replace(/^\[|\]$|\.$/g, ""), port: Number(url.port || (isSecure ? 443 : 80)) };
  const given = read(name).trim();
  if (given === "" || exempt.split(/[\s,]+/).some((entry) => isExempted(entry, address))) return null;
  return checkedProxy(given, name, `, or add ${url.hostname} to NO_PROXY`);
}

/** `name` is the variable that has the value `given`. @throws LoadswarmError CONFIG_INVALID */
export function checkedProxy(given: string, name: string, otherRemedy = ""): string {
  const proxy = URL.parse(given.includes("://") ? given : `http://${given}`);
  if (proxy !== null && /^https?:$/.test(proxy.protocol) && !/%(?![\da-f]{2})/i.test(proxy.href)) return proxy.href;
  // The error does not show the variable's value, because the value may contain a password.
  throw invalidConfig(
    `${name} is not the URL of an HTTP proxy`,
    `write http://[USER:PASSWORD@]HOST:PORT with percent-encoding${otherRemedy}`,
  );
}

/** Returns a connection pool for one origin. `tls` applies to the origin, and never to the proxy. */
export function dispatcherFor(
  origin: string,
  proxy: string | null,
  tls: TlsOptions,
  options: Pick<Pool.Options, "connections" | "maxResponseSize" | "connectTimeout"> = {},
): Dispatcher {
  const common = { ...options, allowH2: false };
  if (proxy === null) return new (undici().Pool)(origin, { ...common, connect: tls });
  return new (undici().ProxyAgent)({ ...common, uri: proxy, requestTls: tls, proxyTls: { allowH2: false } });
}

/** Opens a tunnel to the host of `url`, for a protocol that undici does not speak. */
export async function tunnel(proxy: string, { hostname, port, protocol }: URL, signal: AbortSignal): Promise<Socket> {
  const { origin, username, password } = new URL(proxy);
  const login = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString("base64");
  const host = `${hostname}:${port || (protocol === "https:" ? 443 : 80)}`;
  const headers = { host, ...(username !== "" && { "proxy-authorization": `Basic ${login}` }) };
  const client = new (undici().Client)(origin, { allowH2: false });
  const { statusCode, socket } = await client.connect({ path: host, headers, signal }).finally(() => client.destroy());
  // Any 2xx status opens the tunnel (RFC 9110, 9.3.6).
  if (statusCode >= 200 && statusCode < 300) return socket as Socket;
  socket.on("error", () => undefined).destroy();
  throw new Error(`the proxy ${new URL(proxy).host} responded with ${statusCode}`);
}

/** Returns a phrase that names the proxy in a connection error, so that users do not just blame the server. */
export function throughText(proxy: string | null): string {
  return proxy === null ? "" : ` through the proxy ${new URL(proxy).host}`;
}
