// Lists the values to mask in all output of a run: the agent's secrets, and the credentials that setup returned.

import { unpacked } from "../../common/packed-json.ts";
import { isCredentialName } from "../../plan/syntax/secrets.ts";
import type { RunInputs } from "../resources.ts";

/** Shorter values from setup are not masked, because they would also match ordinary words and numbers. */
export const MIN_CONCEALED_CHARS = 8;
/** At most this many values from setup are masked, because each one costs memory in every load thread. */
const MAX_VALUES = 1000;
/** Matches a setup result that is a single string, which is usually a token. A longer string would not fit in a header. */
const BARE_TOKEN = /^(?:Bearer )?[\w.~+/=-]{16,65536}$/;

type Inputs = Pick<RunInputs, "secrets" | "setupData">;

interface Known {
  readonly setupData: string | null;
  /** Those of the agent, and those that this thread has fetched. */
  readonly secrets: Readonly<Record<string, string>>;
  /** The newest come first. Those of earlier results stay, because a token may be valid for long after its renewal. */
  readonly credentials: readonly string[];
  readonly values: Readonly<Record<string, string>>;
}

const known = new WeakMap<Inputs, Known>();

/** Returns the values to mask. The same inputs give the same object, so that callers can cache their mask. */
export function concealedOf(inputs: Inputs): Readonly<Record<string, string>> {
  const { secrets, setupData } = inputs;
  const before = known.get(inputs);
  if (setupData === null || before?.setupData === setupData) return before?.values ?? secrets;
  const credentials = [...new Set([...credentialsIn(setupData), ...(before?.credentials ?? [])])].slice(0, MAX_VALUES);
  const values = {
    ...(before?.secrets ?? secrets),
    ...Object.fromEntries(credentials.map((value, i) => [`setup ${i}`, value])),
  };
  known.set(inputs, { setupData, secrets: before?.secrets ?? secrets, credentials, values });
  return values;
}

/** Adds a secret that this thread has fetched during the run. */
export function conceal(inputs: Inputs, secret: string): void {
  const before = known.get(inputs) ?? {
    setupData: null,
    credentials: [],
    secrets: inputs.secrets,
    values: inputs.secrets,
  };
  const added = { [`fetched ${Object.keys(before.secrets).length}`]: secret };
  known.set(inputs, { ...before, secrets: { ...before.secrets, ...added }, values: { ...before.values, ...added } });
}

/** Returns the values in a setup's JSON result whose keys suggest credentials, such as `token` or `tokens`. */
export function credentialsIn(setupData: string, minChars = MIN_CONCEALED_CHARS): string[] {
  const found = new Set<string>();
  const add = (value: unknown): void => {
    if (typeof value === "string" && value.length >= minChars && !value.includes("://"))
      found.add(value.replace(/^(?:Bearer|Basic) +/i, ""));
  };
  const data: unknown = JSON.parse(unpacked(setupData), (name, value: unknown) => {
    if (
      typeof value === "string"
        ? isCredentialName(name)
        : Array.isArray(value) && isCredentialName(name.replace(/s$/, ""))
    )
      [value].flat().forEach(add);
    return value;
  });
  if (typeof data === "string" && BARE_TOKEN.test(data)) add(data);
  return [...found].slice(0, MAX_VALUES);
}
