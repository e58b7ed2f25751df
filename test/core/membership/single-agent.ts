// Provides a single agent's `Membership` and helpers for the membership tests.

import assert from "node:assert/strict";
import type { SwarmEvent } from "../../../node/core/events.ts";
import type { Chain as ChainData, Commit, Frame, ViewChange } from "../../../node/core/frame.ts";
import { LEASE_WINDOWS, STABLE_MS, windowOf } from "../../../node/core/limits.ts";
import { Membership } from "../../../node/core/membership/membership.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import type { MemberRecord } from "../../../node/core/records.ts";
import { emptyBitset } from "../../../node/core/view/bitset.ts";
import { Chain } from "../../../node/core/view/chain.ts";
import { AgreedView } from "../../../node/core/view/view.ts";
import { change, chainOf, commitOf, set, viewMember, viewOf } from "../agreement/support.ts";
import { member, NOW } from "../support.ts";

export const NEVER = Number.POSITIVE_INFINITY;
export const W = windowOf(NOW);

/** This fixture holds one agent's membership, and the test advances its time manually. */
export class MembershipFixture {
  readonly out = new Outbox();
  readonly membership: Membership;
  nowMs = NOW;

  constructor(id: string) {
    this.membership = new Membership(member(id, { incarnation: 0, fromMs: NEVER }), this.out, NOW);
    this.turn();
    this.membership.takeUpdates();
    this.out.take();
  }

  turn(ms = 0, isIdle = true): this {
    this.nowMs += ms;
    this.membership.turn(this.nowMs, this.nowMs, isIdle);
    return this;
  }

  /** Advances time until every pending change has become a view. */
  settle(isIdle = true): this {
    for (let i = 0; i < 10; i++) this.turn(STABLE_MS + 1, isIdle);
    return this;
  }

  /** Commits a view change as if all members had locked it. */
  commit(of: (view: AgreedView) => ViewChange): Commit {
    const { view } = this.membership.agreement;
    const commit = commitOf(view, of(view));
    this.membership.agreement.take({ commits: [commit] }, this.nowMs);
    this.turn();
    return commit;
  }

  adopt(removed: string, added: string, fromWindow = W): this {
    this.commit((view) => change(view, removed, added, { fromWindow }));
    return this;
  }

  view(): string {
    const { view } = this.membership.agreement;
    return `${view.number}:${view.ids.join("")}`;
  }

  record(id: string): MemberRecord | undefined {
    return this.membership.members.get(id);
  }

  events(): SwarmEvent[] {
    return this.out.take().flatMap((effect) => (effect.kind === "emit" ? [effect.event] : []));
  }
}

/**
 * Returns the state that a member sends about its swarm. It shows the members `ids` as present, by default in a window
 * too old to give a lease.
 */
export function stateFrame(data: ChainData, ids?: string, window = W - LEASE_WINDOWS - 1): Frame {
  const { current } = Chain.of(data)!;
  const present = set(current, ids ?? current.ids.join(""));
  return {
    chain: data,
    heartbeats: [{ view: current.number, window, excluded: emptyBitset(current.size), present }],
  };
}

/** Returns another swarm whose view 1 has the given members. */
export function otherSwarm(ids: string): { lineage: { id: string; bornMs: number }; data: ChainData } {
  return { lineage: { id: "theirs", bornMs: NOW - 1000 }, data: chainOf(viewOf(ids, { fromWindow: W - 10 })).data() };
}

/** Returns agent `x`, which follows the lineage of a, b and c as a non-member. */
export function outsider(): MembershipFixture {
  const x = new MembershipFixture("x");
  const { lineage, data } = otherSwarm("abc");
  assert.equal(
    x.membership.follow(lineage, { ...stateFrame(data), members: [..."abc"].map((id) => member(id)) }, "a", NOW),
    true,
  );
  return x;
}

/** Returns agent `c` as a member of a view with a and b. */
export function insider(): MembershipFixture {
  const c = new MembershipFixture("c");
  const { lineage, data } = otherSwarm("ab");
  assert.equal(
    c.membership.follow(lineage, { ...stateFrame(data), members: [..."ab"].map((id) => member(id)) }, "a", NOW),
    true,
  );
  c.membership.requestJoin();
  c.commit((view) =>
    change(view, "", "", { fromWindow: W, added: [viewMember("c", { incarnation: c.membership.own().incarnation })] }),
  );
  c.out.take();
  c.membership.takeUpdates();
  return c;
}
