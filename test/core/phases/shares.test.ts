// Tests how the members that are ready divide a run among themselves.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { windowOf } from "../../../node/core/limits.ts";
import { segmentsWithout } from "../../../node/core/phases/shares.ts";
import { firstIncarnation } from "../../../node/core/view/levels.ts";
import { AgreedView } from "../../../node/core/view/view.ts";
import { stripeAt } from "../../../node/plan/schedule/schedule.ts";
import { CIRCLE, WHOLE_CIRCLE } from "../../../node/plan/schedule/stripe.ts";
import { NOW } from "../support.ts";

const ONE_ZONE = { stripes: new Map([["all", WHOLE_CIRCLE]]), zoneOf: () => "all" };

function view(number, fromMs, ids) {
  const members = [...ids].map((id) => ({ id, incarnation: firstIncarnation(3), weight: 100, fromWindow: 0 }));
  return AgreedView.of({ number, fromWindow: windowOf(fromMs), members });
}

/** Returns a member's part of the rate at each time. `holders` still have their stripes of the first view. */
function parts(self, views, absences, times, { holders = [], readyFromMs = -Infinity } = {}) {
  const steps = views.map((one, i) => ({
    fromMs: one.fromWindow * 500,
    view: one,
    followed: one,
    holders: i === 0 ? [] : holders.map((id) => ({ id, view: views[0] })),
  }));
  const agreement = {
    segments: () => steps.map((step) => ({ fromMs: step.fromMs, stripe: step.view.stripeOf(self) })),
    steps: () => steps,
  };
  const segments = segmentsWithout(absences, self, readyFromMs, agreement, NOW - 2000, ONE_ZONE);
  return times.map((atMs) => Math.round((100 * stripeAt(segments, NOW + atMs).width) / CIRCLE));
}

const absent = (member, untilMs = Infinity) => ({ member, fromMs: 0, untilMs });
const OLD = NOW - 60_000;

describe("the shares of a run", () => {
  it("leave out an absent member until the instant at which all of them take it back", () => {
    const of = (self) => parts(self, [view(1, OLD, "abc")], [absent("b", NOW + 5000)], [4999, 5000]);
    assert.deepEqual([..."abc"].map(of), [
      [50, 33],
      [0, 33],
      [50, 33],
    ]);
  });

  it("give a member nothing from before it was ready", () => {
    assert.deepEqual(parts("a", [view(1, OLD, "ab")], [], [-60_000, -1, 0], { readyFromMs: NOW }), [0, 0, 50]);
  });

  it("grow at once when the agreement has waited for the lost member's lease", () => {
    assert.deepEqual(parts("a", [view(1, OLD, "abc"), view(2, NOW, "ac")], [absent("c")], [-1, 0]), [50, 100]);
  });

  it("wait for a lost member that an absent one replaces, which leaves the plain shares as they were", () => {
    const views = [view(1, OLD, "ab"), view(2, NOW, "ac")];
    assert.deepEqual(
      [["b"], []].map((holders) => parts("a", views, [absent("c")], [0], { holders })),
      [[50], [100]],
    );
  });

  it("shrink at once if a ready member replaces absent ones, although the plain share is yet to grow", () => {
    const views = [view(1, OLD, "acd"), view(2, NOW, "ab")];
    assert.deepEqual(parts("a", views, [absent("c"), absent("d")], [-1, 0], { holders: ["c", "d"] }), [100, 50]);
  });
});
