// Lineages: agents that had not met have begun swarms of their own. Which of two goes on is the same for everybody.

import type { Agreement } from "../agreement/agreement.ts";
import type { Lineage } from "../frame.ts";
import { LEFT_KEPT } from "../limits.ts";
import type { LineageId, MemberId } from "../records.ts";
import { hash32 } from "../view/rings.ts";

/** Of the agent's own; `founding` counts them. */
export function newLineage(founder: MemberId, founding: number, bornMs: number): Lineage {
  const half = (seed: number) => hash32(`${founder}/${founding}`, seed).toString(16).padStart(8, "0");
  return { id: half(1) + half(2), bornMs };
}

/** Whether the first is to go on rather than the second. */
export function comesFirst(one: Lineage, other: Lineage): boolean {
  return one.bornMs !== other.bornMs ? one.bornMs < other.bornMs : one.id < other.id;
}

export class FormerLineages {
  /** The last one that was left comes last. */
  readonly #kept = new Map<LineageId, Agreement>();

  /** `hasKnocked`: whoever is outside may have been let in since. Of a lineage in which there was nobody else nothing need be known. */
  leave(agreement: Agreement, hasKnocked: boolean): void {
    const { lineage, view } = agreement;
    if (agreement.isMember() ? view.number === 1 : !hasKnocked) return;
    this.#kept.delete(lineage.id);
    this.#kept.set(lineage.id, agreement);
    if (this.#kept.size > LEFT_KEPT) this.#kept.delete(this.#kept.keys().next().value!);
  }

  /** Undefined if it is not remembered. */
  find({ id }: Lineage): Agreement | undefined {
    return this.#kept.get(id);
  }

  /** This agent is there again. */
  forget({ id }: Lineage): void {
    this.#kept.delete(id);
  }
}
