// Puts the proxies that a tool would take from the environment into the plan, so that every agent uses the same.

import { LoadswarmError } from "../common/errors.ts";
import { loginFileOf } from "../engine/base/network.ts";
import { proxiedSchemeOf } from "../engine/base/proxy-choice.ts";
import { PROXY_SCHEME } from "../plan/schema/connection.ts";
import type { Plan, ProxiedScheme } from "../plan/types.ts";
import { toolOf } from "../tools/table.ts";
import { withBlobs } from "./files/blobs.ts";
import type { Context, ProxyVariables } from "./source.ts";

const SCHEMES: readonly ProxiedScheme[] = ["http", "https", "ws", "wss"];

/**
 * Returns the document with its `proxies`, and the files with their credentials. It is unchanged if no proxy applies.
 * @throws LoadswarmError CONFIG_INVALID, which does not repeat the URL, because that may hold a password
 */
export function withProxies(
  document: string,
  plan: Plan,
  variables: ProxyVariables,
  { env, origin, warn }: Context,
): ReturnType<typeof withBlobs> {
  // The targets of a script are known only when it runs, and a flow reaches none but its own.
  const needed = toolOf(plan).isScript
    ? SCHEMES.filter((scheme) => variables[scheme] !== undefined)
    : plan.targets.flatMap((target) => proxiedSchemeOf(variables, new URL(target)) ?? []);
  if (needed.length === 0 || variables.except?.split(",").some((entry) => entry.trim() === "*"))
    return { document, blobs: new Map() };
  const { except, loopback, tunnel } = variables;
  const urls: Record<string, string> = {};
  const logins: Record<string, Uint8Array> = {};
  const uses = new Set<string>();
  for (const scheme of needed) {
    const name = variables[scheme]!;
    const { protocol, host, username, password } = urlIn(name, env[name]!);
    const url = (urls[scheme] = `${protocol}//${host}`);
    if (username || password) logins[loginFileOf(scheme)] = Buffer.from(`${username}:${password}`);
    uses.add(`${name} (${url})`);
  }
  const same = origin === "agent" ? "; an agent with other proxy variables publishes a run of its own" : "";
  warn(`the load goes through the proxy of ${[...uses].join(" and ")}, which --allow-target must allow too${same}`);
  return withBlobs(JSON.stringify({ ...JSON.parse(document), proxies: { ...urls, except, loopback, tunnel } }), logins);
}

function urlIn(name: string, value: string): URL {
  const url = URL.parse(value.includes("://") ? value : `http://${value}`);
  if (url !== null && PROXY_SCHEME.test(url.protocol) && url.hostname !== "") return url;
  const hint = "Write http://user:password@proxy:3128, with %XX for special characters, or use https:// or socks5://.";
  throw new LoadswarmError("CONFIG_INVALID", `${name} is not the URL of a proxy`, hint);
}
