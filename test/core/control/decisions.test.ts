// Tests what an agent sends while members have yet to acknowledge a change of the rate.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Decisions } from "../../../node/core/control/decisions.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { idOf } from "../../../node/core/runs/decision-record.ts";
import { stripeAt } from "../../../node/plan/schedule/schedule.ts";
import { set } from "../agreement/support.ts";
import { stubMembership } from "../stub-membership.ts";
import { NOW, plan, runOf } from "../support.ts";

/** The rate changes by `factor` one second after NOW, from which all times count. */
function agent(factor, self = "a") {
  const [membership, out, run, closed] = [stubMembership(self), new Outbox(), runOf(plan(100, 60), NOW), []];
  const { agreement } = membership;
  const { view } = agreement;
  const decision = { decidedAtMs: NOW, fromMs: NOW + 1000, rate: { factor, previousMs: 0 } };
  Object.assign(run.control, { decisions: [decision], scaling: { factors: [{ fromMs: 1000, factor }] } });
  agreement.steps = () => [{ fromMs: 0, view, followed: null, holders: [] }];
  agreement.ableMembers = () => [...view.members];
  const decisions = new Decisions({
    out,
    membership,
    runs: { active: () => [run] },
    reassign() {},
    change: (one) => closed.push(one),
  });
  decisions.follow(run);
  return {
    membership,
    agreement,
    out,
    run,
    decisions,
    closed,
    acknowledge: (ids, ms = 0, from = "b") =>
      decisions.hear(
        { receipts: [{ run: "r", decision: idOf(decision), view: 1, members: set(view, ids), byMs: 0 }] },
        from,
        NOW + ms,
      ),
    mayUse: (id, ms) =>
      stripeAt(decisions.narrowed(run, [{ fromMs: NOW, stripe: view.stripeOf(id) }]), NOW + ms).width > 0,
  };
}

it("sends at a higher rate only once a quorum knows of it, but at a lower rate at once", () => {
  const a = agent(2);
  a.acknowledge("b", 0, "stranger");
  assert.deepEqual([a.mayUse("a", 999), a.mayUse("a", 1000), agent(0.5).mayUse("a", 1000)], [true, false, true]);
  a.acknowledge("b");
  assert.equal(a.mayUse("a", 1000), true);
});

it("leaves a member's stripe alone until that member has certainly learnt of the change", () => {
  const a = agent(2);
  a.acknowledge("ab");
  assert.deepEqual([a.mayUse("b", 1000), a.mayUse("c", 9000)], [true, false]);
  for (const ms of [2100, 5000]) a.acknowledge("c", ms);
  assert.deepEqual([a.mayUse("c", 2099), a.mayUse("c", 2250)], [false, true]);
});

it("avoids what a removed member may have sent at the old rate, even after that share is forgotten", () => {
  const a = agent(0.5);
  const holders = [{ id: "c", view: a.agreement.view }];
  a.acknowledge("ab");
  a.membership.adopt("c");
  a.agreement.steps = () => [{ fromMs: NOW + 2000, view: a.agreement.view, followed: null, holders }];
  a.decisions.follow(a.run);
  a.agreement.steps = () => [{ fromMs: NOW + 3000, view: a.agreement.view, followed: null, holders: [] }];
  assert.deepEqual([a.mayUse("c", 4900), a.mayUse("c", 5100)], [false, true]);
});

it("avoids its own missed stripe once its engine has died", () => {
  const a = agent(0.5);
  a.decisions.engineDied(a.run);
  assert.equal(a.mayUse("a", 1000), false);
});

it("closes a decision only as the oldest member, under a lease, and when nobody can still miss it", () => {
  for (const [self, hasLease, ids, count] of [
    ["a", true, "abc", 1],
    ["b", true, "abc", 0],
    ["a", false, "abc", 0],
    ["a", true, "ab", 0],
  ]) {
    const one = agent(2, self);
    one.agreement.hasLease = () => hasLease;
    one.acknowledge(ids);
    one.decisions.turn(NOW + 2000);
    assert.equal(one.closed.length, count);
  }
});

it("sends no receipts to an excluded member", () => {
  const a = agent(2);
  a.out.links.add("b").add("c");
  a.agreement.isExcluded = (id) => id === "c";
  a.decisions.turn(NOW);
  assert.deepEqual(
    a.out.take().map(({ to }) => to),
    ["b"],
  );
});

it("sends an open decision over every new link, and a closed one only to non-members", () => {
  for (const [misses, expected] of [
    [undefined, "bx"],
    [[], "x"],
  ]) {
    const a = agent(2);
    a.run.control.decisions[0].misses = misses;
    for (const peer of "bx") a.decisions.linkUp(peer, NOW);
    assert.deepEqual(
      a.out.take().map(({ to }) => to),
      [...expected],
    );
  }
});
