// Gives the connections of a script the settings of its plan.

import { type Network, networkOf } from "../../../../engine/base/network.ts";
import type { Plan } from "../../../../plan/types.ts";
import { withFetchedIssuers } from "./issuers.ts";
import type { Scope } from "./scope.ts";

/** k6 keeps no TLS sessions, so the target makes a full handshake for each connection. */
export function networkOfScript({ plan, script }: Scope, own: Pick<Plan, "tls" | "proxies"> = {}): Network {
  const { resources, options } = script.source;
  const network = networkOf({ ...plan, ...own, tls: { ...plan.tls, ...own.tls, resume: false } }, resources)!;
  if (options["tlsAIAFetch"] !== true || network.isInsecure) return network;
  return withFetchedIssuers(network, (text) => script.logOnce("warn", text));
}
