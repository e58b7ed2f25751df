// Tests that an agent never runs the rounds that its backup may take over.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Reservation } from "../../../node/core/handover/reservation.ts";
import { HANDOVER } from "../../../node/core/limits.ts";
import { stubMembership } from "../stub-membership.ts";
import { NOW } from "../support.ts";
import { range, reportOf, vuRun } from "./support.ts";

const VOID_MS = NOW + HANDOVER.validMs + HANDOVER.voidAfterMs;
const LISTED = range(0, 30);

/** Returns the reservation of an agent whose VU has done 20 iterations in 5 s. */
function measured() {
  const swarm = stubMembership();
  const sent = [];
  const reservation = new Reservation(vuRun(), swarm, (_, { ranges }) => sent.push(ranges));
  reservation.measure(reportOf({ held: [range(0, 20)] }), NOW, [NOW - 5000]);
  return { swarm, sent, reservation, renew: (kept = [range(0, 20)]) => reservation.renew(kept, true, NOW) };
}

function listed(isAcknowledged = true) {
  const a = measured();
  a.renew();
  a.renew();
  if (isAcknowledged) a.reservation.acknowledged("b", 1);
  return a;
}

it("limits the engine to the next 2.5 s before it lists the later rounds", () => {
  const { reservation, sent, renew } = measured();
  renew();
  assert.deepEqual([reservation.limits, sent], [[30], []]);
  renew();
  assert.deepEqual(sent, [[LISTED]]);
  assert.deepEqual(
    [range(0, 0, 30), range(0, 0, 31), range(2)].map((one) => reservation.covers(one)),
    [false, true, false],
  );
});

it("frees rounds only when the backup itself acknowledges the newest list", () => {
  const { reservation, renew } = listed();
  renew([range(0, 24)]);
  for (const [from, sequence, limit] of [
    ["c", 2, 30],
    ["b", 1, 30],
    ["b", 3, 30],
    ["b", 2, 34],
  ]) {
    reservation.acknowledged(from, sequence);
    assert.deepEqual([reservation.limits, reservation.covers(range(0, 30, 34))], [[limit], limit === 30]);
  }
});

it("repeats an unacknowledged list instead of replacing it", () => {
  const { reservation, sent, renew } = listed(false);
  renew([range(0, 24)]);
  for (const ms of [1, HANDOVER.retryMs]) reservation.repeat(NOW + ms);
  assert.deepEqual(sent, [[LISTED], [LISTED]]);
});

for (const [name, happen, forfeited, limit, atMs = NOW] of [
  ["it is removed", (swarm) => swarm.adopt("a"), [LISTED], Infinity],
  ["it is removed before its backup", (swarm) => [..."ab"].map((id) => swarm.adopt(id)), [LISTED], Infinity],
  [
    "it was removed and has rejoined",
    (swarm) => {
      swarm.adopt("a");
      swarm.adopt("", "a");
    },
    [LISTED],
    Infinity,
  ],
  ["it has missed views", (swarm) => swarm.skipViews(), [LISTED], Infinity],
  ["it is in another lineage", (swarm) => (swarm.agreement.lineage = { id: "x" }), [LISTED], Infinity],
  ["its backup is removed first", (swarm) => [..."ba"].map((id) => swarm.adopt(id)), [], Infinity],
  ["it is removed with its backup", (swarm) => swarm.adopt("ab"), [], Infinity],
  ["the list is void", () => {}, [], Infinity, VOID_MS + 1],
  ["another member is removed", (swarm) => swarm.adopt("c"), [], 30],
  ["its removal is not yet in effect", (swarm) => swarm.adopt("a", "", NOW + 500), [], 30],
  ["the list has only just expired", () => {}, [], 30, VOID_MS],
  ["the list is void but it has no lease", (swarm) => (swarm.agreement.hasLease = () => false), [], 30, VOID_MS + 1],
  ["the list is void but it is being removed", (swarm) => swarm.adopt("a", "", VOID_MS + 500), [], 30, VOID_MS + 1],
]) {
  const outcome = forfeited.length > 0 ? "forfeits" : limit === Infinity ? "regains" : "still waits for";
  it(`${outcome} the listed rounds if ${name}`, () => {
    for (const isAcknowledged of [true, false]) {
      const { swarm, reservation } = listed(isAcknowledged);
      happen(swarm);
      assert.deepEqual([reservation.follow(atMs), reservation.limits], [forfeited, [limit]]);
      assert.equal(reservation.covers(LISTED), limit !== Infinity);
    }
  });
}

it("honours both lists while it cannot know which one the backup has", () => {
  const { swarm, reservation } = listed();
  reservation.renew([range(2, 20)], true, NOW + 1000);
  reservation.follow(VOID_MS + 1);
  swarm.adopt("a");
  assert.deepEqual(reservation.follow(VOID_MS + 1), [LISTED, range(2, 30)]);
});

it("chooses no backup that leaves or is excluded, and none as a non-member", () => {
  for (const happen of [
    (swarm) => swarm.amend("b", { state: "left" }),
    (swarm) => (swarm.agreement.isExcluded = () => true),
    (swarm) => swarm.adopt("b"),
    (swarm) => swarm.adopt("a"),
  ]) {
    const { swarm, reservation, renew } = measured();
    happen(swarm);
    renew();
    assert.deepEqual(reservation.limits, [Infinity]);
  }
});
