// Translates `config.tls`, which Artillery hands to its HTTP client, into the `tls` of a plan.

import { TLS_KEYS, TLS_OPTIONS } from "../plan/client-options.ts";
import { type Values, mapOf } from "../plan/values.ts";
import type { Place } from "./notes.ts";

/** Returns `{ tls }`, or `{}` if there are no TLS settings. `textOf` converts the templates in a value. */
export function tlsOf(config: Values, at: Place, textOf: (written: string) => string = String): { tls?: Values } {
  const { rejectUnauthorized, ...others } = mapOf(config["tls"]);
  const tls: Values = {};
  for (const [key, value] of Object.entries(others)) {
    const own = TLS_KEYS.get(key);
    if (own === undefined) at.below("tls", key).refuse(`is not supported; tls takes ${TLS_OPTIONS.join(", ")}`);
    else if (typeof value === "object") at.below("tls", key).refuse("must be text");
    else tls[own] = textOf(String(value));
  }
  if ((tls["pfx"] ?? tls["key"]) === undefined) delete tls["passphrase"];
  if (String(rejectUnauthorized) === "false") {
    delete tls["ca"];
    tls["insecure"] = true;
  }
  return Object.keys(tls).length === 0 ? {} : { tls: at.below("tls").gives(tls) };
}
