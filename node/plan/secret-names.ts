// Lists the secrets that a plan needs, so that an agent can tell before a run whether it has them.

import { SECRET_REFERENCE } from "./syntax/secrets.ts";
import type { Plan } from "./types.ts";

/** Returns the secrets named in steps, `tls`, proxies and `observe`. A script's secrets are known only at run time. */
export function secretNames({ tls, proxy, proxies = {}, observe, secrets = [] }: Plan): string[] {
  const texts = [
    tls?.ca,
    tls?.cert,
    tls?.key,
    tls?.pfx,
    tls?.passphrase,
    proxy,
    ...Object.values(proxies),
    observe?.prometheus?.login,
    ...Object.values(observe?.prometheus?.headers ?? {}),
  ].join("\n");
  const ofSettings = Array.from(texts.matchAll(SECRET_REFERENCE), ([, name]) => name!);
  return [...new Set([...secrets, ...ofSettings])].sort();
}
