// Tests that a restarted agent does not vote away the vote that a quorum may need.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Agreement } from "../../../node/core/agreement/agreement.ts";
import { nothingDropped } from "../../../node/core/dropped.ts";
import { ACTIVATION_WINDOWS, windowOf } from "../../../node/core/limits.ts";
import { PendingChanges } from "../../../node/core/membership/pending-changes.ts";
import { member, membersOf, NOW } from "../support.ts";
import { chainOf, change, set, viewOf } from "./support.ts";

for (const [name, removed, added, leaving, votes] of [
  ["refuses to remove its predecessor alone", "e", "", "e", false],
  ["refuses to replace its predecessor by another agent", "e", "y", "e", false],
  ["votes to replace its predecessor by itself", "e", "x", "e", true],
  ["votes to remove another member", "d", "", "d", true],
  ["votes to remove its predecessor if it is leaving itself", "e", "", "ex", true],
]) {
  it(`a restarted agent ${name}`, () => {
    const view = viewOf("abcde");
    const chain = chainOf(view);
    const ballot = windowOf(NOW);
    const requests = new PendingChanges(
      membersOf(...[...leaving].map((id) => member(id, { state: "left" })), ...[...added].map((id) => member(id))),
    );
    requests.follow(chain);
    const x = new Agreement("x", { id: "ours", bornMs: 0 }, chain, requests, NOW, nothingDropped());
    x.resume(["e"], null);
    const proposed = change(view, removed, added, { fromWindow: ballot + ACTIVATION_WINDOWS });
    x.take({ ballots: [{ view: 1, ballot, change: proposed, votes: set(view, "a"), locks: set(view, "") }] }, NOW);
    for (let ms = NOW; ms < NOW + 5000; ms += 100) x.turn(ms, ms);
    assert.equal(
      x.state().ballots.some((one) => view.idsOf(one.votes).includes("e")),
      votes,
    );
  });
}
