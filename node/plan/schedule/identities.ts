// Finds the variables in a plan's broker logins, so that each VU can get a unique login and keep it.

import { requestsIn } from "../steps.ts";
import { identityTemplates } from "../syntax/identity.ts";
import type { DataTable, MessageSettings, Plan, Scenario } from "../types.ts";

const LOGIN_KEYS = ["clientId", "username", "password", "token"];

/** Returns one step's settings for each distinct broker login in a scenario. Cached, because it is called very often. */
function messagesOf(scenario: Scenario): readonly MessageSettings[] {
  return messages.getOrInsertComputed(scenario, () => {
    const steps = requestsIn([...(scenario.vuSetup ?? []), ...scenario.flow]);
    const all = steps.flatMap((step) => ("message" in step ? (step.message ?? []) : []));
    const loginOf = ({ values = {} }: MessageSettings): string => JSON.stringify(LOGIN_KEYS.map((key) => values[key]));
    return [...new Map(all.map((one) => [loginOf(one), one])).values()];
  });
}

const messages = new WeakMap<Scenario, readonly MessageSettings[]>();

function usesName(template: string, name: string): boolean {
  return (template.match(/\{\{.*?\}\}/gs) ?? []).some((part) =>
    part.split(/[^\w.]+/).some((word) => word.split(".")[0] === name),
  );
}

/** Returns true if a scenario's login uses a table whose `order` normally gives each iteration a different row. */
export function logsInWith(scenario: Scenario, table: DataTable): boolean {
  return table.order !== "unique" && table.order !== "per-vu" && isInLogin(scenario, table);
}

/**
 * Returns true if a scenario's persistent connections take their client certificate from a table whose `order` normally
 * gives each iteration a different row.
 */
export function connectsWith({ tls }: Plan, scenario: Scenario, { order, fields }: DataTable): boolean {
  if (order === "unique" || order === "per-vu" || messagesOf(scenario).length === 0) return false;
  return identityTemplates(tls).some(({ variables }) => variables.some((name) => fields.includes(name)));
}

export function isInLogin(scenario: Scenario, { fields }: DataTable): boolean {
  const logins = messagesOf(scenario).flatMap(({ values = {} }) => LOGIN_KEYS.flatMap((key) => values[key] ?? []));
  return [...new Set(logins)].some((login) => fields.some((field) => usesName(login, field)));
}

/** Returns true if `{{ vu }}`, which starts at 0 in every scenario, would give another scenario the same client ids. */
export function repeatsClientIds({ scenarios }: Plan, scenario: Scenario): boolean {
  const idOf = (one: Scenario): string | undefined =>
    messagesOf(one)
      .find(({ mqtt }) => mqtt !== undefined)
      ?.mqtt!.clientId?.replace(/\s/g, "");
  const own = idOf(scenario);
  return (
    own !== undefined &&
    usesName(own, "vu") &&
    scenarios.some((other) => other.name !== scenario.name && idOf(other) === own)
  );
}
