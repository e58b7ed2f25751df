// Decides whether this agent may run a script.
//
// A script is code, so what matters is who can send a script to the agent. While the swarm and its APIs are on
// loopback, only users of this machine can, and they could run any program anyway. The allowed targets do not affect
// the decision, because the allow-list restricts scripts exactly as it restricts plans.

import type { MemberRecord } from "../../core/records.ts";
import { isLoopbackAddress } from "../../mesh/addresses.ts";
import { unbracketed } from "../../net/hosts.ts";
import { PLAN_TOOLS } from "../../plan/tools.ts";
import type { Plan } from "../../plan/types.ts";
import { planHash } from "../../wire/plan-hash.ts";
import type { CheckedConfig } from "../config/config.ts";
import { isLoopback } from "../config/loopback.ts";

type Settings = Pick<
  CheckedConfig,
  "allowScripts" | "programs" | "operators" | "planAtStart" | "listen" | "api" | "apiAccess" | "join" | "joinNames"
>;
type Member = Pick<MemberRecord, "addresses" | "api">;

export class ScriptPolicy {
  readonly #config: Settings;
  readonly #members: () => readonly Member[];

  constructor(config: Settings, members: () => readonly Member[]) {
    this.#config = config;
    this.#members = members;
  }

  /** The paths of the agent's programs, by their names. */
  get programs(): Record<string, string> {
    return Object.fromEntries(Object.entries(this.#config.programs).map(([name, program]) => [name, program!.path]));
  }

  /** Returns why the agent may not run the script of the plan with this hash, or null if it may. */
  refusalOf(hash: string, plan?: Plan, isSigned = true): string | null {
    const { allowScripts, programs, operators, planAtStart } = this.#config;
    if (plan?.program !== undefined && programs[plan.program] === undefined)
      return `it runs no ${plan.runsInSandbox ? plan.program : PLAN_TOOLS.of(plan).noun}s, because it was started without --${plan.program}${allowScripts ? "" : " and --allow-scripts"}`;
    if (!allowScripts) return "it runs no scripts, because it was started without --allow-scripts";
    if (planAtStart !== null && planHash(planAtStart) === hash) return null;
    // With `--operators`, the permit of every run that gets here has been verified.
    if (operators.length > 0) return isSigned ? null : "no operator has signed it";
    if (!this.#isReachableFromOutside()) return null;
    return "it can be reached from other machines, so it runs only signed scripts and the one given with --publish; start it with --operators and publish with --operator-key";
  }

  #isReachableFromOutside(): boolean {
    const { listen, api, apiAccess, join, joinNames } = this.#config;
    const places = [listen, api, ...join, ...joinNames];
    if (apiAccess.hosts.length > 0 || places.some((place) => place !== null && !isLoopback(place.host))) return true;
    // Also check the other members: one that is reachable from outside would forward scripts to this agent.
    return this.#members().some(({ addresses, api }) => !addresses.every(isLoopbackAddress) || isOutsideUrl(api));
  }
}

function isOutsideUrl(url: string): boolean {
  const hostname = URL.parse(url)?.hostname;
  return hostname !== undefined && !isLoopback(unbracketed(hostname));
}
