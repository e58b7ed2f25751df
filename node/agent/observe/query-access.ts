// Decides with which credentials, and by which route, an agent sends a plan's queries.

import { invalidConfig } from "../../common/errors.ts";
import { proxyFor } from "../../common/push-proxy.ts";
import { type GuardPolicy, networksOf } from "../../net/guard.ts";
import { type Network, networkOf } from "../../net/network.ts";
import type { CloudIdentity } from "../../outputs/remote-write/receiver-settings.ts";
import type { CheckedRemoteWrite } from "../../outputs/remote-write/settings.ts";
import { credentialsIn } from "../../plan/credentials/values.ts";
import { HEADER_VALUE_PATTERN } from "../../plan/syntax/headers.ts";
import { SECRET_REFERENCE } from "../../plan/syntax/secrets.ts";
import type { Cloud, Prometheus } from "../../plan/types.ts";
import { cloudIdentity } from "../config/remote-write-config.ts";

/** Only the cloud itself serves these origins. A looser pattern for Amazon's region would match the names of S3 buckets. */
const QUERY_ENDPOINTS: Readonly<Record<Cloud, RegExp>> = {
  azure: /^https:\/\/(?:[a-z\d-]+\.)+prometheus\.monitor\.azure\.com$/,
  sigv4:
    /^https:\/\/(?:vpce-[a-z\d-]+\.)?aps-workspaces(?:-fips)?\.[a-z]{2}(?:-[a-z]+)+-\d+\.(?:(?:vpce\.)?amazonaws\.com|api\.aws)$/,
};

/** What this agent has for reaching the server. */
export interface Access {
  readonly guard: GuardPolicy;
  /** The run's settings for TLS, the proxy and hosts. */
  readonly network: Network | undefined;
  readonly remoteWrite: CheckedRemoteWrite | null;
  readonly env: NodeJS.ProcessEnv;
  readSecrets(names: readonly string[]): Promise<Readonly<Record<string, string>>>;
}

export interface Route extends Pick<Access, "guard" | "network"> {
  readonly identity: CloudIdentity | null;
}

export interface Credentials {
  readonly headers: Readonly<Record<string, string>>;
  /** No output may show these texts. */
  readonly secrets: readonly string[];
}

/**
 * A plan's author may own an allowed target, and could then read what is sent to it. So the agent's identity goes only to
 * the cloud's own query endpoints, and to the server that gets it with the pushes. It also takes the route of the pushes,
 * because the plan's `hosts`, `proxy` and `tls` could lead it elsewhere. @throws LoadswarmError CONFIG_INVALID
 */
export function routeOf({ url, auth: cloud }: Prometheus, { guard, network, remoteWrite, env }: Access): Route {
  if (cloud === undefined) return { guard, network, identity: null };
  const server = new URL(url);
  const pushes = remoteWrite?.auth?.cloud === cloud ? remoteWrite : null;
  const receiver = pushes !== null && new URL(pushes.receiver.url).origin === server.origin ? pushes.receiver : null;
  if (receiver === null && !QUERY_ENDPOINTS[cloud].test(server.origin))
    throw invalidConfig(
      `the agent's cloud identity may not go to ${server.origin}`,
      `name the cloud's own HTTPS query endpoint, or the server to which the agents push with --remote-write-auth ${cloud}`,
    );
  const tls = receiver && {
    insecure: receiver.insecure,
    ...Object.fromEntries(
      (["ca", "cert", "key"] as const).flatMap((key) => (receiver[key] ? [[key, receiver[key]]] : [])),
    ),
  };
  const proxy = proxyFor(server, env);
  return {
    // The agent's own proxy is no target, so the allow-list need not have it.
    guard: proxy === null ? guard : { allow: [...networksOf(guard).allow, new URL(proxy).hostname] },
    network: networkOf({ ...(tls && { tls }), ...(proxy !== null && { proxy }) }, { files: {}, secrets: {} }),
    identity: cloudIdentity(pushes?.auth ?? { cloud, role: null }, "query", server, env),
  };
}

/** Returns the plan's headers and its login. The secrets are read anew each time, because tokens rotate during a run. */
export async function credentialsOf({ login, headers = {} }: Prometheus, access: Access): Promise<Credentials> {
  const references = [login ?? "", ...Object.values(headers)].join("\n").matchAll(SECRET_REFERENCE);
  const secrets = await access.readSecrets(Array.from(references, ([, name]) => name!));
  const filled = (text: string): string => text.replace(SECRET_REFERENCE, (_, name: string) => secrets[name]!);
  const all = Object.entries(headers).map(([name, value]): [string, string] => [name, filled(value)]);
  const basic = login?.includes(":") ? [Buffer.from(filled(login)).toString("base64")] : [];
  if (login !== undefined)
    all.push(["authorization", basic.length > 0 ? `Basic ${basic[0]}` : `Bearer ${filled(login)}`]);
  const [invalid] = all.find(([, value]) => !HEADER_VALUE_PATTERN.test(value)) ?? [];
  if (invalid !== undefined)
    throw invalidConfig(`a secret has a character that the header ${invalid} cannot hold`, "put it on one line");
  const written = all.flatMap(([name, value]) => credentialsIn(name, value));
  return { headers: Object.fromEntries(all), secrets: [...Object.values(secrets), ...basic, ...written] };
}
