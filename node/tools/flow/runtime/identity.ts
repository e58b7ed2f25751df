// Gives each iteration the client certificate that its data row names. Connections and TLS sessions are shared only
// between requests with the same certificate.

import { hash } from "node:crypto";
import type { RunInputs } from "../../../engine/resources.ts";
import { RequestError } from "../../../metrics/errors/outcome.ts";
import { authoritiesOf, type Network, pemOf } from "../../../net/network.ts";
import { contextOf, type Pems } from "../../../net/pem.ts";
import { verbatim } from "../../../plan/syntax/escape.ts";
import type { TlsSettings } from "../../../plan/types.ts";
import { compileTemplate } from "./values/template.ts";
import type { Scope, Variables } from "./values/variables.ts";

/** How many certificates a load thread caches per scenario. Evicting one does not close its connections. */
const MAX_IDENTITIES = 10_000;

/** `shared` holds the scenario's network settings, without any client certificate. */
export function compileIdentity(
  tls: TlsSettings,
  shared: Network,
  scope: Scope,
  inputs: RunInputs,
): (variables: Variables) => Network {
  if (shared.flaw !== null) return () => shared;
  const certTemplate = compileTemplate(tls.cert!, scope, verbatim);
  const keyTemplate = compileTemplate(tls.key!, scope, verbatim);
  const known = new Map<string, { readonly key: string; readonly network: Network }>();
  const trusted = { ca: pemOf("ca", tls.ca, inputs), authorities: authoritiesOf(inputs) };
  const read = (text: string): string =>
    Object.hasOwn(inputs.files, text) ? Buffer.from(inputs.files[text]!).toString() : text;
  return (variables) => {
    const cert = certTemplate.render(variables);
    const key = keyTemplate.render(variables);
    if (cert === null || key === null) {
      const flaw = flawOf(
        `{{ ${certTemplate.missing(variables) ?? keyTemplate.missing(variables)} }} in tls has no value`,
      );
      return { ...shared, key: flaw.reason, flaw, isOwnIdentity: true };
    }
    const found = known.get(cert);
    if (found?.key === key) return found.network;
    if (known.size >= MAX_IDENTITIES) known.clear();
    const network = networkWith(shared, trusted, read(cert), read(key));
    known.set(cert, { key, network });
    return network;
  };
}

/** A TLS context costs about a millisecond, so it is built only when a connection needs it. */
function networkWith(shared: Network, trusted: Pems, cert: string, key: string): Network {
  let built: Pick<Network, "context" | "flaw"> | undefined;
  const build = (): Pick<Network, "context" | "flaw"> => {
    try {
      return { context: contextOf({ ...trusted, cert, key }), flaw: null };
    } catch (error) {
      return { context: null, flaw: flawOf((error as Error).message) };
    }
  };
  return {
    ...shared,
    key: hash("sha256", JSON.stringify([shared.key, cert, key])),
    isOwnIdentity: true,
    get context() {
      return (built ??= build()).context;
    },
    get flaw() {
      return (built ??= build()).flaw;
    },
  };
}

function flawOf(message: string): RequestError {
  return new RequestError("other", `not sent: ${message}`);
}
