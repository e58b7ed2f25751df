// Describes the members of the swarm for the API and the commands.

import type { SwarmMachine } from "../core/machine.ts";
import type { MemberId } from "../core/records.ts";
import { PROTOCOL_LEVEL } from "../core/view/levels.ts";

export interface MemberView {
  readonly id: MemberId;
  readonly name: string;
  readonly zone: string;
  /** "alive", "left" while the member is leaving, or "unreachable" if this agent has not heard from it lately. */
  readonly state: string;
  readonly weight: number;
  readonly share: number;
  readonly api: string;
  /** A member whose `protocolLevel` is below this agent's is `outdated`, and new runs wait for its upgrade. */
  readonly protocolLevel: number;
  readonly outdated: boolean;
  /** Set only if the member has been short of CPU in the last 10 s. */
  readonly shortOfCpu?: true;
}

export function memberViews(machine: SwarmMachine): MemberView[] {
  return machine.memberShares().map(({ member: { id, name, zone, weight, api }, share, state, isShortOfCpu }) => ({
    id,
    name,
    zone,
    state,
    weight,
    share,
    api,
    protocolLevel: machine.levelOf(id),
    outdated: machine.levelOf(id) < PROTOCOL_LEVEL,
    ...(isShortOfCpu && { shortOfCpu: true as const }),
  }));
}
