// Sends result queries to the members of a view, either over existing links or by dialling members directly.
//
// An older agent drops the results that it does not know from what it forwards, so a query passes through one only on
// its way to other older agents.

import type { Bitset, Scope } from "../frame.ts";
import { FAN_OUT } from "../limits.ts";
import type { Outbox } from "../outbox.ts";
import type { LineageId, MemberId } from "../records.ts";
import {
  copyOf,
  EMPTY_BITSET,
  emptyBitset,
  has,
  insert,
  insertAll,
  isEmpty,
  listed,
  positionsOf,
  remove,
  removeAll,
} from "../view/bitset.ts";
import { olderIn } from "../view/levels.ts";
import type { AgreedView } from "../view/view.ts";
import type { PendingQuery, PendingQueries } from "./pending-queries.ts";
import { ranges, routes } from "./routes.ts";

/** A query scope without the lineage and view that it refers to. */
export type QueryTargets = Omit<Scope, "lineage" | "view">;

export class FanOut {
  readonly #self: MemberId;
  readonly #out: Outbox;
  readonly #pendingQueries: PendingQueries;
  readonly #level: number;

  /** `level` is this agent's protocol level. */
  constructor(self: MemberId, out: Outbox, pendingQueries: PendingQueries, level: number) {
    this.#level = level;
    this.#self = self;
    this.#out = out;
    this.#pendingQueries = pendingQueries;
  }

  /**
   * Splits the members to be queried among this agent's linked peers. A neighbour without a link is marked as failed at
   * once, because this agent should have a link to it and is best placed to know that it is unreachable.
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
    const { groups, cutOff } = groupsOf(view, ask, this.#linked(pendingQuery), avoid, olderIn(view, this.#level));
    for (const [source, group] of groups) {
      const scope = { ...asked, lineage, view: view.number, ask: group, avoid };
      this.#pendingQueries.ask(pendingQuery, view.members[source]!.id, scope, nowMs);
    }
    if (!isEmpty(cutOff)) this.directly(pendingQuery, lineage, { ...asked, ask: cutOff, avoid }, FAN_OUT, nowMs);
  }

  /**
   * Splits the members into at most `maxRanges` ranges and dials one member of each, which responds for its whole
   * range. Returns the dialled members.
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
    const older = olderIn(view, this.#level);
    for (const range of ranges(listed(asked.ask), maxRanges)) {
      const current = range.filter((position) => !has(older, position));
      const candidates = current.length > 0 ? current : range;
      const first = candidates.find((position) => !has(asked.avoid, position)) ?? candidates[0]!;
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

/**
 * Groups the members in `ask` by the linked member through which they are queried. `cutOff` holds the members that are
 * not older and that no route without an older member reaches.
 */
function groupsOf(
  view: AgreedView,
  ask: Bitset,
  linked: readonly number[],
  avoid: Bitset,
  older: Bitset,
): { readonly groups: Map<number, Bitset>; readonly cutOff: Bitset } {
  const around = (members: Bitset, avoided: Bitset) => {
    const sources = linked.filter((position) => !has(avoided, position));
    return routes(view, members, sources, avoided);
  };
  if (isEmpty(older)) return { groups: around(ask, avoid), cutOff: EMPTY_BITSET };
  const [current, old, avoidOlder] = [copyOf(ask, view.size), copyOf(ask, view.size), copyOf(avoid, view.size)];
  removeAll(current, older);
  removeAll(old, current);
  insertAll(avoidOlder, older);
  const groups = around(current, avoidOlder);
  for (const group of groups.values()) removeAll(current, group);
  for (const [source, group] of around(old, avoid)) {
    insertAll(group, groups.get(source) ?? EMPTY_BITSET);
    groups.set(source, group);
  }
  return { groups, cutOff: current };
}
