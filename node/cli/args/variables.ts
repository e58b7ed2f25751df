// Finds the LOADSWARM_* variables that nothing reads, so that a misspelt name is not silently ignored.

import { nearest } from "../../plan/syntax/suggest.ts";
import { variableOf } from "./options.ts";

const PREFIX = "LOADSWARM_";

/** Variables that match no option, but are read by the program, the example CI jobs or the tests. */
const OTHERS = [
  "config",
  "token",
  "user",
  "cron-job",
  "debug",
  "library",
  "python",
  "package",
  "bench",
  "compiled-tests",
];

/** Matches the variables that Kubernetes sets in every pod for a Service whose name starts with `loadswarm`. */
const OF_SERVICE = /_SERVICE_(?:HOST|PORT(?:_\w+)?)$|_PORT_\d+_(?:TCP|UDP|SCTP)(?:_(?:ADDR|PORT|PROTO))?$/;
const SERVICE_URL = /^(?:tcp|udp|sctp):\/\//;

/** Returns a warning for each unknown variable. `options` names the options that can be set by a variable. */
export function unknownVariables(
  env: Readonly<Record<string, string | undefined>>,
  options: Iterable<string>,
): string[] {
  // Compare names without `PREFIX`, which would make all names look similar to each other.
  const known = [...options, ...OTHERS].map((name) => variableOf(name).slice(PREFIX.length));
  return Object.entries(env).flatMap(([name, value = ""]) => {
    if (!name.toUpperCase().startsWith(PREFIX) || value === "") return [];
    const rest = name.slice(PREFIX.length);
    if (name.startsWith(PREFIX) && known.includes(rest)) return [];
    if (OF_SERVICE.test(name) || (name.endsWith("_PORT") && SERVICE_URL.test(value))) return [];
    const near = nearest(rest, known);
    const hint = near === null ? "no command reads it" : `did you mean ${PREFIX}${near}?`;
    return [`the variable ${name} is ignored; ${hint}`];
  });
}
