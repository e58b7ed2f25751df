// These tests check which members may open a ballot: all for a settled change or a loss, and only a few for a change
// that keeps changing.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Proposal, Proposer } from "../../../../node/core/agreement/consensus/proposer.ts";
import { Slowdown } from "../../../../node/core/agreement/failure-detector/slowdown.ts";
import type { Bitset } from "../../../../node/core/frame.ts";
import { OPENING_CYCLE_WINDOWS, STABLE_MS, startOf, UNSTABLE_MS } from "../../../../node/core/limits.ts";
import { EMPTY_BITSET } from "../../../../node/core/view/bitset.ts";
import { viewRequestsOf } from "../local-swarm.ts";
import { idsOf, set, viewOf } from "../support.ts";

const W = 100;
const MEMBERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const VIEW = viewOf(MEMBERS, { fromWindow: W });

interface When {
  /** Join requests keep arriving for this many windows beyond `UNSTABLE_MS`. */
  readonly windows?: number;
  readonly excluded?: Bitset;
  readonly laterMs?: number;
  readonly slowdown?: number;
}

/** Returns the proposal of the member at position `self` after a continuous stream of join requests. */
function proposal(self: number, { windows = 0, excluded = EMPTY_BITSET, laterMs = 0, slowdown = 1 }: When): Proposal {
  const requests = { joining: "", leaving: "" };
  const proposer = new Proposer(viewRequestsOf(requests));
  const endMs = startOf(W + windows) + UNSTABLE_MS;
  for (let ms = startOf(W); ms <= endMs; ms += STABLE_MS / 2) {
    requests.joining += String.fromCodePoint(0x4e00 + (ms - startOf(W)) / (STABLE_MS / 2));
    proposer.review();
    proposer.propose(VIEW, self, excluded, ms);
  }
  const scale = new Slowdown();
  scale.hear(slowdown, 0);
  return proposer.propose(VIEW, self, excluded, endMs + laterMs, scale);
}

/** Returns the positions of all members that may open a ballot. */
function openers(when: When): number[] {
  return VIEW.members.map((_, position) => position).filter((position) => proposal(position, when).mayOpen);
}

describe("a ballot for a ready candidate may be opened", () => {
  it("by every member once the candidate has settled", () => {
    assert.equal(openers({ laterMs: STABLE_MS }).length, VIEW.size);
  });

  it("by one member while agents keep joining, by up to twice as many in each next window, then by one again", () => {
    const counts = Array.from({ length: 2 * OPENING_CYCLE_WINDOWS }, (_, windows) => openers({ windows }).length);
    counts.forEach((count, windows) => {
      const max = 2 ** (windows % OPENING_CYCLE_WINDOWS);
      assert.ok(count >= Math.ceil(max / 2) && count <= max, `${counts}`);
    });
  });

  it("by few members if a settled candidate admits many agents, or several while CPU is short", () => {
    assert.equal(openers({ windows: OPENING_CYCLE_WINDOWS - 1, laterMs: STABLE_MS }).length, 1);
    assert.equal(openers({ slowdown: 4, laterMs: STABLE_MS }).length, 1);
  });

  it("by a different member in each cycle", () => {
    const first = [0, 1, 2, 3, 4].map((round) => openers({ windows: round * OPENING_CYCLE_WINDOWS })[0]);
    assert.ok(new Set(first).size >= 4, first.join());
  });

  it("by every member if members are lost, and then it only removes those", () => {
    const excluded = set(VIEW, "Bc");
    assert.equal(openers({ excluded }).length, VIEW.size);
    const { wanted } = proposal(0, { excluded });
    assert.equal(idsOf(VIEW, wanted!.removed), "Bc");
    assert.deepEqual(wanted!.added, []);
  });

  it("for losses and joins together once the candidate has settled", () => {
    const { wanted } = proposal(0, { excluded: set(VIEW, "Bc"), laterMs: STABLE_MS });
    assert.equal(idsOf(VIEW, wanted!.removed), "Bc");
    assert.ok(wanted!.added.length > UNSTABLE_MS / STABLE_MS);
  });

  it("only by members", () => {
    assert.deepEqual(proposal(-1, { laterMs: STABLE_MS }), { wanted: null, mayOpen: false });
  });
});
