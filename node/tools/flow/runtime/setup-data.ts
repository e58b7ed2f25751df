// Serializes setup's variables for the other agents. A target may echo a secret, and secrets must not be sent to other
// agents, so each secret is replaced by its name, which every agent resolves locally.

import type { RunInputs } from "../../../engine/resources.ts";
import type { Plan } from "../../../plan/types.ts";
import { parseJson } from "./values/values.ts";

/** Matches the placeholder for a secret: its name between two Unicode noncharacters, which no response should contain. */
const REFERENCE = /\ufdd0([\w.-]+)\ufdd1/g;

function secretsOf({ secrets: names = [] }: Plan, { secrets }: RunInputs): Map<string, string> {
  return new Map(
    names.flatMap((name) => (Object.hasOwn(secrets, name) && secrets[name] !== "" ? [[name, secrets[name]!]] : [])),
  );
}

function mapStrings(value: unknown, change: (text: string) => string): unknown {
  if (typeof value === "string") return change(value);
  if (Array.isArray(value)) return value.map((each) => mapStrings(each, change));
  if (typeof value !== "object" || value === null || JSON.isRawJSON(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [change(name), mapStrings(each, change)]));
}

export function writeSetupData(values: ReadonlyMap<string, unknown>, plan: Plan, inputs: RunInputs): string {
  const names = new Map([...secretsOf(plan, inputs)].map(([name, secret]) => [secret, name]));
  const longestFirst = [...names.keys()].sort((a, b) => b.length - a.length);
  const secrets = new RegExp(longestFirst.map((secret) => secret.replace(/[^\w\s]/g, "\\$&")).join("|"), "g");
  const hide = (text: string): string => text.replace(secrets, (secret) => `\ufdd0${names.get(secret)}\ufdd1`);
  const hidden = [...values].map(([name, value]) => [name, names.size === 0 ? value : mapStrings(value, hide)]);
  return JSON.stringify(Object.fromEntries(hidden));
}

export function readSetupData(plan: Plan, inputs: RunInputs): Map<string, unknown> {
  const values = Object.entries(parseJson(inputs.setupData ?? "") ?? {});
  const secrets = secretsOf(plan, inputs);
  const show = (text: string): string => text.replace(REFERENCE, (whole, name: string) => secrets.get(name) ?? whole);
  return new Map(values.map(([name, value]) => [name, secrets.size === 0 ? value : mapStrings(value, show)]));
}
