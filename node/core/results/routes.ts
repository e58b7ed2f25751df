// Routes a query: each member is reached through the neighbour that is the fewest hops away from it.
//
// Members keep links to their neighbours in the view's rings, so a query reaches all members in about log N hops
// without a new connection. Each hop splits the remaining members among its own links.

import type { Bitset } from "../frame.ts";
import { count, emptyBitset, has, insert } from "../view/bitset.ts";
import type { AgreedView } from "../view/view.ts";

/** Groups the members in `ask` by their nearest source. A member that no source can reach is in no group. */
export function routes(view: AgreedView, ask: Bitset, sources: readonly number[], avoid: Bitset): Map<number, Bitset> {
  const groups = new Map<number, Bitset>();
  const via = new Int32Array(view.size).fill(UNREACHED);
  const queue: number[] = [];
  const reach = (position: number, source: number): boolean => {
    if (via[position] !== UNREACHED) return false;
    via[position] = source;
    if (!has(avoid, position)) queue.push(position);
    if (!has(ask, position)) return false;
    const group = groups.getOrInsertComputed(source, () => emptyBitset(view.size));
    insert(group, position);
    return true;
  };
  let left = count(ask);
  for (const source of sources) if (reach(source, source)) left--;
  for (let next = 0; next < queue.length && left > 0; next++) {
    const position = queue[next]!;
    for (const neighbour of view.neighboursOf(position)) if (reach(neighbour, via[position]!)) left--;
  }
  return groups;
}

const UNREACHED = -1;

/** Splits positions into at most `maxGroups` consecutive groups of nearly equal size. */
export function ranges(positions: readonly number[], maxGroups: number): number[][] {
  const groups = Math.min(maxGroups, positions.length);
  return Array.from({ length: groups }, (_, i) =>
    positions.slice(Math.floor((i * positions.length) / groups), Math.floor(((i + 1) * positions.length) / groups)),
  );
}
