// Finds out whether the client certificate of a plan comes from variables, such as the fields of a data row.

import { isMap } from "./is-map.ts";
import { variablesIn } from "./template.ts";

/** Returns an entry for each of `tls.cert` and `tls.key` that uses variables, with the names of the variables. */
export function identityTemplates(tls: unknown): { key: "cert" | "key"; text: string; variables: string[] }[] {
  return (["cert", "key"] as const).flatMap((key) => {
    const text = isMap(tls) ? tls[key] : undefined;
    if (typeof text !== "string") return [];
    const variables = variablesIn(text);
    return variables.length === 0 ? [] : [{ key, text, variables }];
  });
}
