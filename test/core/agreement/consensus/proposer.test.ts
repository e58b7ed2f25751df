// Tests when the view that an agent proposes takes effect.

import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_REQUESTS } from "../../../../node/core/agreement/consensus/candidate.ts";
import { Proposer } from "../../../../node/core/agreement/consensus/proposer.ts";
import { Slowdown } from "../../../../node/core/agreement/failure-detector/slowdown.ts";
import { startOf } from "../../../../node/core/limits.ts";
import { set, viewOf } from "../support.ts";

const WINDOW = 100;
const BUSY = { factor: 2, hasRun: true, excluded: "" };

for (const [what, change, windows] of [
  ["during a run while members are short of CPU", {}, 8],
  ["while no member is short of CPU", { factor: 1 }, 4],
  ["without a run", { hasRun: false }, 4],
  ["that also removes a lost member", { excluded: "d" }, 4],
] as const)
  test(`a leave ${what} takes effect after ${windows} windows`, () => {
    const { factor, hasRun, excluded } = { ...BUSY, ...change };
    const view = viewOf("abcd");
    const slowdown = new Slowdown();
    slowdown.hear(factor, WINDOW);
    const proposer = new Proposer({ ...NO_REQUESTS, areNone: () => false, isLeaving: (id) => id === "b" });
    const propose = (afterMs) =>
      proposer.propose(view, 0, set(view, excluded), startOf(WINDOW) + afterMs, slowdown, hasRun);
    propose(0);
    assert.equal(propose(200).wanted.fromWindow, WINDOW + windows);
  });
