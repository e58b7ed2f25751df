// Finds out whether a stop of all runs would be confirmed to the user.
//
// It takes the steps of agent/stop.ts and agent/pending-load.ts, with their decisions from the core. A call to a member
// succeeds if that member is running and no partition lies between the two.

import type { Reply } from "../../node/core/events.ts";
import type { MemberId, RunId } from "../../node/core/records.ts";
import { lostSenders, unstoppedRuns } from "../../node/core/runs/unstopped.ts";
import type { Agent } from "../agent/agent.ts";
import type { Partition } from "../network/partitions.ts";
import type { World } from "../world/world.ts";

/** A call reaches a member after this time. */
const CALL_MS = 60;

/** The times are milliseconds since the simulation began. */
export interface ConfirmedStop {
  readonly orderedMs: number;
  readonly confirmedMs: number;
  readonly lineage: string;
  readonly members: readonly MemberId[];
}

export class ConfirmedStops {
  readonly all: ConfirmedStop[] = [];
  /** The partitions that are in place. */
  readonly partitions = new Set<Partition>();
  readonly #world: World;
  readonly #stop: (on: Agent, run: RunId) => void;

  /** `stop` has an agent's core stop a run, or all runs. */
  constructor(world: World, stop: (on: Agent, run: RunId) => void) {
    this.#world = world;
    this.#stop = stop;
  }

  stopAll(asked: Agent): void {
    const world = this.#world;
    const machine = world.agent(asked.id);
    const [orderedMs, { lineage, members }] = [world.elapsedMs, machine.view()];
    const order = { atMs: this.#swarmMs(asked), isGraceful: false };
    const senders = machine.memberShares().map(({ member }) => member);
    const known = unstoppedRuns(machine.runs, order, order.atMs);
    const hasQuorum = machine.hasQuorum();
    this.#stop(asked, "all");
    const mayHold = machine.runs.all().some((run) => lostSenders(run, machine, order.atMs).length > 0);
    if (!hasQuorum || mayHold || asked.isStalled) return;
    let awaited = senders.length + known.length;
    const confirm = (): void => {
      if (--awaited === 0) this.all.push({ orderedMs, confirmedMs: world.elapsedMs, lineage, members });
    };
    const hearsAll = (reply: Reply): boolean => reply.kind !== "summary" || reply.silent.length === 0;
    for (const run of known) world.querySummary(asked.id, run, (reply) => hearsAll(reply) && confirm());
    const call = (id: MemberId): void => {
      const member = world.find(id)!;
      if (machine.members.get(id)?.state === "left" && !member.isRunning) return confirm();
      if (!member.isRunning || member.isStalled || this.#isCut(asked, member)) return;
      for (const run of unstoppedRuns(world.agent(id).runs, order, this.#swarmMs(member))) this.#stop(member, run);
      confirm();
    };
    for (const { id } of senders) world.at(orderedMs + CALL_MS, () => call(id));
  }

  #isCut(from: Agent, to: Agent): boolean {
    return this.partitions.values().some((partition) => partition.path(from.index, to.index) !== "open");
  }

  #swarmMs({ clock, engine }: Agent): number {
    return clock.at(this.#world.elapsedMs) + engine.offsetMs;
  }
}
