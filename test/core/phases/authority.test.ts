// Tests that only one member directs a run, and that no member guesses its share.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Outbox } from "../../../node/core/outbox.ts";
import { Phases } from "../../../node/core/phases/phases.ts";
import { firstIncarnation } from "../../../node/core/view/levels.ts";
import { firstInHashOrder } from "../../../node/core/view/rings.ts";
import { set } from "../agreement/support.ts";
import { stubMembership } from "../stub-membership.ts";
import { NOW, plan, runOf } from "../support.ts";
import { scriptPlan } from "./solo.ts";

const [FIRST, SECOND] = firstInHashOrder("r", [..."abc"], 2);

for (const [name, happen, count, self = FIRST] of [
  ["as the first member", () => {}, 1],
  ["in place of an excluded member", ({ agreement }) => (agreement.isExcluded = (id) => id === FIRST), 1, SECOND],
  ["as the second member", () => {}, 0, SECOND],
  ["without a lease", ({ agreement }) => (agreement.hasLease = () => false), 0],
  ["without a quorum of responses", ({ results }) => (results.hasQuorum = () => false), 0],
  ["on responses from an older view", ({ membership }) => membership.adopt(SECOND), 0],
  ["for another swarm", ({ runs }) => (runs.lineage = "x"), 0],
  ["for a duplicate", ({ runs }) => (runs.duplicateToEnd = (run) => run), 0],
])
  it(`orders ${count === 1 ? "a" : "no"} setup ${name}`, () => {
    const [membership, run, changes] = [stubMembership(self), runOf(scriptPlan(), null), []];
    const { agreement } = membership;
    const all = set(agreement.view, "abc");
    const pendingQuery = { view: agreement.view, collected: { heard: all, ready: all, reported: all } };
    const runs = { lineage: "a", get: () => run, duplicateToEnd: () => null };
    const results = { hasQuorum: () => true, hasReported: () => false };
    run.control.lineage = "a";
    happen({ agreement, membership, runs, results });
    new Phases({
      self,
      out: new Outbox(),
      runs,
      membership,
      results,
      amend: (_, change) => changes.push(change),
    }).gathered(run, { pendingQuery, wanted: all, dialled: all }, {}, NOW);
    assert.equal(changes.length, count);
  });

it("sends nothing while the zone of a member or of a former owner is unknown, and soon looks again", () => {
  for (const [unknown, sends] of [
    ["b", false],
    ["c", false],
    ["d", true],
  ]) {
    const membership = stubMembership();
    const { agreement } = membership;
    const holders = [{ id: "c", view: agreement.view }];
    membership.adopt("c");
    membership.amend("a", { zone: "east" });
    membership.amend(unknown, { incarnation: firstIncarnation(1) });
    agreement.steps = () => [{ fromMs: 0, view: agreement.view, followed: null, holders }];
    agreement.segments = () => [{ fromMs: 0, stripe: agreement.view.stripeOf("a") }];
    const phases = new Phases({ self: "a", membership });
    const [{ stripe }] = phases.segmentsOf(
      runOf(plan(1, 60, { zones: [{ name: "east", weight: 1 }] }), NOW),
      false,
      NOW,
    );
    assert.deepEqual([stripe.width > 0, phases.nextMs() < NOW + 500], [sends, !sends]);
  }
});
