// How members of a view are asked for their results: over the links there are, or by dialling where there is no way.

import type { Bitset, Scope } from "../frame.ts";
import type { Outbox } from "../outbox.ts";
import type { LineageId, MemberId } from "../records.ts";
import { copyOf, emptyBitset, has, insert, isEmpty, listed, positionsOf, remove } from "../view/bitset.ts";
import type { PendingQuery, PendingQueries } from "./pending-queries.ts";
import { ranges, routes } from "./routes.ts";

/** A scope but for the view it is about. */
export type Asked = Omit<Scope, "lineage" | "view">;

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
   * Splits those to be asked among the members it has links to. A neighbour without a link is not waited for: whoever
   * should have a link to it and has none knows best that it does not answer.
   */
  overLinks(pendingQuery: PendingQuery, lineage: LineageId, asked: Asked, nowMs: number): void {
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

  /** In so many ranges of their order at most, one member of each answering for all of it. Returns these. */
  directly(pendingQuery: PendingQuery, lineage: LineageId, asked: Asked, most: number, nowMs: number): Bitset {
    const { view } = pendingQuery;
    const dialled = emptyBitset(view.size);
    for (const range of ranges(listed(asked.ask), most)) {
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
