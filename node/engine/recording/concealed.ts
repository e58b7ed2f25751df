// Lists the values that no output of a run may hold: the agent's secrets, and the credentials that the setup returned.

import { unpacked } from "../../common/packed-json.ts";
import { isCredentialName } from "../../plan/syntax/secrets.ts";
import type { RunInputs } from "../base/resources.ts";

/** A shorter value of the setup would also match ordinary words and numbers. */
const MIN_CHARS = 8;
/** Each value costs memory in every load thread, so a setup that logs in more users has only this many masked. */
const MAX_VALUES = 1000;
/** A setup that returns nothing but a text usually returns a token. No header could hold a longer one. */
const BARE_TOKEN = /^(?:Bearer )?[\w.~+/=-]{16,65536}$/;

type Inputs = Pick<RunInputs, "secrets" | "setupData">;

const known = new WeakMap<Inputs, { setupData: string | null; values: Readonly<Record<string, string>> }>();

/** Returns the same object for as long as the inputs stay the same, so that callers can keep their mask. */
export function concealedOf(inputs: Inputs): Readonly<Record<string, string>> {
  const { secrets, setupData } = inputs;
  if (setupData === null) return secrets;
  if (known.get(inputs)?.setupData !== setupData)
    known.set(inputs, {
      setupData,
      values: { ...secrets, ...Object.fromEntries(credentialsIn(setupData).map((value, i) => [`setup ${i}`, value])) },
    });
  return known.get(inputs)!.values;
}

/** Returns the values in the JSON result of a setup that are named like a credential, or like a list of them. */
export function credentialsIn(setupData: string, minChars = MIN_CHARS): string[] {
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
