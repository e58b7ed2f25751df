// Lists the values to mask in all output of a run: the agent's secrets, and the credentials that setup returned.

import { unpacked } from "../../common/packed-json.ts";
import { isCredentialName, MASK } from "../../plan/syntax/secrets.ts";
import type { RunInputs } from "../resources.ts";
import { formsOf, maskOf } from "./secret-mask.ts";

/** Shorter values from setup are not masked, because they would also match ordinary words and numbers. */
export const MIN_CONCEALED_CHARS = 8;
/** At most this many values from setup are masked, because each one costs memory in every load thread. */
const MAX_VALUES = 1000;
/**
 * Limits on the credentials that a stored summary masks. Shorter ones would match ordinary words, and more or longer ones
 * would not fit into the run's record.
 */
export const FOR_HISTORY = { maxCount: 100, minChars: 6, maxChars: 1500 };
/** Matches a setup result that is a single string, which is usually a token. A longer string would not fit in a header. */
const BARE_TOKEN = /^(?:Bearer )?[\w.~+/=-]{16,65536}$/;

/** Matches a string of a JSON text. */
const STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/g;
/** Captures a run of `\uXXXX` escapes, and skips any other escape. */
const ESCAPES = /((?:\\u[\da-f]{4})+)|\\./g;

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

/**
 * Writes the agent's secrets, and those that this thread has fetched, as `\uXXXX` escapes in a setup's JSON result. Its values stay the
 * same, and the threads and agents that get the text can tell what to mask, whatever its key.
 */
export function withMarkedSecrets(json: string, inputs: Inputs): string {
  // A renewal may return a secret of the result before it.
  const earlier = markedIn(unpacked(inputs.setupData) ?? "");
  const forms = formsOf([...Object.values(known.get(inputs)?.secrets ?? inputs.secrets), ...earlier]);
  const present = forms.filter((form) => json.includes(JSON.stringify(form).slice(1, -1)));
  if (present.length === 0) return json;
  const any = new RegExp(`(${present.map((form) => RegExp.escape(form)).join("|")})`);
  const escaped = (text: string): string =>
    text.replace(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
  return json.replace(STRING, (text) => {
    const parts = (JSON.parse(text) as string).split(any);
    return `"${parts.map((part, i) => (i % 2 === 1 ? escaped(part) : JSON.stringify(part).slice(1, -1))).join("")}"`;
  });
}

/** Returns the secret in a run of escapes, or null. JSON.stringify escapes only control characters and lone surrogates. */
function secretIn(run: string | undefined): string | null {
  const text = JSON.parse(`"${run ?? ""}"`) as string;
  return /[^\p{Cc}\p{Cs}]/u.test(text) ? text : null;
}

function markedIn(json: string): string[] {
  return json.includes("\\u") ? Array.from(json.matchAll(ESCAPES)).flatMap(([, run]) => secretIn(run) ?? []) : [];
}

/** Masks the marked secrets in a setup's JSON result. */
export function withoutSecrets(json: string): string {
  return json.includes("\\u") ? json.replace(ESCAPES, (all, run) => (secretIn(run) === null ? all : MASK)) : json;
}

/** Parses a setup's JSON result, with its secrets and its other credentials masked. */
export function withoutCredentials(json: string): unknown {
  const mask = maskOf(credentialsIn(json));
  return JSON.parse(withoutSecrets(json), (_, value: unknown) => (typeof value === "string" ? mask(value) : value));
}

/** Returns a setup result's marked secrets, and its values whose keys suggest credentials, such as `token` or `tokens`. */
export function credentialsIn(setupData: string, minChars = MIN_CONCEALED_CHARS): string[] {
  const json = unpacked(setupData);
  const found = new Set(markedIn(json));
  const add = (value: unknown): void => {
    const text = isScalar(value) ? String(value) : "";
    if (text.length >= minChars && !text.includes("://")) found.add(text.replace(/^(?:Bearer|Basic) +/i, ""));
  };
  const data: unknown = JSON.parse(json, (name, value: unknown) => {
    if (isScalar(value) ? isCredentialName(name) : Array.isArray(value) && isCredentialName(name.replace(/s$/, "")))
      [value].flat().forEach(add);
    return value;
  });
  if (typeof data === "string" && BARE_TOKEN.test(data)) add(data);
  return [...found].slice(0, MAX_VALUES);
}

const isScalar = (value: unknown): boolean => typeof value === "string" || typeof value === "number";

/** Returns those credentials of a setup's result that a stored summary masks. */
export function credentialsForHistory(setupData: string): string[] {
  const { minChars, maxCount, maxChars } = FOR_HISTORY;
  return credentialsIn(setupData, minChars)
    .slice(0, maxCount)
    .map((value) => value.slice(0, maxChars));
}
