// Tests which heartbeats and acknowledgements may justify a lease or a takeover.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Acks } from "../../../../node/core/agreement/lease/acks.ts";
import { Heartbeats, showsMajority } from "../../../../node/core/agreement/lease/heartbeats.ts";
import { chainOf, set, viewOf } from "../support.ts";

it("counts an adoption or a death only after the last window in which the member may have renewed a lease", () => {
  const chain = chainOf(viewOf("abcde"), ["e", "", 10]);
  const acks = new Acks(chain);
  assert.deepEqual(chain.oldest.idsOf(acks.movedOn(chain.oldest, 13)), []);
  acks.noteDead("b", 12);
  assert.deepEqual(
    [12, 13].map((window) => chain.oldest.idsOf(acks.movedOn(chain.oldest, window))),
    [[], ["b"]],
  );
  assert.deepEqual([acks.noteDead("b", 20), acks.noteDead("x", 12)], [false, false]);
  acks.note(chain.current, set(chain.current, "a"), 12);
  acks.noteReported("e", 2, 12);
  acks.prune();
  assert.deepEqual(
    [..."abe"].map((id) => acks.of(id, 12)),
    [0, 0, 0],
  );
  assert.deepEqual(
    [..."abe"].map((id) => acks.of(id, 13)),
    [2, Infinity, 2],
  );
});

it("tells a newcomer the window of the latest adoption, in whatever order they arrived", () => {
  const view = viewOf("abc");
  const acks = new Acks(chainOf(view));
  acks.note(view, set(view, "a"), 14);
  acks.note(view, set(view, "b"), 11);
  assert.equal(acks.all()[0].byWindow, 14);
});

it("credits a long lease or a shortage of CPU only to the members that declared it, also when it relays them", () => {
  const view = viewOf("abcd");
  const [own, peer] = [new Heartbeats(), new Heartbeats()];
  const nobody = set(view, "");
  [{ grantsLongLease: true }, {}, { slowdown: 2 }].forEach((terms, position) =>
    own.set(view, 5, nobody, position, terms),
  );
  own.set(view, 5, set(view, "a"), 3, { grantsLongLease: true });
  for (const heartbeat of own.takeUpdates()) peer.merge(heartbeat, view);
  assert.deepEqual(view.idsOf(peer.presentFor(0, view, 5, true)), ["a"]);
  assert.deepEqual(view.idsOf(peer.presentIn(view, 5, 6, true)), ["c"]);
});

it("adds heartbeats up to a majority only within one view and one window", () => {
  const chain = chainOf(viewOf("abc"), ["", "", 0]);
  const of = (id, more) => ({ view: 1, window: 5, present: set(chain.current, id), ...more });
  assert.deepEqual(
    [{}, { view: 2 }, { window: 6 }].map((more) => showsMajority(chain, [of("a"), of("b", more)])),
    [true, false, false],
  );
});
