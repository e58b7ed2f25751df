// These tests cover the candidate view change: what it contains, when it takes effect, and when it is ready for a vote.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  candidateOf,
  CandidateDebounce,
  type ViewRequests,
} from "../../../../node/core/agreement/consensus/candidate.ts";
import type { ViewChange } from "../../../../node/core/frame.ts";
import { ACTIVATION_WINDOWS, LOSS_ACTIVATION_WINDOWS, STABLE_MS, UNSTABLE_MS } from "../../../../node/core/limits.ts";
import { EMPTY_BITSET } from "../../../../node/core/view/bitset.ts";
import { NOW } from "../../support.ts";
import { change, idsOf, set, viewMember, viewOf } from "../support.ts";

const W = 100;
const VIEW = viewOf("abcde", { fromWindow: W });

function requestsOf(joining: string, leaving: string, weights: Record<string, number> = {}): ViewRequests {
  return {
    areNone: () => joining === "" && leaving === "" && Object.keys(weights).length === 0,
    wantsIn: ({ id }) => joining.includes(id),
    joiners: () => [...joining].map((id) => viewMember(id, { fromWindow: -1 })),
    isLeaving: (id) => leaving.includes(id),
    weightOf: ({ id, weight }) => weights[id] ?? weight,
  };
}

/** Formats a change as `-removed +added ~reweighed @from`, where `from` is counted in windows after W. */
function text(of: ViewChange | null): string | null {
  if (of === null) return null;
  const reweighed = of.reweighed.map(({ position, weight }) => `${VIEW.members[position]!.id}${weight}`);
  return `-${idsOf(VIEW, of.removed)} +${of.added.map(({ id }) => id).join("")} ~${reweighed.join()} @${of.fromWindow - W}`;
}

describe("the candidate change", () => {
  const some = requestsOf("xy", "b", { c: 5 });
  const rows: readonly [string, string, number, ViewRequests, string | null][] = [
    ["is null without requests or excluded members", "", W, requestsOf("", ""), null],
    ["contains joins, leaves and weight changes", "", W, some, `-b +xy ~c5 @${ACTIVATION_WINDOWS}`],
    ["removes excluded members", "de", W, requestsOf("", ""), `-de + ~ @${LOSS_ACTIVATION_WINDOWS}`],
    ["combines requests and excluded members", "de", W, some, `-bde +xy ~c5 @${ACTIVATION_WINDOWS}`],
    [
      "removes a member only once if it is both leaving and excluded",
      "b",
      W,
      requestsOf("", "b"),
      `-b + ~ @${LOSS_ACTIVATION_WINDOWS}`,
    ],
    [
      "does not reweigh a member that it removes",
      "c",
      W,
      requestsOf("", "", { c: 5 }),
      `-c + ~ @${LOSS_ACTIVATION_WINDOWS}`,
    ],
    ["is null until the previous change has taken effect", "", W - 1, some, null],
    [
      "removes only excluded members until the previous change has taken effect",
      "de",
      W - 1,
      some,
      `-de + ~ @${LOSS_ACTIVATION_WINDOWS - 1}`,
    ],
    [
      "takes effect later if members must release shares to a newcomer",
      "e",
      W,
      requestsOf("x", ""),
      `-e +x ~ @${ACTIVATION_WINDOWS}`,
    ],
    [
      "takes effect later if a leaver must hand over its share",
      "e",
      W,
      requestsOf("", "a"),
      `-ae + ~ @${ACTIVATION_WINDOWS}`,
    ],
    ["takes effect later if weights change", "", W, requestsOf("", "", { a: 2 }), `- + ~a2 @${ACTIVATION_WINDOWS}`],
  ];
  for (const [name, excluded, window, of, expected] of rows) {
    it(name, () => {
      assert.equal(text(candidateOf(VIEW, excluded === "" ? EMPTY_BITSET : set(VIEW, excluded), window, of)), expected);
    });
  }

  it("is applicable to the view", () => {
    const candidate = candidateOf(VIEW, set(VIEW, "de"), W, requestsOf("xy", "b", { a: 2, c: 5 }))!;
    assert.equal(VIEW.isApplicable(candidate), true);
    assert.deepEqual(
      candidate.added.map(({ fromWindow }) => fromWindow),
      [candidate.fromWindow, candidate.fromWindow],
      "newcomers start in the view's first window",
    );
  });
});

describe("the candidate debounce", () => {
  const without = (id: string, fromWindow = 0) => change(VIEW, id, "", { fromWindow });
  const isReady = (debounce: CandidateDebounce, candidate: ViewChange | null, laterMs: number) =>
    debounce.ready(candidate, NOW + laterMs) !== null;

  it("releases a candidate that has been stable for `STABLE_MS`", () => {
    const debounce = new CandidateDebounce();
    assert.deepEqual(
      [0, STABLE_MS - 1, STABLE_MS].map((ms) => isReady(debounce, without("e"), ms)),
      [false, false, true],
    );
  });

  it("ignores a change of `fromWindow` and returns the newest candidate", () => {
    const debounce = new CandidateDebounce();
    debounce.ready(without("e", 4), NOW);
    assert.equal(debounce.ready(without("e", 5), NOW + STABLE_MS)?.fromWindow, 5);
  });

  it("waits again when the candidate changes", () => {
    const debounce = new CandidateDebounce();
    debounce.ready(without("e"), NOW);
    assert.equal(isReady(debounce, without("de"), STABLE_MS), false);
    assert.equal(isReady(debounce, without("de"), 2 * STABLE_MS), true);
  });

  it("releases a candidate after `UNSTABLE_MS` even if it keeps changing", () => {
    const debounce = new CandidateDebounce();
    for (let ms = 0; ms < UNSTABLE_MS; ms += STABLE_MS / 2) {
      assert.equal(isReady(debounce, without(ms % STABLE_MS === 0 ? "d" : "e"), ms), false);
    }
    assert.equal(isReady(debounce, without("de"), UNSTABLE_MS), true);
  });

  it("starts again after the candidate was withdrawn", () => {
    const debounce = new CandidateDebounce();
    debounce.ready(without("e"), NOW);
    assert.equal(isReady(debounce, null, 50), false);
    assert.equal(isReady(debounce, without("e"), STABLE_MS), false);
    assert.equal(isReady(debounce, without("e"), 2 * STABLE_MS), true);
  });

  it("reports in advance when the candidate will be ready", () => {
    const debounce = new CandidateDebounce();
    assert.equal(debounce.nextMs(NOW), Infinity);
    debounce.ready(without("e"), NOW);
    assert.equal(debounce.nextMs(NOW), NOW + STABLE_MS);
    assert.equal(debounce.nextMs(NOW + STABLE_MS - 1), NOW + STABLE_MS);
    assert.equal(debounce.nextMs(NOW + STABLE_MS), Infinity);
  });

  it("schedules another turn for when an unstable candidate settles", () => {
    const debounce = new CandidateDebounce();
    let ms = 0;
    for (; ms < UNSTABLE_MS; ms += STABLE_MS / 2) debounce.ready(without(ms % STABLE_MS === 0 ? "d" : "e"), NOW + ms);
    assert.equal(isReady(debounce, without("de"), ms), true);
    assert.deepEqual(
      [0, STABLE_MS].map((laterMs) => debounce.isSettled(NOW + ms + laterMs)),
      [false, true],
    );
    assert.deepEqual(
      [0, STABLE_MS].map((laterMs) => debounce.nextMs(NOW + ms + laterMs)),
      [NOW + ms + STABLE_MS, Infinity],
    );
  });
});
