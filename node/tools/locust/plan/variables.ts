// Chooses a locustfile's environment variables on an agent. --env overrides the agent's values, which override the
// values from the user's shell.

import { MASK, maskValue } from "../../../plan/syntax/secrets.ts";

type Variables = Readonly<Record<string, string | undefined>>;

/** This entry of `locust.env` lists the variables that an agent may override with its own values. */
export const REPLACEABLE = "LOADSWARM_REPLACEABLE";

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
  return /^[A-Za-z_]\w*$/.test(name) && !OF_THE_PROCESS.test(name) && !NETWORK_VARIABLE.test(name);
}

/**
 * Merges a plan's variables with the agent's `own`. The agent's value wins for the names listed under `REPLACEABLE`.
 * Any publisher can list any name there, so a value that may be a secret is withheld unless the agent's operator has
 * put its name in `shared`.
 */
export function withOwn(
  { [REPLACEABLE]: listed = "", ...planned }: Variables,
  own: Variables,
  shared: readonly string[],
): { variables: Variables; withheld: string[] } {
  const valuesOf = (names: readonly string[]): Variables =>
    Object.fromEntries(Object.entries(own).filter(([name]) => names.includes(name)));
  const isSecret = (name: string): boolean => OF_THE_OUTPUTS.test(name) || maskValue(name, own[name]!).includes(MASK);
  const wanted = listed.split(" ").filter((name) => mayTravel(name) && Object.hasOwn(own, name));
  const withheld = wanted.filter((name) => isSecret(name) && !shared.includes(name));
  const replaced = wanted.filter((name) => !withheld.includes(name));
  return { variables: { ...valuesOf(shared), ...planned, ...valuesOf(replaced) }, withheld };
}
