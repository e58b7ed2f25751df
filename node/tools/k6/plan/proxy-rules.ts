// Says which proxy variables k6 uses. The rules are those of Go's ProxyFromEnvironment.

import type { Proxies } from "../../../plan/types.ts";

/** The result holds the names of the proxy variables, not their URLs. */
export function proxiesIn(env: Readonly<Record<string, string | undefined>>): Proxies {
  const set = (name: string): string | undefined => [name, name.toLowerCase()].find((each) => env[each]);
  const [http, https] = [set("HTTP_PROXY"), set("HTTPS_PROXY")];
  const except = env["NO_PROXY"] || env["no_proxy"] || undefined;
  return { http, https, ws: http, wss: https, except, loopback: false };
}
