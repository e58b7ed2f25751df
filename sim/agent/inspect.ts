// Creates the state machines of simulated agents and reads their views for the invariant checks.

import type { Effect, In, SelfDescription } from "../../node/core/events.ts";
import { SwarmMachine } from "../../node/core/machine.ts";
import type { Tables } from "../../node/core/membership/members.ts";
import type { MemberId } from "../../node/core/records.ts";

/** The state machine of a simulated agent. It is the production core, or a faulty fake in tests of the simulator. */
export interface Machine {
  /** Returns the effects of one input, in order. `localMs` is the agent's local time and never decreases. */
  handle(input: In, localMs: number): readonly Effect[];
}

/** Creates a state machine. `tables` supplies the collections in which the machine stores data about other members. */
export type MakeMachine = (self: SelfDescription, localMs: number, tables: Tables) => Machine;

/** The view that an agent has adopted. Views with the same lineage and number must have the same members. */
export interface AdoptedView {
  readonly lineage: string;
  /** The number is -1 if the state machine does not number its views, which exempts it from the fork check. */
  readonly number: number;
  /** The member ids in ascending order. A state machine may return the same array again if nothing has changed. */
  readonly members: readonly MemberId[];
}

interface HasView {
  view(): AdoptedView;
}

export const productionCore: MakeMachine = (self, localMs, tables) => new SwarmMachine(self, localMs, tables);

function hasView(machine: Machine): machine is Machine & HasView {
  return "view" in machine;
}

/** Returns true if the state machine agrees on views and so grants leases. Its engine must wait for the first lease. */
export function givesLeases(machine: Machine): boolean {
  return hasView(machine);
}

/** Returns the state machine's current view, or null if the machine does not track members. */
export function viewOf(machine: Machine, swarmMs: number): AdoptedView | null {
  if (hasView(machine)) return machine.view();
  if (!(machine instanceof SwarmMachine)) return null;
  return { lineage: "", number: -1, members: machine.members.present(swarmMs).map((member) => member.id) };
}

/** Returns whether a run never started, and belongs to a lineage that the machine has left. */
export function hasLeftBehind(machine: Machine, run: string): boolean {
  if (!(machine instanceof SwarmMachine)) return false;
  const record = machine.runs.get(run);
  return record?.control.startAtMs === null && !machine.runs.isOurs(record);
}
