// Tests that gossip carries the news on which takeovers, restarts and stops depend.

import assert from "node:assert/strict";
import { it } from "node:test";
import { LEASE_WINDOWS, PULL_EVERY_MS, startOf, windowOf } from "../../../node/core/limits.ts";
import { change, set } from "../agreement/support.ts";
import { member, NOW } from "../support.ts";
import { GossipFixture, pulls } from "./single-agent.ts";

it("announces a long lease up to its last window", () => {
  const a = new GossipFixture("bc");
  const last = windowOf(NOW) + LEASE_WINDOWS;
  a.membership.agreement.slowdown.grant(windowOf(NOW));
  assert.deepEqual(
    [last, last + 1].map((window) => a.gossip.peerStatus(startOf(window)).longLeaseUntil),
    [last, undefined],
  );
});

it("pulls the state of a peer that differs only in the details of a run", () => {
  const a = new GossipFixture("bc").link("b");
  for (; a.nowMs <= NOW + PULL_EVERY_MS; a.nowMs += PULL_EVERY_MS)
    a.hear("b", { peerStatus: a.peerStatus({ runs: 7 }) });
  assert.equal(pulls(a.sent("b")), 1);
});

it("sends a restarted peer the ballots that it missed before its record arrived, and the later votes", () => {
  const a = new GossipFixture("bcde").link("x");
  const { agreement } = a.membership;
  const { view } = agreement;
  const vote = (ids) =>
    agreement.take(
      {
        ballots: [
          { view: 2, ballot: windowOf(NOW), change: change(view, "e"), votes: set(view, ids), locks: set(view, "") },
        ],
      },
      NOW,
    );
  const getsBallots = () => {
    a.gossip.flush(NOW);
    return a.sent("x").some(({ ballots }) => ballots?.length > 0);
  };
  vote("b");
  assert.equal(getsBallots(), false);
  a.membership.take([member("x", { predecessors: [{ id: "e" }] })], NOW, "x");
  assert.deepEqual([getsBallots(), getsBallots()], [true, false]);
  vote("c");
  assert.equal(getsBallots(), true);
});
