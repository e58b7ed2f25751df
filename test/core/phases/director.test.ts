// Tests when a prepared run starts, which members it leaves out, and when a phase is repeated.

import assert from "node:assert/strict";
import { it } from "node:test";
import { ABSENCE_LEAD_MS, RETURN_LEAD_MS } from "../../../node/core/limits.ts";
import { Director } from "../../../node/core/phases/director.ts";
import { stubMembership } from "../stub-membership.ts";
import { NOW, plan, runOf } from "../support.ts";
import { scriptPlan } from "./solo.ts";

const absent = (member, fromMs = 0, untilMs = Infinity) => ({ member, fromMs, untilMs });

function directing(of = plan(1, 60), control = {}) {
  const [swarm, run] = [stubMembership("a", "abcd"), runOf(of, null)];
  Object.assign(run.control, control);
  const director = new Director(() => swarm.agreement, 100);
  const poll = (ready, { refused = "", leaving = "", ms = 0, isDrained = true } = {}) => {
    const sets = { ready: new Set(ready), heard: new Set(ready + refused), reported: new Set(refused) };
    const members = { zoneOf: (id) => id, isLeaving: (id) => leaving.includes(id) };
    return director.polled(run, { view: swarm.agreement.view, ...sets, isDrained, ...members }, NOW + ms);
  };
  return { swarm, poll, decide: () => director.decide(run, NOW) };
}

it("starts 5 s after most members are ready, without the others", () => {
  const { poll } = directing();
  for (const [ready, ms] of [
    ["ab", 0],
    ["ab", 6000],
    ["abc", 7000],
    ["abc", 11_999],
  ])
    assert.equal(poll(ready, { ms }), null);
  assert.deepEqual(poll("abc", { ms: 12_000 }).absences, [absent("d")]);
});

it("leaves out at once the members that refuse, are excluded or were just removed", () => {
  const { swarm, poll } = directing();
  swarm.agreement.isExcluded = (id) => id === "c";
  swarm.adopt("d", "", NOW + 1000);
  assert.deepEqual(poll("a", { refused: "b" }).absences, [absent("b"), absent("c"), absent("d")]);
});

it("needs ready members for `minAgents` and for every zone", () => {
  assert.equal(directing(plan(1, 60, { start: { minAgents: 4, delayMs: 0 } })).poll("abc", { refused: "d" }), null);
  const { poll } = directing(plan(1, 60, { zones: [{ name: "d", weight: 1 }] }));
  assert.deepEqual([poll("abc"), poll("abc", { ms: 6000 })], [null, null]);
  assert.equal(poll("abc", { refused: "d" }).abort.cause, "unready");
});

it("takes the share of an unready member but not of a silent one, and has that acknowledged", () => {
  const { poll } = directing(scriptPlan(), { startAtMs: NOW, absences: [absent("b")] });
  assert.equal(poll("a"), null);
  assert.deepEqual(poll("ab", { refused: "c" }), {
    absences: [absent("b", 0, NOW + RETURN_LEAD_MS), absent("c", NOW + ABSENCE_LEAD_MS)],
    decisions: [{ decidedAtMs: NOW, fromMs: NOW + ABSENCE_LEAD_MS }],
  });
});

for (const [phase, control] of [
  ["setup", {}],
  ["teardown", { startAtMs: NOW - 1000, stopAtMs: NOW - 1 }],
]) {
  const during = (more) =>
    directing(scriptPlan(), { ...control, [phase]: { attempt: 4, member: "d", beganAtMs: NOW, ...more } });

  it(`repeats a ${phase} on a ready member, and only once its agent is removed`, () => {
    for (const [member, refused] of [
      ["a", "bcd"],
      ["b", "acd"],
    ]) {
      const { swarm, poll, decide } = during();
      swarm.agreement.isExcluded = (id) => id === "d";
      assert.equal(poll(member, { refused }), null);
      swarm.adopt("d");
      assert.deepEqual(
        [decide(), poll(member, { refused })],
        [null, { [phase]: { attempt: 5, member, beganAtMs: NOW } }],
      );
    }
  });

  it(`gives a ${phase} to a member that stays`, () => {
    const { poll } = directing(scriptPlan(), control);
    assert.deepEqual(
      ["abc", "bcd"].map((leaving) => poll("abcd", { leaving })[phase].member),
      ["d", "a"],
    );
  });

  it(`fails a ${phase} after five lost agents`, () => {
    const { swarm, poll, decide } = during({ attempt: 5 });
    assert.equal(decide(), null);
    swarm.adopt("d");
    assert.deepEqual([poll("abc"), decide()[phase].result.outcome], [null, "failed"]);
  });

  it(`goes no further after a failed ${phase} whose agent is lost`, () => {
    assert.equal(during({ member: "x", result: { outcome: "failed" } }).poll("abcd"), null);
  });
}
