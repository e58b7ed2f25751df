// Tests that an arrival which is passed to another agent starts at most once.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Passes } from "../../../node/core/handover/passes.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { LAST_PASS_MS, MAX_PASSES } from "../../../node/plan/schedule/vu-passing.ts";
import { stubMembership } from "../stub-membership.ts";
import { NOW } from "../support.ts";
import { turnsRun } from "./support.ts";

const PASS = { run: "r", scenario: 0, place: 1, arrivals: [{ k: 7, passes: 1, busyVus: 1 }] };
const RUN = turnsRun();
const RUNS = { get: () => ({ ...RUN, spec: { ...RUN.spec, level: 0 } }) };

it("takes each pass of a member once, and none of a stranger", () => {
  const out = new Outbox();
  const passes = new Passes(out, RUNS, stubMembership());
  for (const [from, sequence, taken] of [
    ["b", 2, 1],
    ["c", 1, 1],
    ["b", 2, 0],
    ["b", 1, 0],
    ["b", 3, 1],
    ["x", 9, 0],
  ]) {
    passes.hear({ pass: { ...PASS, sequence } }, from);
    assert.equal(out.take().length, taken, `${from} ${sequence}`);
  }
});

it("gives arrivals back to be dropped if their owner is about to leave or excluded", () => {
  const outcome = (record, isExcluded = false) => {
    const [out, swarm] = [new Outbox(), stubMembership()];
    swarm.amend("b", record);
    swarm.agreement.isExcluded = () => isExcluded;
    new Passes(out, RUNS, swarm).send(PASS, NOW);
    return out.take().map(({ to, pass }) => to ?? pass.arrivals[0].passes);
  };
  assert.deepEqual(outcome({ state: "left", untilMs: NOW + LAST_PASS_MS + 1 }), ["b"]);
  for (const one of [outcome({ untilMs: NOW + LAST_PASS_MS }), outcome({}, true)]) assert.deepEqual(one, [MAX_PASSES]);
});
