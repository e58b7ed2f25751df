// Suggests what to check if nearly all failures of one cause share a row, an instance, an agent, a zone or a VU.
// The usual hint does not apply then, because the same request succeeds elsewhere.

import type { Failure } from "../../core/summary-type.ts";
import { rowText } from "../examples.ts";
import { sentence } from "../words.ts";

/** With these kinds the target has answered, and the answer was wrong. */
export const WRONG_ANSWERS: ReadonlySet<string> = new Set(["status", "check", "missing_capture"]);
const OF_CONNECTIONS: ReadonlySet<string> = new Set(["refused", "reset", "timeout", "dns"]);

/** Says what to check if only the requests of some agents get this status. `who` names those agents. */
export function agentCheckFor(status: number, who: string): string {
  if (status === 401) return `check the secrets and variables of ${who}`;
  if (status === 403) return `check the secrets of ${who}, and whether the target blocks that address`;
  if (status === 429) return `check the target's rate limit for the address of ${who}`;
  return `check what differs for ${who}: secrets, variables, data rows, or the route to the target`;
}

function adviceOf({ kind, status, common }: Pick<Failure, "kind" | "status" | "common">): string | null {
  const { row, instance, agent, zone, vu } = common ?? {};
  const isAnswered = WRONG_ANSWERS.has(kind);
  const isOfData = kind === "exception" && row !== undefined;
  if (!isAnswered && !isOfData && !OF_CONNECTIONS.has(kind)) return null;
  const isDenied = status === 401 || status === 403;
  if (row !== undefined) return `check the ${isDenied ? "credentials" : "values"} in ${rowText(row)}`;
  if (instance !== undefined) return `check the log and the settings of the instance ${instance}`;
  if (vu !== undefined && isAnswered) return `check the login and the data of VU ${vu}`;
  const who = agent !== undefined ? `agent ${agent}` : zone !== undefined ? `the agents in zone ${zone}` : null;
  if (who === null) return null;
  return isAnswered ? agentCheckFor(status, who) : `check the ${kind === "dns" ? "name server" : "network"} of ${who}`;
}

/** Returns null if the failures share nothing that could explain them. */
export function commonHintFor(failure: Pick<Failure, "kind" | "status" | "common">): string | null {
  const advice = adviceOf(failure);
  return advice === null ? null : sentence(advice);
}
