// Sends result queries to the members of a view, either over existing links or by dialling members directly.

import type { Bitset, Scope } from "../frame.ts";
import type { Outbox } from "../outbox.ts";
import type { LineageId, MemberId } from "../records.ts";
import { copyOf, emptyBitset, has, insert, isEmpty, listed, positionsOf, remove } from "../view/bitset.ts";
import type { PendingQuery, PendingQueries } from "./pending-queries.ts";
import { ranges, routes } from "./routes.ts";

/** A query's `Scope` without its `lineage` and `view` fields. */
export type QueryTargets = Omit<Scope, "lineage" | "view">;

export class FanOut {
  readonly #self: MemberId;
  readonly #out: Outbox;
  readonly #pendingQueries: PendingQueries;

  constructor(self: MemberId, out: Outbox, pendingQueries: PendingQueries) {
    this.#self = self;
    this.#out = out;
    this.#pendingQueries = pendingQueries;
  }

  /**
   * Splits the members to be queried among this agent's linked peers. A neighbour that has no link is marked as failed
   * at once: neighbours are normally linked, so a missing link is the best sign that it is unreachable.
   */
  overLinks(pendingQuery: PendingQuery, lineage: LineageId, asked: QueryTargets, nowMs: number): void {
    const { view, collected } = pendingQuery;
    const own = view.positionOf(this.#self);
    const ask = copyOf(asked.ask, view.size);
    const avoid = copyOf(asked.avoid, view.size);
    if (own >= 0) insert(avoid, own);
    for (const position of view.neighboursOf(own)) {
      if (this.#out.links.has(view.members[position]!.id)) continue;
      insert(avoid, position);
      if (has(ask, position)) insert(collected.failed, position);
      remove(ask, position);
    }
    if (isEmpty(ask)) return;
    const sources = this.#linked(pendingQuery).filter((position) => !has(avoid, position));
    for (const [source, group] of routes(view, ask, sources, avoid)) {
      const scope = { ...asked, lineage, view: view.number, ask: group, avoid };
      this.#pendingQueries.ask(pendingQuery, view.members[source]!.id, scope, nowMs);
    }
  }

  /**
   * Splits the members into at most `maxRanges` groups and dials one member of each, which responds for its whole
   * group. Returns the dialled members.
   */
  directly(
    pendingQuery: PendingQuery,
    lineage: LineageId,
    asked: QueryTargets,
    maxRanges: number,
    nowMs: number,
  ): Bitset {
    const { view } = pendingQuery;
    const dialled = emptyBitset(view.size);
    for (const range of ranges(listed(asked.ask), maxRanges)) {
      const first = range.find((position) => !has(asked.avoid, position)) ?? range[0]!;
      insert(dialled, first);
      const scope = { ...asked, lineage, view: view.number, ask: positionsOf(range, view.size) };
      this.#pendingQueries.ask(pendingQuery, view.members[first]!.id, scope, nowMs);
    }
    return dialled;
  }

  #linked({ view }: PendingQuery): number[] {
    const positions = [...this.#out.links].map((peer) => view.positionOf(peer));
    return positions.filter((position) => position >= 0).sort((a, b) => a - b);
  }
}
