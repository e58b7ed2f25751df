// These tests check that a share shrinks as soon as a view takes effect, and grows only at the start of a window and
// when allowed.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Timeline } from "../../../../node/core/agreement/lease/timeline.ts";
import { PAST_SHARES_MS, startOf } from "../../../../node/core/limits.ts";
import type { AgreedView } from "../../../../node/core/view/view.ts";
import { CIRCLE } from "../../../../node/plan/schedule/stripe.ts";
import { viewOf } from "../support.ts";

const NEVER = Number.POSITIVE_INFINITY;
const W = 1000;
const yes = () => true;
const no = () => false;
const half = viewOf("ab", { number: 1, fromWindow: W });
const third = viewOf("abc", { number: 2, fromWindow: W + 10 });
const all = viewOf("a", { number: 3, fromWindow: W + 20 });
const without = viewOf("bc", { number: 3, fromWindow: W + 20 });
/** Returns a time 100 ms into the window. */
const mid = (window: number) => startOf(window) + 100;

/** Returns agent a's timeline after it has been planned once in each of the given windows. */
function planned(
  views: readonly AgreedView[],
  windows: readonly number[],
  mayGrow: (view: AgreedView, window: number) => boolean,
): Timeline {
  const timeline = new Timeline("a");
  for (const window of windows) timeline.plan(views, mid(window), mayGrow);
  return timeline;
}

const numbers = (timeline: Timeline, ...instants: number[]) => instants.map((ms) => timeline.at(ms)?.number ?? 0);

it("the timeline keeps its view if swarm time jumps back to before its first step", () => {
  const timeline = planned([half], [W + 20, W + 30], yes);
  timeline.plan([half], mid(W - 5), yes);
  assert.deepEqual(numbers(timeline, mid(W - 5), mid(W + 30)), [1, 1]);
});

describe("growth of a share", () => {
  it("is planned in advance for the time at which the view takes effect", () => {
    const timeline = planned([half], [W - 3], yes);
    assert.deepEqual(numbers(timeline, startOf(W) - 1, startOf(W)), [0, 1]);
    assert.deepEqual([timeline.nextMs(mid(W - 3)), timeline.nextMs(startOf(W))], [startOf(W), NEVER]);
  });

  it("waits for the start of the next window if the view is already in effect", () => {
    const timeline = planned([half], [W + 2], yes);
    assert.deepEqual(numbers(timeline, mid(W + 2), startOf(W + 3) - 1, startOf(W + 3)), [0, 0, 1]);
  });

  it("is checked for the window in which it would happen", () => {
    const asked: string[] = [];
    planned([half], [W - 3], (view, window) => asked.push(`${view.number}/${window - W}`) === 0);
    planned([half], [W + 2], (view, window) => asked.push(`${view.number}/${window - W}`) === 0);
    assert.deepEqual(asked, ["1/0", "1/3"]);
  });

  it("is postponed until it is allowed", () => {
    const timeline = planned([half], [W + 2, W + 3, W + 4], (_, window) => window >= W + 5);
    assert.deepEqual(numbers(timeline, startOf(W + 4), startOf(W + 5) - 1, startOf(W + 5)), [0, 0, 1]);
  });

  it("skips to the newest view that is in effect", () => {
    const timeline = planned([half, third], [W + 12], yes);
    assert.deepEqual(numbers(timeline, mid(W + 12), startOf(W + 13)), [0, 2]);
  });

  describe("uses an older view while the newest is not allowed", () => {
    const quarter = viewOf("abcd", { number: 1, fromWindow: W });
    const rows: readonly [string, AgreedView, number][] = [
      ["if the newest view gives the agent at least as much", viewOf("ab", { number: 3, fromWindow: W + 10 }), 2],
      ["unless the newest view gives the agent less", viewOf("abcde", { number: 3, fromWindow: W + 10 }), 3],
    ];
    for (const [name, newest, followed] of rows) {
      it(name, () => {
        const timeline = planned([quarter], [W - 3], yes);
        timeline.plan([quarter, third, newest], mid(W + 9), ({ number }) => number === 2);
        assert.deepEqual(numbers(timeline, startOf(W + 10)), [followed]);
      });
    }

    it("even if rounding makes its share one unit smaller in the newest view", () => {
      const timeline = planned([viewOf("abcdefgh", { number: 1, fromWindow: W })], [W - 3], yes);
      const [before, newest] = [
        viewOf("abcdefg", { number: 2, fromWindow: W }),
        viewOf("0abcdef", { number: 3, fromWindow: W }),
      ];
      assert.equal(before.stripeOf("a").width, newest.stripeOf("a").width + 1);
      timeline.plan([before, newest], mid(W + 9), ({ number }) => number === 2);
      assert.deepEqual(numbers(timeline, startOf(W + 10)), [2]);
    });

    it("unless a view in between gives the agent less", () => {
      const timeline = planned([viewOf("abcdef", { number: 1, fromWindow: W })], [W - 3], yes);
      const views = [
        ["ab", 2],
        ["abcde", 3],
        ["abc", 4],
      ] as const;
      timeline.plan(
        views.map(([ids, number]) => viewOf(ids, { number, fromWindow: W + 10 })),
        mid(W + 9),
        ({ number }) => number === 2,
      );
      assert.deepEqual(numbers(timeline, startOf(W + 10)), [1]);
    });
  });

  it("happens at once for the only member of a view", () => {
    const alone = viewOf("a", { fromWindow: W });
    const timeline = planned([alone], [W], yes);
    assert.deepEqual(numbers(timeline, mid(W) - 1, mid(W)), [0, 1]);
  });

  it("is cancelled if it is no longer allowed before it happens", () => {
    const timeline = planned([half], [W - 3], yes);
    assert.equal(timeline.plan([half], mid(W - 2), no), true);
    assert.deepEqual(numbers(timeline, startOf(W)), [0]);
  });
});

describe("shrinking of a share", () => {
  it("is planned for the time at which the view takes effect, and needs no permission", () => {
    const timeline = planned([half], [W - 3], yes);
    timeline.plan([half, third], mid(W + 8), no);
    assert.deepEqual(numbers(timeline, startOf(W + 10) - 1, startOf(W + 10)), [1, 2]);
  });

  it("happens at once if the view is already in effect", () => {
    const timeline = planned([half], [W - 3], yes);
    timeline.plan([half, third], mid(W + 12), no);
    assert.deepEqual(numbers(timeline, mid(W + 12) - 1, mid(W + 12)), [1, 2]);
  });

  it("goes down to the smallest share of all views that were learnt late", () => {
    const timeline = planned([half], [W - 3], yes);
    timeline.plan([half, third, all], mid(W + 22), no);
    assert.deepEqual(numbers(timeline, mid(W + 22)), [2]);
    timeline.plan([half, third, all], mid(W + 22), yes);
    assert.deepEqual(numbers(timeline, mid(W + 22), startOf(W + 23)), [3, 3]);
  });

  it("goes down to zero in a view that removes the agent", () => {
    const timeline = planned([half], [W - 3], yes);
    timeline.plan([half, third, without], mid(W + 8), no);
    assert.deepEqual(numbers(timeline, startOf(W + 20) - 1, startOf(W + 20)), [2, 3]);
    assert.equal(timeline.segments().at(-1)!.stripe.width, 0);
  });

  it("includes a move to an equally wide stripe, which needs no permission either", () => {
    const other = viewOf("ax", { number: 2, fromWindow: W + 10 });
    const timeline = planned([half], [W - 3], yes);
    timeline.plan([half, other], mid(W + 5), no);
    assert.deepEqual(numbers(timeline, startOf(W + 10)), [2]);
  });
});

describe("a share that first shrinks and then may grow", () => {
  it("is planned with both steps", () => {
    const timeline = planned([half], [W - 3], yes);
    timeline.plan([half, third, all], mid(W + 8), yes);
    assert.deepEqual(numbers(timeline, startOf(W + 10), startOf(W + 20) - 1, startOf(W + 20)), [2, 2, 3]);
    assert.equal(timeline.nextMs(mid(W + 8)), startOf(W + 10));
  });
});

describe("the segments for the load engine", () => {
  it("hold the stripe of each view, and an empty stripe before the first", () => {
    const timeline = planned([half], [W - 3], yes);
    timeline.plan([half, third], mid(W), yes);
    assert.deepEqual(timeline.segments(), [
      { fromMs: Number.NEGATIVE_INFINITY, stripe: { low: 0, width: 0 } },
      { fromMs: startOf(W), stripe: { low: 0, width: CIRCLE / 2 } },
      { fromMs: startOf(W + 10), stripe: third.stripeOf("a") },
    ]);
    assert.deepEqual(new Timeline("a").segments(), [
      { fromMs: Number.NEGATIVE_INFINITY, stripe: { low: 0, width: 0 } },
    ]);
  });

  it("keep a past share for exactly `PAST_SHARES_MS`, for arrivals that are handled late", () => {
    const timeline = planned([half], [W - 3], yes);
    timeline.plan([half], startOf(W) + PAST_SHARES_MS - 1, yes);
    assert.equal(timeline.segments().length, 2);
    timeline.plan([half], startOf(W) + PAST_SHARES_MS, yes);
    assert.deepEqual(
      timeline.segments().map(({ stripe }) => stripe.width),
      [CIRCLE / 2],
    );
  });

  it("are reported as changed only if the plan has changed", () => {
    const timeline = new Timeline("a");
    assert.equal(timeline.plan([half], mid(W - 3), yes), true);
    assert.equal(timeline.plan([half], mid(W - 2), yes), false);
    assert.equal(timeline.plan([half], mid(W + 1), yes), false, "only time has passed");
    assert.equal(timeline.plan([half, third], mid(W + 2), yes), true);
  });
});
