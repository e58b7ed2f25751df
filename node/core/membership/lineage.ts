// Creates and orders lineages, and remembers the ones that this agent has left. A lineage identifies one swarm.
//
// Agents that have not met yet each found their own lineage. When two lineages meet, all agents use the same order to
// choose which one continues.

import type { Agreement } from "../agreement/agreement.ts";
import type { Lineage } from "../frame.ts";
import { FORMER_LINEAGES_KEPT } from "../limits.ts";
import type { LineageId, MemberId } from "../records.ts";
import { hash32 } from "../view/rings.ts";

/** Creates the unique identity of a new swarm. `founding` counts the swarms that this founder has created. */
export function newLineage(founder: MemberId, founding: number, bornMs: number): Lineage {
  const half = (seed: number) => hash32(`${founder}/${founding}`, seed).toString(16).padStart(8, "0");
  return { id: half(1) + half(2), bornMs };
}

/** Returns whether the first swarm takes precedence over the second. The older one wins, then the one with the lower id. */
export function comesFirst(one: Lineage, other: Lineage): boolean {
  return one.bornMs !== other.bornMs ? one.bornMs < other.bornMs : one.id < other.id;
}

/** An agent keeps its votes from the swarms that it has left, so that it can rejoin one without voting twice. */
export class FormerLineages {
  /** This agent's state in each former swarm, in the order in which it left them. */
  readonly #kept = new Map<LineageId, Agreement>();

  /**
   * Remembers a swarm that this agent is leaving, unless the agent was always alone in it or never asked to join. An
   * agent that has asked may have been admitted without knowing it.
   */
  leave(agreement: Agreement, hasRequestedJoin: boolean): void {
    const { lineage, view } = agreement;
    if (agreement.isMember() ? view.number === 1 : !hasRequestedJoin) return;
    this.#kept.delete(lineage.id);
    this.#kept.set(lineage.id, agreement);
    if (this.#kept.size > FORMER_LINEAGES_KEPT) this.#kept.delete(this.#kept.keys().next().value!);
  }

  /** Returns this agent's former state in a swarm, or undefined if the swarm is not remembered. */
  find({ id }: Lineage): Agreement | undefined {
    return this.#kept.get(id);
  }

  /** Forgets the stored state of a swarm that this agent has returned to. */
  forget({ id }: Lineage): void {
    this.#kept.delete(id);
  }
}
