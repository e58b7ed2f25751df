// Chooses a locustfile's environment variables on an agent. The agent's value applies only where the user has none.

import { MASK, maskValue } from "../../../plan/syntax/secrets.ts";

type Variables = Readonly<Record<string, string | undefined>>;

/** This entry of `locust.env` lists the variables that the test reads and that an agent may fill in. */
export const REPLACEABLE = "LOADSWARM_REPLACEABLE";
/** This entry lists those that the test sets itself or has in a file such as `.env`. An agent's value would hide them. */
export const OF_FILES = "LOADSWARM_OF_FILES";

/** A letter about files has this in place of the number of a process. */
export const FILE_CHANNEL = 2 ** 20;

/**
 * Matches the proxy and CA certificate variables. As on a Locust worker, they come from the machine that runs the
 * users, and each Python client interprets them by its own rules.
 */
export const NETWORK_VARIABLE = /^((https?|all|no)_proxy|SSL_CERT_(FILE|DIR)|(REQUESTS|CURL)_CA_BUNDLE)$/i;

/** These variables are never sent to agents. They are specific to one machine, or may hold loadswarm's API token. */
const OF_THE_PROCESS = /^(LOADSWARM_.*|PYTHON.*|(DY)?LD_.*|LC_.*|PATH|HOME|LANG|PWD|TMPDIR|VIRTUAL_ENV)$/;

/** Variables with these prefixes always count as secrets, because the agent logs in to remote write and OTLP with them. */
const OF_THE_OUTPUTS = /^(AWS|AZURE|GOOGLE|OTEL|K6)_/;

export function mayTravel(name: string): boolean {
  return /^[A-Za-z_][\w.-]*$/.test(name) && !OF_THE_PROCESS.test(name) && !NETWORK_VARIABLE.test(name);
}

/**
 * Merges a plan's variables with the agent's `own`, which fill the gaps for the names under `REPLACEABLE` and in `shared`.
 * Any publisher can list any name there, so a value that may be a secret is withheld unless the agent's operator has
 * put its name in `shared`. `stayedBehind` says whether the user has a value that was not sent and that matters to a reader.
 */
export function withOwn(
  { [REPLACEABLE]: listed = "", [OF_FILES]: ofFiles = "", ...planned }: Variables,
  own: Variables,
  shared: readonly string[],
  stayedBehind: (name: string, reader: "test" | "library") => boolean = () => false,
): { variables: Variables; withheld: string[] } {
  const isSecret = (name: string): boolean => OF_THE_OUTPUTS.test(name) || maskValue(name, own[name]!).includes(MASK);
  const isGap = (name: string): boolean =>
    Object.hasOwn(own, name) &&
    !Object.hasOwn(planned, name) &&
    !ofFiles.split(" ").includes(name) &&
    // The user's own login to a cloud must not keep a library from the one that the agent's operator has shared.
    !stayedBehind(name, isSecret(name) ? "library" : "test");
  const wanted = listed.split(" ").filter((name) => mayTravel(name) && isGap(name));
  const withheld = wanted.filter((name) => isSecret(name) && !shared.includes(name));
  const given = [...shared.filter(isGap), ...wanted.filter((name) => !withheld.includes(name))];
  return { variables: { ...Object.fromEntries(given.map((name) => [name, own[name]])), ...planned }, withheld };
}
