// Provides a membership with a real chain of views, in which a test dictates the leases and the suspicions.

import { CHAIN_KEPT, windowOf } from "../../node/core/limits.ts";
import { chainOf, change, commitOf, viewOf } from "./agreement/support.ts";
import { member, NOW } from "./support.ts";

/** In a view of a, b and c, VUs 0, 2 and 5 belong to a, VUs 1 and 4 to b, and VU 3 to c. */
export function stubMembership(self = "a", ids = "abc") {
  const chain = chainOf(viewOf(ids));
  const records = new Map([..."abcde"].map((id) => [id, member(id)]));
  const agreement = {
    chain,
    lineage: { id: "a" },
    get view() {
      return chain.current;
    },
    isMember: () => chain.current.has(self),
    isAlone: () => false,
    hasLease: () => true,
    hasQuorum: () => true,
    isExcluded: () => false,
    isHolder: () => false,
    followed: (nowMs) => chain.inEffectAt(nowMs),
  };
  return {
    self,
    agreement,
    neighbours: ["b"],
    members: { get: (id) => records.get(id), all: () => [...records.values()] },
    own: () => records.get(self),
    amend: (id, more) => records.set(id, member(id, more)),
    adopt(removed, added = "", fromMs = NOW) {
      chain.adopt(commitOf(chain.current, change(chain.current, removed, added, { fromWindow: windowOf(fromMs) })));
    },
    /** Adopts so many views that the chain forgets the first of them. */
    skipViews() {
      for (let i = 0; i <= CHAIN_KEPT; i++) this.adopt("");
    },
  };
}
