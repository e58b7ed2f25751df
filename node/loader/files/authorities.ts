// Adds the certificate authorities that the user has added on this machine to a run for a swarm. They are public.

import { addedAuthorities } from "../../net/system-trust.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { AUTHORITIES } from "../../plan/own-files.ts";
import { type LoadedPlan, withOwnFile } from "./plan-file.ts";

export function withAuthorities(loaded: LoadedPlan, env: Readonly<Record<string, string | undefined>>): LoadedPlan {
  const { hasCode, targets, proxy = "", tls, files = {} } = loaded.plan;
  // The scheme of a connection over TLS ends in "s", except for WebSocket, Redis and NATS.
  const mayVerify = hasCode || [...targets, proxy].some((url) => /^(?!((mqtt\+)?ws|redis|nats):)[\w+]+s:/.test(url));
  if (!mayVerify || tls?.ca !== undefined || tls?.insecure || Object.keys(files).length >= LIMITS.files) return loaded;
  const { variables, pems } = addedAuthorities(env);
  if (pems.length === 0) return loaded;
  return withOwnFile(loaded, AUTHORITIES, Buffer.from([variables.join(" "), ...pems, ""].join("\n")));
}
