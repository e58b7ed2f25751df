// Tests when `ViewWatch` sees agreement: all agents must have the same members, and none may end with an older view.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { AdoptedView } from "../../../sim/agent/inspect.ts";
import { ViewWatch } from "../../../sim/checks/view-watch.ts";
import type { World } from "../../../sim/world/world.ts";

const BOTH = ["a", "b"];
const ONE_MORE = ["a", "b", "c"];

function view(number: number, members: readonly string[] = BOTH): AdoptedView {
  return { lineage: "l", number, members };
}

/** Returns a `ViewWatch` that has seen the given pairs of views at agents a and b, one pair per second. */
function watched(...seen: readonly (readonly [AdoptedView, AdoptedView])[]): ViewWatch {
  const world = { elapsedMs: 0, running: () => agents };
  const agents = BOTH.map((id, index) => {
    const machine = { handle: () => [], view: () => seen[world.elapsedMs / 1000]![index] };
    return { index, id, isStalled: false, clock: { at: (ms: number) => ms }, engine: { offsetMs: 0 }, machine };
  });
  const watch = new ViewWatch(world as unknown as World);
  for (; world.elapsedMs < 1000 * seen.length; world.elapsedMs += 1000) watch.poll();
  return watch;
}

describe("agreement on the view", () => {
  it("holds while all agents have the same members, even during a change of weights", () => {
    assert.equal(watched([view(1), view(1)], [view(2), view(1)], [view(2), view(2)]).settledAfterMs(0), 0);
  });

  it("is lost while one agent has a different member list", () => {
    assert.equal(watched([view(1), view(1)], [view(2, ONE_MORE), view(1)], [view(3), view(3)]).settledAfterMs(0), 2000);
  });

  it("is not reached if an agent ends with an older view, even one with the same members", () => {
    assert.equal(watched([view(1), view(1)], [view(2), view(1)]).settledAfterMs(0), Number.POSITIVE_INFINITY);
  });

  it("has a fork if two views with the same number differ", () => {
    assert.equal(watched([view(1), view(1, ONE_MORE)]).forks.length, 1);
  });
});
