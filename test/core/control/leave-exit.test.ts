// Tests what a leaving agent waits for before it exits.

import assert from "node:assert/strict";
import { it } from "node:test";
import { GracefulLeave } from "../../../node/core/control/graceful-leave.ts";
import { DRAIN_MS, LEAVE_ADOPTION_MS, LEAVE_TIMEOUT_MS, SLOW_LEAVE_TIMEOUT_MS } from "../../../node/core/limits.ts";
import { stubMembership } from "../stub-membership.ts";
import { NOW, plan, runOf } from "../support.ts";

function leaving({ isAgreed = true, isAdopted = true, isHandedOver = true, isSlow = false }) {
  const swarm = { ...stubMembership(), leave() {}, isLastToGo: () => false };
  Object.assign(swarm.agreement, { isAdoptedByQuorum: () => isAdopted, slowdown: { isActive: isSlow } });
  swarm.amend("a", { state: "left", untilMs: isAgreed ? NOW + 2000 : Infinity });
  if (isAgreed) swarm.adopt("a");
  const all = () => [runOf(plan(1, 60), NOW)];
  const leave = new GracefulLeave(
    swarm,
    { all, active: all, isOurs: () => true },
    { hasReported: () => true, isDone: () => true },
  );
  leave.begin(NOW);
  return { leave, turn: (ms) => leave.turn(NOW + ms, () => isHandedOver) };
}

for (const [name, state, exitMs] of [
  ["the end of its share", {}, 2000],
  ["its iterations to be handed over", { isHandedOver: false }, 2000 + DRAIN_MS],
  ["a quorum to adopt its leave", { isAdopted: false }, LEAVE_ADOPTION_MS],
  ["the agreement of a swarm that is short of CPU", { isAgreed: false, isSlow: true }, SLOW_LEAVE_TIMEOUT_MS],
])
  it(`waits for ${name}, but not forever`, () => {
    assert.deepEqual([exitMs - 1, exitMs].map(leaving(state).turn), [false, true]);
  });

it("may send without a lease only after the agreed end of its share", () => {
  for (const [isAgreed, ms, untilMs] of [
    [true, 1999, -Infinity],
    [true, 2000, NOW + 2000 + DRAIN_MS],
    [false, LEAVE_TIMEOUT_MS, -Infinity],
  ]) {
    const { leave, turn } = leaving({ isAgreed });
    turn(ms);
    assert.equal(leave.drainsUntilMs(NOW + ms), untilMs);
  }
});
