// Tests that a VU starts on its new owner only when no other member may still run it.

import assert from "node:assert/strict";
import { it } from "node:test";
import { VuClaims } from "../../../node/core/handover/vu-claims.ts";
import { CLAIMS, DRAIN_MS } from "../../../node/core/limits.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { EMPTY_STRIPE, WHOLE_CIRCLE } from "../../../node/plan/schedule/stripe.ts";
import { stubMembership } from "../stub-membership.ts";
import { NOW } from "../support.ts";
import { vuRun } from "./support.ts";

/** Agent c joins a and b at NOW, so VU 4 moves from a to b, and VU 3 from b to c. Times count from NOW. */
function agent(self, changeMs = 0, startMs = -60_000) {
  const [swarm, out, run] = [stubMembership(self, "ab"), new Outbox(), vuRun()];
  swarm.adopt("", "c");
  const claims = new VuClaims(swarm, out);
  const segments = [0, NOW + changeMs].map((fromMs, i) => ({
    fromMs,
    stripe: swarm.agreement.chain.at(i + 1).stripeOf(self),
  }));
  let waits = claims.assign(NOW + startMs, segments);
  const turn = (ms) => {
    if (claims.turn(run, NOW + ms)) waits = claims.assign(NOW + startMs, segments);
    return waits;
  };
  return {
    swarm,
    turn,
    holds: (...vus) => claims.report({ sinceMs: NOW, vus: [vus] }),
    hear: (from, more) =>
      claims.hear(from, { sequence: 1, atMs: NOW, vus: [], askedMs: 0, stripe: EMPTY_STRIPE, ...more }, NOW),
    sent(ms, field) {
      turn(ms);
      return Object.fromEntries(out.take().map(({ to, frame }) => [to, frame.claim[field]]));
    },
  };
}

it("asks the earlier owner until it has an answer that covers the change", () => {
  const c = agent("c");
  assert.deepEqual(
    [-500, -499, 0].map((ms) => c.sent(ms, "askedMs")),
    [{ b: NOW }, {}, { b: NOW }],
  );
  c.hear("b", { atMs: NOW - 1 });
  assert.equal(c.turn(0).fromMs, NOW);
  c.hear("b", { sequence: 2 });
  assert.deepEqual([c.turn(-1).fromMs, c.turn(0).fromMs], [NOW, Infinity]);
});

it("asks the owner of an earlier view if it gains its stripe late", () => {
  assert.deepEqual(agent("c", 9000).sent(9000, "askedMs"), { b: NOW + 9000 });
});

it("waits for a crashed owner of an earlier view only if the run had started by then", () => {
  const waitsFromMs = [-1000, 1000].map((startMs) => {
    const c = agent("c", 5000, startMs);
    c.swarm.adopt("b", "", NOW + 5000);
    c.swarm.agreement.isHolder = () => true;
    return c.turn(5000).fromMs;
  });
  assert.deepEqual(waitsFromMs, [NOW + 5000, Infinity]);
});

it("lets only a newer message end a claim", () => {
  const c = agent("c");
  c.holds();
  for (const [sequence, vus, held] of [
    [5, [3], [3]],
    [4, [], [3]],
    [6, [], []],
  ]) {
    c.hear("b", { sequence, vus: [vus] });
    assert.deepEqual(c.turn(0).vus.flat(), held);
  }
});

it("keeps a claim that ends at a change until its own engine has followed that change", () => {
  const b = agent("b");
  b.hear("c", { atMs: NOW - 1, vus: [[3]] });
  b.turn(-1);
  b.hear("c", { sequence: 2 });
  assert.deepEqual(b.turn(0).vus.flat(), [3], "VU 3 may have moved back to c, which still runs it");
  b.holds();
  assert.deepEqual(b.turn(0).vus.flat(), []);
});

it("asks again when a member stops repeating its claim", () => {
  const c = agent("c");
  c.hear("b", { vus: [[3]] });
  assert.deepEqual(
    [500, 1000].map((ms) => c.sent(ms, "askedMs")),
    [{}, { b: NOW + 1000 }],
  );
});

for (const [name, happen, untilMs] of [
  ["a silent member for 10 s", () => {}, 10_000],
  ["a lost member until its removal is in effect", (swarm) => swarm.adopt("b", "", NOW + 2000), 2000],
  [
    "a lost member until its lease ends",
    (swarm) => {
      swarm.adopt("b");
      swarm.agreement.isHolder = (_, ms) => ms < NOW + 3000;
    },
    3000,
  ],
  [
    "a leaving member until it has drained",
    (swarm) => {
      swarm.adopt("b");
      swarm.amend("b", { state: "left", untilMs: NOW });
    },
    DRAIN_MS,
  ],
])
  it(`waits for the answer and the VUs of ${name}`, () => {
    const [asking, told] = [agent("c"), agent("c")];
    told.hear("b", { vus: [[3]] });
    for (const { swarm } of [asking, told]) happen(swarm);
    const waits = [untilMs - 1, untilMs].map((ms) => [asking.turn(ms).fromMs, told.turn(ms).vus.flat()]);
    assert.deepEqual(waits, [
      [NOW, [3]],
      [Infinity, []],
    ]);
  });

it("answers only once its engine has followed the change, and again if it is asked again", () => {
  const a = agent("a");
  const question = { askedMs: NOW, stripe: WHOLE_CIRCLE };
  a.hear("c", question);
  assert.deepEqual(a.sent(100, "vus"), {});
  a.holds(4);
  assert.deepEqual(a.sent(101, "vus").c, [[4]]);
  a.hear("c", { ...question, sequence: 2 });
  assert.deepEqual(a.sent(102, "vus"), { c: [[4]] });
});

it("claims a VU unasked from its present and its next owner, until the iteration ends", () => {
  const a = agent("a");
  a.swarm.adopt("", "de", NOW + 4000);
  a.holds(4);
  for (const ms of [1000, 1000 + CLAIMS.repeatMs]) assert.deepEqual(a.sent(ms, "vus"), { b: [[4]], c: [[4]] });
  assert.deepEqual(a.sent(4100, "vus").b, [[4]], "the last owner may be behind");
  a.holds();
  assert.deepEqual(a.sent(4101, "vus"), { b: [[]], c: [[]] });
});

it("numbers its claims above those from before a restart", () => {
  assert.ok(agent("c").sent(1000, "sequence").b > agent("c").sent(0, "sequence").b);
});

it("interrupts its VUs when it learns of its removal, unless it is leaving", () => {
  for (const [state, removed, expected] of [
    ["alive", "a", true],
    ["left", "a"],
    ["alive", "b"],
  ]) {
    const a = agent("a");
    a.holds(4);
    a.turn(0);
    a.swarm.amend("a", { state });
    a.swarm.adopt(removed, "", NOW + 1000);
    assert.equal(a.turn(0).isRemoved, expected);
    a.swarm.adopt("", removed, NOW + 3000);
    assert.equal(a.turn(2000).isRemoved, expected, "a return that is not in effect changes nothing");
  }
});
