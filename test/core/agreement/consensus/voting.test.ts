// These tests check which changes from other members an agent votes for, and when it evaluates new input.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Agreement } from "../../../../node/core/agreement/agreement.ts";
import type { Suspicion, ViewChange } from "../../../../node/core/frame.ts";
import { ACTIVATION_WINDOWS, STABLE_MS, startOf } from "../../../../node/core/limits.ts";
import { has } from "../../../../node/core/view/bitset.ts";
import { agreementOf, W } from "../local-swarm.ts";
import { change, commitOf, set, viewMember, viewOf } from "../support.ts";

describe("an agent votes for another member's change", () => {
  const view = viewOf("abcdef", { fromWindow: 0 });
  const nowMs = startOf(W) + 1;
  const fromWindow = W + ACTIVATION_WINDOWS;

  /** Returns true if agent a, which knows x's join request, votes for a change that b has proposed. */
  function joins(open: ViewChange, prepare: (a: Agreement) => void, leaving = ""): boolean {
    const a = agreementOf("a", view, nowMs, { joining: "x", leaving });
    prepare(a);
    a.turn(nowMs, nowMs);
    a.take({ ballots: [{ view: 1, ballot: W, change: open, votes: set(view, "b"), locks: set(view, "") }] }, nowMs);
    a.turn(nowMs + STABLE_MS, nowMs + STABLE_MS);
    const sent = a.takeUpdates().ballots!.find((ballot) => ballot.change === open)!;
    return has(sent.votes, 0);
  }
  const suspect = (target: string, observers: string) => (a: Agreement) => {
    const suspicions = [...observers].map((id): Suspicion => {
      return { view: 1, target: view.positionOf(target), observer: view.positionOf(id), version: 1, kind: "silent" };
    });
    a.take({ suspicions }, nowMs);
  };
  const nothing = () => {};
  const rows: readonly [string, ViewChange, (a: Agreement) => void, string, boolean][] = [
    ["that adds an agent that asked to join", change(view, "", "x", { fromWindow }), nothing, "", true],
    ["that adds an unknown agent", change(view, "", "y", { fromWindow }), nothing, "", false],
    [
      "that adds an agent with a different incarnation",
      change(view, "", "", { fromWindow, added: [viewMember("x", { incarnation: 2 })] }),
      nothing,
      "",
      false,
    ],
    ["that removes a healthy member", change(view, "f", "x", { fromWindow }), nothing, "", false],
    ["that removes a leaving member", change(view, "f", "", { fromWindow }), nothing, "f", true],
    [
      "that removes a member suspected by one observer",
      change(view, "f", "", { fromWindow }),
      suspect("f", "b"),
      "",
      true,
    ],
    ["that removes an excluded member", change(view, "f", "", { fromWindow }), suspect("f", "abcde"), "", true],
    ["that keeps an excluded member", change(view, "", "x", { fromWindow }), suspect("f", "abcde"), "", false],
  ];
  for (const [name, open, prepare, leaving, expected] of rows) {
    it(`${name}: ${expected ? "yes" : "no"}`, () => assert.equal(joins(open, prepare, leaving), expected));
  }
});

describe("new input", () => {
  const view = viewOf("abcd", { fromWindow: 0 });
  const nowMs = startOf(W) + 1;
  const later = nowMs + STABLE_MS;
  const suspicions = [...view.neighboursOf(3)].map((observer): Suspicion => {
    return { view: 1, target: 3, observer, version: 1, kind: "silent" };
  });

  it("is evaluated only when the agent is about to send a frame", () => {
    const a = agreementOf("a", view, nowMs);
    a.take({ suspicions }, nowMs);
    a.takeUpdates();
    assert.equal(a.turn(nowMs, nowMs, 0, false), false);
    assert.equal(a.isUndecided(), true);
    a.turn(nowMs, nowMs);
    assert.equal(a.isUndecided(), false);
    a.turn(later, later);
    assert.equal(a.takeUpdates().ballots?.length, 1);
  });

  it("changes the shares at once if it is a commit", () => {
    const a = agreementOf("a", view, nowMs);
    const nextMs = startOf(W + 1);
    a.turn(nextMs, nextMs);
    assert.equal(a.followed(nextMs), view);
    a.take({ commits: [commitOf(view, change(view, "", "x", { fromWindow: W }))] }, nextMs);
    assert.equal(a.turn(nextMs, nextMs, 0, false), true);
    assert.equal(a.followed(nextMs), a.view);
  });
});
