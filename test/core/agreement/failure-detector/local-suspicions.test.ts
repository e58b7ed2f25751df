// These tests cover the suspicions that an agent raises itself: their targets, their versions and their withdrawal.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LocalSuspicions } from "../../../../node/core/agreement/failure-detector/failure-detector.ts";
import { Chain } from "../../../../node/core/view/chain.ts";
import { change, commitOf, viewOf } from "../support.ts";

describe("a local suspicion", () => {
  const view = viewOf("abc");

  it("names observer and target by position, with a rising version that starts from the clock", () => {
    const local = new LocalSuspicions("b", new Chain(view), 5000.7);
    assert.deepEqual(local.suspect("c", "silent"), { view: 1, target: 2, observer: 1, version: 5001, kind: "silent" });
    assert.equal(local.suspect("c", "closed")!.version, 5002);
  });

  it("is withdrawn once, and only if it was raised", () => {
    const local = new LocalSuspicions("b", new Chain(view), 0);
    assert.equal(local.withdraw("c"), null);
    local.suspect("c", "closed");
    assert.equal(local.withdraw("a"), null);
    assert.equal(local.withdraw("c")!.kind, "none");
    assert.equal(local.withdraw("c"), null);
  });

  it("is not raised against an agent that is observed in no view", () => {
    assert.equal(new LocalSuspicions("b", new Chain(view), 0).suspect("x", "silent"), null);
    assert.equal(new LocalSuspicions("x", new Chain(view), 0).suspect("b", "silent"), null);
  });

  it("refers to the newest view in which the target is observed, even if the target has been removed", () => {
    const chain = new Chain(view);
    chain.adopt(commitOf(view, change(view, "c")));
    assert.equal(new LocalSuspicions("b", chain, 0).suspect("c", "silent")!.view, 1);
    assert.equal(new LocalSuspicions("b", chain, 0).suspect("a", "silent")!.view, 2);
  });
});
