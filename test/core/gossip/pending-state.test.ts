// Tests that undecided ballots are sent over new links. Updates are gossiped only once, so a new peer may have missed
// them.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Ballot } from "../../../node/core/frame.ts";
import { windowOf } from "../../../node/core/limits.ts";
import { neighbours } from "../../../node/core/view/rings.ts";
import { change, letters, set } from "../agreement/support.ts";
import { NOW } from "../support.ts";
import { GossipFixture } from "./single-agent.ts";

/** Returns an agent that knows of a ballot that the other members have not received. */
function undecided(others: string): GossipFixture {
  const a = new GossipFixture(others);
  const { agreement } = a.membership;
  const [first] = others;
  const ballot = {
    view: 2,
    ballot: windowOf(NOW),
    change: change(agreement.view, first!),
    votes: set(agreement.view, first!),
  };
  agreement.take({ ballots: [{ ...ballot, locks: set(agreement.view, "") }] }, NOW);
  agreement.takeUpdates();
  return a;
}

function ballotsTo(a: GossipFixture, peer: string): Ballot[] {
  return a.sent(peer).flatMap((frame) => frame.ballots ?? []);
}

describe("an undecided ballot", () => {
  it("is sent once over a new link to a peer of the same lineage", () => {
    const a = undecided("bc").link("b", "c");
    a.hear("b", { peerStatus: a.peerStatus({ lineage: "other" }) });
    assert.deepEqual(ballotsTo(a, "b"), []);
    a.hear("c", { peerStatus: a.peerStatus() });
    a.hear("c", { peerStatus: a.peerStatus() });
    const known = a.membership.agreement.undecided(NOW).ballots;
    assert.equal(known?.length, 1);
    assert.deepEqual(ballotsTo(a, "c"), known);
  });

  it("is not sent to a member that is not a neighbour", () => {
    const ids = letters(26).slice(1);
    const a = undecided(ids);
    const isNear = (id: string) => a.membership.neighbours.includes(id);
    const [near, far] = [[...ids].find(isNear)!, [...ids].find((id) => !isNear(id))!];
    a.link(near, far);
    for (const peer of [near, far]) a.hear(peer, { peerStatus: a.peerStatus() });
    const effects = a.out.take();
    const wasSent = (peer: string) =>
      effects.some((one) => one.kind === "send" && one.to === peer && one.frame.ballots !== undefined);
    assert.deepEqual([wasSent(near), wasSent(far)], [true, false]);
  });

  for (const [name, flushes] of [
    ["is new", 0],
    ["has carried no updates for a while", 2],
  ] as const) {
    it(`is sent once to a member that becomes a substitute neighbour over a link that ${name}`, () => {
      const ids = letters(26);
      const a = undecided(ids.slice(1));
      const gone = a.membership.neighbours;
      const standIn = neighbours(
        "a",
        [...ids].filter((id) => !gone.includes(id)),
      )[0]!;
      const ballotsSent = () => {
        a.membership.agreement.takeUpdates();
        a.gossip.flush(NOW);
        return ballotsTo(a, standIn).length;
      };
      a.link(standIn).hear(standIn, { peerStatus: a.peerStatus() });
      for (let i = 0; i < flushes; i++) assert.equal(ballotsSent(), 0);
      for (const id of gone) a.membership.refused(id, NOW);
      a.membership.turn(NOW, NOW, true);
      assert.deepEqual([ballotsSent(), ballotsSent()], [1, 0]);
    });
  }
});
