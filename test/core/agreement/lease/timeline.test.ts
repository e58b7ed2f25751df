// These tests check that a member moves to a view when it takes effect, and leaves out what others may still use.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Timeline } from "../../../../node/core/agreement/lease/timeline.ts";
import { PAST_SHARES_MS, startOf } from "../../../../node/core/limits.ts";
import { AgreedView } from "../../../../node/core/view/view.ts";
import { stripeAt } from "../../../../node/plan/schedule/schedule.ts";
import { CIRCLE } from "../../../../node/plan/schedule/stripe.ts";
import { forSeeds } from "../../../support/random.ts";

const W = 1000;
const released = () => [];
const heldBy = (ids, view) => () => [...ids].map((id) => ({ id, view }));
/** Returns a time 100 ms into the window. */
const mid = (window) => startOf(window) + 100;

function viewOf(ids, number, fromWindow) {
  const members = [...ids].map((id) => ({ id, incarnation: 1, weight: 100, fromWindow: 0 }));
  return AgreedView.of({ number, fromWindow, members });
}

/** Returns the timeline of a member that has followed `first` for a while. */
function following(self, first) {
  const timeline = new Timeline(self);
  timeline.plan([first], mid(W - 3), released);
  return timeline;
}

/** Returns the ends of the stripe at each instant, in twelfths of the circle. */
function twelfths(timeline, ...instants) {
  return instants.map((atMs) => {
    const { low, width } = stripeAt(timeline.segments(), atMs);
    return width === 0 ? "none" : [low, low + width].map((end) => Math.round((12 * end) / CIRCLE)).join("-");
  });
}

const four = viewOf("abcd", 1, W);
const three = viewOf("acd", 2, W + 10);
const T = startOf(W + 10);

describe("a new view", () => {
  it("is planned in advance for the time at which it takes effect", () => {
    const timeline = following("c", four);
    timeline.plan([four, three], mid(W + 7), released);
    assert.deepEqual(twelfths(timeline, T - 1, T), ["6-9", "4-8"]);
    assert.deepEqual([timeline.nextMs(mid(W + 7)), timeline.keptSinceMs], [T, -Infinity]);
  });

  it("applies at once if it is learnt late, and the share before that is in doubt", () => {
    const timeline = following("c", four);
    timeline.plan([four, three], mid(W + 12), released);
    assert.deepEqual(twelfths(timeline, mid(W + 12) - 1, mid(W + 12)), ["6-9", "4-8"]);
    assert.equal(timeline.keptSinceMs, mid(W + 12));
  });

  it("leaves out a holder's old stripe until the window in which it is released", () => {
    const timeline = following("c", four);
    const holders = (_, window) => (window < W + 13 ? heldBy("b", four)() : []);
    for (const window of [W + 9, W + 12]) timeline.plan([four, three], mid(window), holders);
    assert.deepEqual(twelfths(timeline, startOf(W + 13) - 1, startOf(W + 13)), ["6-8", "4-8"]);
    assert.deepEqual([timeline.at(mid(W + 12)).followed, timeline.at(mid(W + 13)).followed], [four, three]);
    assert.equal(timeline.keptSinceMs, -Infinity);
  });

  it("ends the share of a member that it removes, even while others still hold their stripes", () => {
    const timeline = following("b", four);
    timeline.plan([four, three], mid(W + 7), heldBy("acd", four));
    assert.deepEqual(twelfths(timeline, T - 1, T), ["3-6", "none"]);
  });

  it("is kept if swarm time jumps back to before it", () => {
    const timeline = following("c", four);
    for (const window of [W + 20, W + 30, W - 5]) timeline.plan([four, three], mid(window), released);
    assert.equal(timeline.at(mid(W - 5)).view, three);
  });
});

it("no two members have the same position, whichever of them know the new view and whatever they have heard", () => {
  forSeeds(300, (random) => {
    const some = () => [..."abcdefgh"].filter((id) => id === "e" || random.next() < 0.7).join("");
    const [older, newer] = [viewOf(some(), 1, W), viewOf(some(), 2, W + 10)];
    const knowing = some();
    const stripes = [..."abcdefgh"].map((self) => {
      const timeline = following(self, older);
      const unheard = older.ids.filter((id) => id !== self && (!knowing.includes(id) || random.next() < 0.2));
      if (knowing.includes(self)) timeline.plan([older, newer], mid(W + 8), heldBy(unheard, older));
      return stripeAt(timeline.segments(), T);
    });
    const inOrder = stripes.filter(({ width }) => width > 0).sort((a, b) => a.low - b.low);
    assert.ok(inOrder.slice(1).every(({ low }, i) => low >= inOrder[i].low + inOrder[i].width));
  });
});

describe("the segments for the load engine", () => {
  it("keep a past share for exactly `PAST_SHARES_MS`, for arrivals that are handled late", () => {
    const timeline = following("a", four);
    timeline.plan([four], startOf(W) + PAST_SHARES_MS - 1, released);
    assert.deepEqual(twelfths(timeline, startOf(W) - 1, startOf(W)), ["none", "0-3"]);
    timeline.plan([four], startOf(W) + PAST_SHARES_MS, released);
    assert.equal(timeline.segments().length, 1);
  });

  it("are reported as changed only if the plan has changed", () => {
    const timeline = following("a", four);
    assert.equal(timeline.plan([four], mid(W - 2), released), false);
    assert.equal(timeline.plan([four], mid(W + 1), released), false, "only time has passed");
    assert.equal(timeline.plan([four, three], mid(W + 2), released), true);
  });
});
