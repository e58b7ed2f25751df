// Tests that a VU's new owner waits while the VU may run elsewhere, and no longer.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AgentMoves,
  hasLastingVus,
  NOTHING_HELD,
  StripeChanges,
  ThreadMoves,
} from "../../../node/plan/schedule/moving-vus.ts";
import { cut, EMPTY_STRIPE, owns, WHOLE_CIRCLE as ALL } from "../../../node/plan/schedule/stripe.ts";

/** `LOW` has the VUs 0 and 2, and `HIGH` has 1 and 3. */
const [LOW, HIGH] = cut([1, 1]);
const everySecond = (...stripes) => stripes.map((stripe, i) => ({ fromMs: 1_000 * i, stripe }));

function agentOf(waits) {
  const moves = new AgentMoves(0, 2);
  const stripes = [ALL, LOW, HIGH];
  const shares = [0, 1].map((thread) => everySecond(...stripes.map((stripe) => cut([1, 1], stripe)[thread])));
  moves.follow(everySecond(...stripes), shares, waits);
  for (const thread of [0, 1]) moves.begin(thread, 0);
  return moves;
}

test("VUs have an identity, except in an arrival rate without a limit, rows or a setup", () => {
  const executor = { curve: {}, maxVUs: null };
  const changes = [
    {},
    { executor: { vus: 1 } },
    { executor: { curve: {}, maxVUs: 1 } },
    { vuTables: ["t"] },
    { vuSetup: [] },
  ];
  assert.deepEqual(
    changes.map((more) => hasLastingVus({ executor, ...more })),
    [false, true, true, true, true],
  );
});

test("any difference of a stripe or of its agent's stripe is a change, but the start and a repetition are none", () => {
  const own = { low: 4, width: 2, within: { low: 0, width: 8 } };
  for (const more of [{ low: 5 }, { width: 3 }, { within: { low: 1, width: 8 } }, { within: { low: 0, width: 9 } }]) {
    const changes = new StripeChanges(0);
    changes.follow(everySecond(own, { ...own }));
    changes.follow([{ fromMs: 2_000, stripe: { ...own, ...more } }]);
    assert.deepEqual([changes.nextMs(-1), changes.nextMs(2_000)], [2_000, Infinity]);
    assert.deepEqual([changes.lastMs(1_999), changes.lastMs(2_000)], [-Infinity, 2_000]);
  }
});

for (const [what, stripes, fromMs, vus, free] of [
  ["waits for the VUs that it has gained", [LOW, ALL], 1_000, [], [0, 2]],
  ["starts gained VUs once the others have reported", [LOW, ALL], Infinity, [], [0, 1, 2, 3]],
  ["waits for VUs that left and came back", [ALL, LOW, ALL], 1_000, [], [0, 2]],
  ["waits for the gains of every unconfirmed change", [EMPTY_STRIPE, LOW, ALL], 1_000, [], []],
  ["does not wait again for a confirmed change", [EMPTY_STRIPE, LOW, ALL], 2_000, [], [0, 2]],
  ["waits for the held VUs of the same scenario only", [LOW, ALL], Infinity, [[1], [3]], [0, 1, 2]],
]) {
  test(`a thread ${what}`, () => {
    const moves = new ThreadMoves(0);
    moves.follow(everySecond(...stripes), { fromMs, vus });
    moves.follow([]);
    assert.deepEqual(
      [0, 1, 2, 3].filter((vu) => moves.mayStart(1, vu, owns)),
      free,
    );
  });
}

test("a thread reports each change of its stripe, and keeps checking until its held VUs have ended", () => {
  const moves = new ThreadMoves(0);
  moves.follow(everySecond(ALL, LOW));
  const report = (nowMs, running) => moves.report(nowMs, (stripe) => [running.filter((vu) => !owns(stripe, vu))]);
  assert.deepEqual([report(0, [0, 1]), moves.nextAtMs], [null, 1_000]);
  assert.deepEqual(report(1_000, [0, 1, 3]), { sinceMs: 1_000, vus: [[1, 3]] });
  assert.deepEqual([report(60_000, [1, 3]), moves.nextAtMs], [null, 60_250]);
  assert.deepEqual([report(60_250, [0]), moves.nextAtMs], [{ sinceMs: 1_000, vus: [[]] }, Infinity]);
  moves.follow([{ fromMs: 61_000, stripe: HIGH }]);
  assert.ok(moves.nextAtMs <= 61_000);
  assert.deepEqual(report(61_000, []), { sinceMs: 61_000, vus: [[]] });
});

test("other threads and agents hear once of every change of the held VUs", () => {
  const moves = agentOf();
  moves.take(1, NOTHING_HELD);
  for (const vus of [[], [[1]], [[1, 3]], [[1, 5]], [[1, 5], [2]], [[1, 5]], [[]]]) {
    moves.take(0, { sinceMs: 1_000, vus });
    assert.deepEqual([moves.newWaitsOf(1), moves.newWaitsOf(1)], [{ fromMs: 2_000, vus }, null]);
    assert.deepEqual([moves.report(), moves.report()], [{ sinceMs: 1_000, vus }, null]);
  }
});

test("a thread waits for other threads and other agents, but not for itself", () => {
  const moves = agentOf({ fromMs: 1_500, vus: [[7]], isRemoved: true });
  moves.take(0, { sinceMs: 2_000, vus: [[1]] });
  assert.deepEqual(moves.waitsOf(0), { fromMs: 1_000, vus: [[7]], isRemoved: true });
  assert.deepEqual(moves.waitsOf(1), { fromMs: 1_500, vus: [[7, 1]], isRemoved: true });
});

test("an agent confirms a change only when its slowest thread has", () => {
  const moves = agentOf();
  moves.take(0, { sinceMs: 2_000, vus: [[2]] });
  assert.deepEqual(moves.report(), { sinceMs: -Infinity, vus: [[2]] });
  for (const sinceMs of [1_000, 2_000]) {
    moves.take(1, { sinceMs, vus: [[3]] });
    assert.deepEqual(moves.report(), { sinceMs, vus: [[2, 3]] });
  }
});

test("a VU that may have moved back stays held until all threads have followed that change", () => {
  const moves = agentOf();
  moves.take(0, { sinceMs: 1_000, vus: [[1]] });
  moves.take(1, { sinceMs: 1_000, vus: [] });
  moves.take(0, { sinceMs: 2_000, vus: [] });
  assert.deepEqual([moves.waitsOf(1).vus, moves.report()], [[[1]], { sinceMs: 1_000, vus: [[1]] }]);
  moves.take(1, { sinceMs: 2_000, vus: [] });
  assert.deepEqual([moves.waitsOf(1).vus, moves.report()], [[], { sinceMs: 2_000, vus: [] }]);
});

test("a thread that has ended holds nothing, even while another is behind", () => {
  const moves = agentOf();
  moves.take(0, { sinceMs: 1_000, vus: [[1]] });
  moves.take(0, NOTHING_HELD);
  assert.deepEqual(moves.waitsOf(1).vus, []);
});
