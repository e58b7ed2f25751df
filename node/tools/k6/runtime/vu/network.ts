// Builds the network settings (such as TLS and proxies) for a script's connections from the plan.

import { type Network, networkOf } from "../../../../net/network.ts";
import type { Plan } from "../../../../plan/types.ts";
import { withChosenCertificate } from "./client-certificates.ts";
import { withFetchedIssuers } from "./issuers.ts";
import type { Scope } from "./scope.ts";

/** As in k6, every connection has a full handshake, and a certificate needs the host among its alternative names. */
export function networkOfScript({ plan, script }: Scope, own: Pick<Plan, "tls" | "proxies"> = {}): Network {
  const { resources, options } = script.source;
  const tls = { ...plan.tls, ...own.tls, resume: false };
  const usual = { ...networkOf({ ...plan, ...own, tls }, resources)!, ignoresCommonName: true };
  const network = usual.identities?.length && own.tls?.cert === undefined ? withChosenCertificate(usual) : usual;
  if (options["tlsAIAFetch"] !== true || network.isInsecure) return network;
  return withFetchedIssuers(network, (text) => script.logOnce("warn", text));
}
