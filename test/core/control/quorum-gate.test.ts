// Tests that an agent accepts a plan only with proof of a quorum.

import assert from "node:assert/strict";
import { it } from "node:test";
import { QuorumGate } from "../../../node/core/control/quorum-gate.ts";
import { CONFIRM_TIMEOUT_MS, MAX_THREAD_START_WAIT_MS } from "../../../node/core/limits.ts";
import { set } from "../agreement/support.ts";
import { stubMembership } from "../stub-membership.ts";
import { NOW, plan, runOf } from "../support.ts";

/** The members `heard` respond. If `cold` is given, the run waits for load threads, which those members still start. */
function holding(heard, { lineage = "a", cold } = {}) {
  const swarm = stubMembership();
  const agreement = Object.assign(swarm.agreement, { markActive() {} });
  const { view } = agreement;
  const collected = { heard: set(view, heard), ready: set(view, cold ?? "") };
  const gather = () => ({ lineage, wanted: set(view, "abc"), pendingQuery: { view, collected } });
  const results = { gather, poll: gather, hasQuorum: () => view.isQuorum(collected.heard) };
  const gate = new QuorumGate(swarm, results, cold !== undefined);
  gate.hold({}, runOf(plan(1, 1), null), 0);
  return { swarm, agreement, turn: (ms) => gate.turn(NOW + ms, ms)[0]?.isAccepted };
}

it("accepts a plan once, when a quorum of its present swarm has responded", () => {
  const { turn } = holding("ab");
  assert.deepEqual([turn(0), turn(1), holding("ab", { lineage: "x" }).turn(0)], [true, undefined, undefined]);
});

it("trusts a lease only after one from before a failure would have expired", () => {
  for (const hasLease of [true, false]) {
    const { agreement, turn } = holding("a");
    agreement.hasLease = () => hasLease;
    assert.deepEqual([0, CONFIRM_TIMEOUT_MS - 1, CONFIRM_TIMEOUT_MS].map(turn), [undefined, undefined, hasLease]);
  }
});

it("refuses at once without a quorum, even after its removal", () => {
  const { swarm, agreement, turn } = holding("a");
  swarm.adopt("a");
  agreement.hasQuorum = () => false;
  assert.equal(turn(0), false);
});

it("refuses if the quorum is lost while load threads start", () => {
  for (const [cold, untilMs] of [
    ["b", MAX_THREAD_START_WAIT_MS],
    ["", CONFIRM_TIMEOUT_MS],
  ]) {
    const { agreement, turn } = holding("ab", { cold });
    assert.equal(turn(0), undefined);
    agreement.hasQuorum = () => false;
    assert.deepEqual([untilMs - 1, untilMs].map(turn), [undefined, false]);
  }
});
