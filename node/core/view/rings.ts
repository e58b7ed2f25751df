// This file decides which members are linked: each member links to both of its neighbours in several independently
// hashed rings.
//
// Every member computes the same rings from the same ids, so the links need no negotiation, and a partition leaves each
// side with a random, well-connected graph (Rapid, arXiv 1803.03620, section 4.1).

import { RINGS } from "../limits.ts";
import type { MemberId } from "../records.ts";

/**
 * Returns a seeded FNV-1a hash of the text. A final avalanche step makes consecutive seeds give unrelated ring orders.
 */
export function hash32(text: string, seed: number): number {
  let hash = 2166136261 ^ seed;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 16777619);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/**
 * Returns the members that `self` links to, in ring order and without duplicates. The list is empty if `self` is alone
 * or not in `ids`.
 */
export function neighbours(self: MemberId, ids: readonly MemberId[]): MemberId[] {
  const found = new Set<MemberId>();
  if (ids.length < 2 || !ids.includes(self)) return [];
  for (let ring = 0; ring < RINGS; ring++) {
    const [before, after] = ringNeighbours(self, ids, ring);
    found.add(before);
    found.add(after);
  }
  return [...found];
}

/**
 * Returns the predecessor and successor of `self` on one ring. A single pass avoids sorting thousands of ids on each
 * change.
 */
function ringNeighbours(self: MemberId, ids: readonly MemberId[], ring: number): [MemberId, MemberId] {
  const own = hash32(self, ring);
  let before = self;
  let beforeGap = Number.POSITIVE_INFINITY;
  let after = self;
  let afterGap = Number.POSITIVE_INFINITY;
  for (const id of ids) {
    if (id === self) continue;
    const up = (hash32(id, ring) - own) >>> 0;
    const down = (own - hash32(id, ring)) >>> 0;
    if (up < afterGap || (up === afterGap && id < after)) {
      after = id;
      afterGap = up;
    }
    if (down < beforeGap || (down === beforeGap && id < before)) {
      before = id;
      beforeGap = down;
    }
  }
  return [before, after];
}

/** Returns the first `count` members in an order hashed from `key`, for example to choose a run's abort monitors. */
export function firstInHashOrder(key: string, ids: readonly MemberId[], count: number): MemberId[] {
  return [...ids]
    .map((id) => ({ id, rank: hash32(`${key}/${id}`, 0) }))
    .sort((a, b) => a.rank - b.rank || (a.id < b.id ? -1 : 1))
    .slice(0, count)
    .map((entry) => entry.id);
}
