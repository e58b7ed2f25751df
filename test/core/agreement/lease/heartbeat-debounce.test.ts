// When a roll call is answered: at once in quiet times, else once the news of losses has settled, and within its window in any case.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { HeartbeatDebounce } from "../../../../node/core/agreement/lease/heartbeat-debounce.ts";
import { STABLE_MS, startOf, UNSTABLE_MS, WINDOW_MS } from "../../../../node/core/limits.ts";
import { listed } from "../../../../node/core/view/bitset.ts";
import { agreementOf, W } from "../local-swarm.ts";
import { suspicion, idsOf, viewOf } from "../support.ts";

const AT = startOf(W);

describe("a roll call is answered", () => {
  const rows: readonly [string, readonly number[], number][] = [
    ["at its start if nothing was heard", [], AT],
    ["at its start if what was heard has settled", [AT - STABLE_MS], AT],
    ["once what was heard just before has settled", [AT - 10], AT - 10 + STABLE_MS],
    ["once what was heard last has settled", [AT - 10, AT + 50], AT + 50 + STABLE_MS],
    ["while more is heard all the time, too", [AT + UNSTABLE_MS - 10], AT + UNSTABLE_MS],
  ];
  for (const [name, heardMs, expected] of rows) {
    it(name, () => {
      const opinion = new HeartbeatDebounce();
      opinion.isAsked(W);
      for (const ms of heardMs) opinion.mayChange(ms);
      // What is due earlier is due at the start, since nobody asks before.
      assert.equal(Math.max(AT, opinion.dueMs()), expected);
    });
  }

  it("within its own window", () => assert.ok(UNSTABLE_MS < WINDOW_MS));

  it("once", () => {
    const opinion = new HeartbeatDebounce();
    assert.equal(opinion.dueMs(), Infinity);
    opinion.isAsked(W);
    opinion.isAsked(null);
    assert.equal(opinion.dueMs(), Infinity);
  });
});

describe("a member that hears of a loss", () => {
  it("answers once it has heard what the others say as well", () => {
    const view = viewOf("abcdef", { fromWindow: W - 100 });
    const a = agreementOf("a", view, AT - 10);
    const answers = () =>
      (a.takeNews().heartbeats ?? [])
        .filter(({ window }) => window === W)
        .map(({ excluded }) => idsOf(view, listed(excluded)));
    const hear = (ids: string, atMs: number) =>
      a.take({ suspicions: [...ids].map((id) => suspicion(view, "f", id, "closed")) }, atMs);
    hear("b", AT - 10);
    a.turn(AT, AT);
    assert.deepEqual(answers(), []);
    hear("cde", AT + 20);
    a.turn(AT + 50, AT + 50);
    assert.deepEqual(answers(), []);
    assert.ok(a.nextMs() <= AT + 20 + STABLE_MS);
    a.turn(AT + 20 + STABLE_MS, AT + 20 + STABLE_MS);
    assert.deepEqual(answers(), ["f"]);
  });
});
