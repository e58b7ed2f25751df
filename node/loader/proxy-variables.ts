// Turns the proxy variables into the `proxies` of a plan, so that every agent uses the same proxies.

import { invalidConfig } from "../common/errors.ts";
import { loginFileOf } from "../net/network.ts";
import { proxiedSchemeOf } from "../net/proxy-choice.ts";
import { PROXY_SCHEME } from "../plan/schema/connection.ts";
import type { Plan, ProxiedScheme, Proxies } from "../plan/types.ts";

const SCHEMES: readonly ProxiedScheme[] = ["http", "https", "ws", "wss"];

export interface ReadProxies {
  readonly proxies: Proxies;
  /** The files with the credentials, by their names in the plan. */
  readonly logins: Record<string, Uint8Array>;
  /** A text for the user that names the variables in use and their proxies. */
  readonly text: string;
}

/**
 * `variables` maps each scheme to the name of the variable that holds its proxy URL. Returns null if no proxy applies.
 * @throws LoadswarmError CONFIG_INVALID, without the URL, which may contain a password
 */
export function readProxies(
  plan: Plan,
  variables: Proxies,
  env: Readonly<Record<string, string | undefined>>,
): ReadProxies | null {
  // A script may need any scheme, since it computes its URLs at run time. A plan's steps reach only its listed targets.
  const needed = plan.hasCode
    ? SCHEMES.filter((scheme) => variables[scheme] !== undefined)
    : plan.targets.flatMap((target) => proxiedSchemeOf(variables, new URL(target)) ?? []);
  if (needed.length === 0 || variables.except?.split(",").some((entry) => entry.trim() === "*")) return null;
  const { http: _http, https: _https, ws: _ws, wss: _wss, ...rules } = variables;
  const urls: Record<string, string> = {};
  const logins: Record<string, Uint8Array> = {};
  const uses = new Set<string>();
  for (const scheme of needed) {
    const name = variables[scheme]!;
    const { protocol, host, username, password } = proxyUrlIn(name, env[name]!);
    const url = (urls[scheme] = `${protocol}//${host}`);
    if (username || password) logins[loginFileOf(scheme)] = Buffer.from(`${username}:${password}`);
    uses.add(`${name} (${url})`);
  }
  return { proxies: { ...urls, ...rules }, logins, text: [...uses].join(" and ") };
}

export function proxyUrlIn(name: string, value: string): URL {
  const url = URL.parse(value.includes("://") ? value : `http://${value}`);
  if (url !== null && PROXY_SCHEME.test(url.protocol) && url.hostname !== "") return url;
  const hint = "Write http://user:password@proxy:3128, with %XX for special characters, or use https:// or socks5://.";
  throw invalidConfig(`${name} is not the URL of a proxy`, hint);
}
