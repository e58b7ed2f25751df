// Decides which variables a locustfile gets on an agent: those of --env, else the agent's own, else the user's.

import { MASK, maskValue } from "../../../plan/syntax/secrets.ts";

type Variables = Readonly<Record<string, string | undefined>>;

/**
 * This entry of `locust.env` lists the names for which an agent's own value comes first. It is no key of its own,
 * because agents of release 0.4 would refuse that, and can run the file with the user's values.
 */
export const REPLACEABLE = "LOADSWARM_REPLACEABLE";

/**
 * A worker of Locust has the variables of its machine. These say how that machine reaches the network and whom it
 * trusts, and each Python client follows its own rules for them.
 */
export const NETWORK_VARIABLE = /^((https?|all|no)_proxy|SSL_CERT_(FILE|DIR)|(REQUESTS|CURL)_CA_BUNDLE)$/i;

/** These set up one machine's Python or loadswarm itself, whose variables can hold the token of an agent's API. */
const OF_THE_PROCESS = /^(LOADSWARM_.*|PYTHON.*|(DY)?LD_.*|LC_.*|PATH|HOME|LANG|PWD|TMPDIR|VIRTUAL_ENV)$/;

/** The agent signs in to remote write and OTLP with variables of these families, whatever their names end in. */
const OF_THE_OUTPUTS = /^(AWS|AZURE|GOOGLE|OTEL|K6)_/;

export function mayTravel(name: string): boolean {
  return /^[A-Za-z_]\w*$/.test(name) && !OF_THE_PROCESS.test(name) && !NETWORK_VARIABLE.test(name);
}

/**
 * Returns the variables of a plan, with the values of `own` where the plan allows them. Any publisher can name any
 * variable, so one that may hold a secret is withheld unless it is among those that the agent's operator has `shared`.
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
