// Builds the network settings (such as TLS and proxies) for a script's connections from the plan.

import { type Network, networkOf } from "../../../../net/network.ts";
import type { Plan } from "../../../../plan/types.ts";
import { withChosenCertificate } from "./client-certificates.ts";
import { withFetchedIssuers } from "./issuers.ts";
import type { Scope } from "./scope.ts";

/** TLS session resumption is disabled, because k6 performs a full handshake for every connection. */
export function networkOfScript({ plan, script }: Scope, own: Pick<Plan, "tls" | "proxies"> = {}): Network {
  const { resources, options } = script.source;
  const usual = networkOf({ ...plan, ...own, tls: { ...plan.tls, ...own.tls, resume: false } }, resources)!;
  const network = usual.identities?.length && own.tls?.cert === undefined ? withChosenCertificate(usual) : usual;
  if (options["tlsAIAFetch"] !== true || network.isInsecure) return network;
  return withFetchedIssuers(network, (text) => script.logOnce("warn", text));
}
