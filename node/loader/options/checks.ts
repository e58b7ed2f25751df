// Checks the options of a test, so that an error in one of them is not reported as an error in the plan.

import { FlagError, usageError } from "../../common/errors.ts";
import { readTarget } from "../../plan/protocols/protocols.ts";
import { maskText } from "../../plan/syntax/secrets.ts";
import { PlanError } from "../plan-error.ts";
import type { SourceValues } from "./source-options.ts";
import type { OptionSpec } from "./spec.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** For the plan that is generated from a URL, maps each key to the flag that sets the key. */
const FLAG_OF_KEY = new Map([
  ["headers", "--header"],
  ["body", "--body"],
  ["bodyFile", "--body-file"],
  ["timeout", "--timeout"],
  ["warmUp", "--warm-up"],
  ["renewEvery", "--renew-every"],
  ["label", "--label"],
  ["factor", "--factor"],
  ["tags", "--tag"],
  ["proxy", "--proxy"],
  ["vus", "--vus or --connections"],
  ["iterations", "--requests"],
  ["rate", "--rate"],
  ["connections", "--connections"],
  ["size", "--payload-size"],
  ["message", "--body"],
  ["ack", "--ack"],
  ["username", "--username"],
  ["password", "--password"],
  ["target", "the URL"],
  ["publish", "the URL's path"],
  ["subscribe", "the URL's path"],
]);

/** These flags may add many entries to a key, so their errors name the entry too. */
const ADDING_FLAGS = new Map([
  ["thresholds", "--threshold"],
  ["observe.queries", "--query"],
  ["observe.prometheus", "--prometheus"],
  ["observe.auth", "--prometheus-auth"],
  ["observe.headers", "--prometheus-header"],
]);

/** @throws LoadswarmError USAGE if the value of --target cannot be the target of a plan */
export function checkTarget(target: string | null): void {
  const read = target === null ? null : readTarget(target);
  if (read === null || read.ok) return;
  throw usageError(
    `--target ${maskText(read.message)}`,
    "Write --target http://host:port or http://host:port/base/path. The value may also come from LOADSWARM_TARGET or --config.",
  );
}

/** If a plan error is in a key that a flag set, reports the flag instead, because the user never wrote that key. */
export function blamingFlags<T>(load: () => T): T {
  try {
    return load();
  } catch (error) {
    if (!(error instanceof PlanError)) throw error;
    const { path, message } = error.faults[0]!;
    const [, key, place = ""] = /^(thresholds|observe\.\w+)\.?(.*)/s.exec(path) ?? [];
    const adding = ADDING_FLAGS.get(key ?? "");
    if (adding !== undefined) {
      const named = `${adding} ${place.replace(/\[\d+\](?:\.threshold$)?/, "")}`.trim();
      throw new FlagError(adding, `${named}: ${message}`, "", { cause: error });
    }
    const flag = path
      .split(/[.[]/)
      .map((key) => FLAG_OF_KEY.get(key))
      .find((each) => each !== undefined);
    if (flag === undefined) throw error;
    throw new FlagError(flag, `${flag}: ${message}`, "", { cause: error });
  }
}

export function checkLoadFlags({
  vus = null,
  rate = null,
  "spawn-rate": spawnRate = null,
  connections,
}: SourceValues): void {
  if (vus !== null && rate !== null) {
    const hint =
      "Choose one: virtual users go as fast as the target responds, while a rate is independent of the target.";
    throw usageError("--vus and --rate cannot be used together", hint);
  }
  if (spawnRate !== null && (rate !== null || (vus ?? connections ?? null) === null))
    throw usageError("--spawn-rate needs --vus", "For example: --vus 100 --spawn-rate 10 --duration 2m");
}

const CLOSING_HINT =
  "In a plan, write http: { close: close } under defaults or in a scenario. A k6 script takes --no-connection-reuse. " +
  "loadswarm convert turns an Artillery file into a plan.";

const COUNT_HINT = "A URL takes --requests, and a plan or a k6 script --iterations.";

/** Hints for flags that a plan or script file does not accept. Each says how to get the same effect. */
export const HINTS_FOR_FILES: ReadonlyMap<string, string> = new Map([
  ["disable-keepalive", CLOSING_HINT],
  ["no-connection-reuse", CLOSING_HINT],
  ["requests", COUNT_HINT],
  ["iterations", COUNT_HINT],
  ["expect-status", "In a plan, give the step expect: { status: CODE }."],
  ["header", "Set the header in the test itself. In a plan, write headers under defaults."],
]);

/** Refuses a flag that would have no effect on this kind of source. */
export function refuseGiven(
  specs: readonly OptionSpec[],
  values: Readonly<Record<string, unknown>>,
  onlyFor: string,
  hints: ReadonlyMap<string, string> = new Map(),
): void {
  const isGiven = (value: unknown): boolean =>
    Array.isArray(value) ? value.length > 0 : value !== undefined && value !== null && value !== false;
  const given = specs.find(({ name }) => isGiven(values[name]));
  if (given === undefined) return;
  const flag = `--${given.name}`;
  throw new FlagError(flag, `${flag} is only for ${onlyFor}`, hints.get(given.name) ?? "Leave the flag out.");
}

/** Returns the values for `{{ env.NAME }}`: the system's variables, overridden by those given with -e. */
export function variablesOf({ env = [] }: SourceValues, system: Environment): Environment {
  const hint = "Write -e NAME=VALUE. An environment of an Artillery file is chosen with --environment NAME.";
  return { ...system, ...givenVariables(env, hint) };
}

/** Parses the values of `-e NAME=VALUE`. As in k6, `-e NAME` alone sets the variable to the empty string. */
export function givenVariables(entries: readonly string[], hint = "Write -e NAME=VALUE."): Record<string, string> {
  const given = entries.map((entry) => {
    const [name = "", ...value] = entry.split("=");
    if (/^[A-Za-z_]\w*$/.test(name)) return [name, value.join("=")];
    throw usageError(`--env ${name} is not a valid name`, hint);
  });
  return Object.fromEntries(given);
}
