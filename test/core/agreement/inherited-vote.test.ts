// Tests how a restarted agent votes in place of a dead member.

import assert from "node:assert/strict";
import { it } from "node:test";
import { startOf } from "../../../node/core/limits.ts";
import { agreementOf, W } from "./local-swarm.ts";
import { change, commitOf, set, viewOf } from "./support.ts";

const NOW = startOf(W) + 1;

/** Shows the agent a quorum of votes, and returns the members in whose name it locks the change. */
function lockers(x) {
  const { view } = x;
  x.take(
    {
      ballots: [
        { view: view.number, ballot: W, change: change(view, "", "x"), votes: set(view, "abc"), locks: set(view, "") },
      ],
    },
    NOW,
  );
  x.turn(NOW, NOW);
  return x.state().ballots.flatMap(({ locks }) => view.idsOf(locks));
}

it("acts for its newest predecessor that is a member, also in later views", () => {
  const x = agreementOf("x", viewOf("abcde"), NOW);
  x.resume([..."dew"], null);
  assert.deepEqual(lockers(x), ["e"]);
  x.take({ commits: [commitOf(x.view, change(x.view, "e"))] }, NOW);
  assert.deepEqual(lockers(x), ["d"]);
});

it("keeps its predecessor's promise to take no part in a lower ballot", () => {
  const x = agreementOf("x", viewOf("abcde"), NOW);
  x.resume(["e"], { floor: W + 1, lock: null });
  assert.deepEqual(lockers(x), []);
});
