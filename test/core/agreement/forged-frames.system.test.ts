// Checks that no frame trips an assertion, even one from a member, whose votes and heartbeats are trusted.

import assert from "node:assert/strict";
import { it } from "node:test";
import { windowOf } from "../../../node/core/limits.ts";
import { Chain } from "../../../node/core/view/chain.ts";
import { decodeFrame, encodeFrame } from "../../../node/wire/codec.ts";
import { forSeeds } from "../../support/random.ts";
import { LocalSwarm } from "./local-swarm.ts";
import { viewMember } from "./support.ts";

/** Returns a frame that is well-formed, but whose contents are made up. It may forge any member's votes and locks. */
function forged(random, number, nowWindow) {
  const some = (items) => items.filter(() => random.next() < 0.3);
  const bits = () => Uint32Array.of(random.pick([0, 0, 1, 3, 7, 15, random.integer(0, 63)]));
  const view = () => random.pick([number, number, number, number - 1, number + 1]);
  const window = () => nowWindow + random.pick([0, 0, 0, 1, -1, random.integer(-30, 30)]);
  const position = () => random.integer(0, 5);
  const change = () => ({
    fromWindow: window() + 2,
    removed: some([0, 1, 2, 3, 4]),
    added: some([..."axy"]).map((id) => viewMember(id)),
    reweighed: some([0, 3]).map((one) => ({ position: one, weight: random.pick([1, 5000]) })),
  });
  const terms = some([{ slowdown: 64 }, { grantsLongLease: true }]);
  const kind = random.pick(["none", "silent", "closed"]);
  return {
    heartbeats: [Object.assign({ view: view(), window: window(), present: bits(), excluded: bits() }, ...terms)],
    ballots: [{ view: view(), ballot: window(), change: change(), votes: bits(), locks: bits() }],
    commits: some([{ number: view(), ballot: window(), change: change(), locks: bits() }]),
    adoptions: some([{ view: view(), members: bits(), byWindow: window() }]),
    suspicions: [{ view: view(), target: position(), observer: position(), version: window(), kind }],
  };
}

it("made-up heartbeats, ballots, commits and suspicions trip no assertion", () => {
  let views = 0;
  forSeeds(60, (random) => {
    const swarm = new LocalSwarm("abcd".slice(0, random.integer(2, 4)));
    for (let i = 0; i < 30; i++) {
      const one = random.pick([...swarm.all.values()]);
      one.take(decodeFrame(encodeFrame(forged(random, one.view.number, windowOf(swarm.nowMs)))), swarm.nowMs);
      swarm.pass(250, 250);
      swarm.total();
      one.segments();
    }
    views += swarm.of("a").view.number - 1;
  });
  assert.ok(views > 60, `only ${views} views were adopted, so most frames were simply dropped`);
});

it("a chain whose first view has no member is refused", () => {
  assert.equal(Chain.of({ base: { number: 1, fromWindow: 0, members: [] }, commits: [] }), null);
});
