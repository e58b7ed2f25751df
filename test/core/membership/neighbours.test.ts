// Tests that an agent links to its ring neighbours, and also to substitutes for the unreachable ones.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Effect } from "../../../node/core/events.ts";
import { Members } from "../../../node/core/membership/members.ts";
import { Neighbours } from "../../../node/core/membership/neighbours.ts";
import { Outbox } from "../../../node/core/outbox.ts";
import { neighbours } from "../../../node/core/view/rings.ts";
import { letters, viewOf } from "../agreement/support.ts";
import { member } from "../support.ts";

const IDS = letters(26);
const VIEW = viewOf(IDS);
const AGREED = neighbours("a", [...IDS]);

class NeighboursFixture {
  readonly out = new Outbox();
  readonly members = new Members();
  readonly neighbours: Neighbours;

  constructor() {
    for (const id of IDS) this.members.merge(member(id));
    this.neighbours = new Neighbours("a", this.members, this.out);
    this.neighbours.choose(VIEW);
  }

  /**
   * Returns the neighbours most recently requested from the shell since the last call, or null if there was no request.
   */
  held(view = VIEW): string[] | null {
    this.neighbours.turn(view);
    const requests = this.out.take().filter((effect: Effect) => effect.kind === "neighbours");
    return (
      requests
        .at(-1)
        ?.members.map(({ id }) => id)
        .sort() ?? null
    );
  }
}

describe("links", () => {
  it("go to the ring neighbours in the view and are requested only once", () => {
    const a = new NeighboursFixture();
    assert.deepEqual(a.held(), [...AGREED].sort());
    a.neighbours.choose(VIEW);
    assert.equal(a.held(), null);
  });

  it("also go to the members that will replace unreachable neighbours", () => {
    const a = new NeighboursFixture();
    const gone = AGREED.slice(0, 3);
    for (const id of gone) a.neighbours.markUnreachable(id);
    const later = neighbours(
      "a",
      [...IDS].filter((id) => !gone.includes(id)),
    );
    assert.deepEqual(a.held(), [...new Set([...AGREED, ...later])].sort());
    assert.ok(later.some((id) => !AGREED.includes(id)));
  });

  it("reach the last live member when all others are unreachable", () => {
    const a = new NeighboursFixture();
    const last = [...IDS].find((id) => id !== "a" && !AGREED.includes(id))!;
    for (const id of IDS) if (id !== "a" && id !== last) a.neighbours.markUnreachable(id);
    assert.ok(a.held()!.includes(last));
  });

  it("go only to the ring neighbours once the unreachable ones are heard again", () => {
    const a = new NeighboursFixture();
    a.held();
    a.neighbours.markUnreachable(AGREED[0]!);
    a.held();
    a.neighbours.heard(AGREED[0]!);
    assert.deepEqual(a.held(), [...AGREED].sort());
    a.neighbours.heard(AGREED[0]!);
    assert.equal(a.held(), null);
  });

  it("go to a substitute even if it was unreachable earlier", () => {
    const a = new NeighboursFixture();
    const gone = AGREED.slice(0, 3);
    const standIn = neighbours(
      "a",
      [...IDS].filter((id) => !gone.includes(id)),
    ).find((id) => !AGREED.includes(id))!;
    a.neighbours.markUnreachable(standIn);
    a.held();
    for (const id of gone) a.neighbours.markUnreachable(id);
    assert.ok(a.held()!.includes(standIn));
  });

  it("are requested again when a neighbour's record changes, but not for other members", () => {
    const a = new NeighboursFixture();
    a.held();
    a.neighbours.recordChanged([...IDS].find((id) => id !== "a" && !AGREED.includes(id))!);
    assert.equal(a.held(), null);
    a.neighbours.recordChanged(AGREED[0]!);
    assert.deepEqual(a.held(), [...AGREED].sort());
  });

  it("treat a member as reachable again once a view has removed it", () => {
    const a = new NeighboursFixture();
    a.neighbours.markUnreachable(AGREED[0]!);
    a.held();
    const rest = IDS.replace(AGREED[0]!, "");
    a.neighbours.choose(viewOf(rest));
    a.neighbours.choose(VIEW);
    assert.deepEqual(a.neighbours.ids.toSorted(), [...AGREED].sort());
  });

  it("of a non-member go to the neighbours that it would have as a member", () => {
    const a = new NeighboursFixture();
    a.neighbours.choose(viewOf(IDS.replace("a", "")));
    assert.deepEqual(a.neighbours.ids.toSorted(), [...AGREED].sort());
  });

  it("of a non-member are retried even if all members refuse, as they do behind a firewall", () => {
    const view = viewOf(IDS.replace("a", ""));
    const a = new NeighboursFixture();
    a.neighbours.choose(view);
    for (const id of view.ids) a.neighbours.markUnreachable(id);
    assert.deepEqual(a.held(view), [...AGREED].sort());
  });
});

it("a newcomer links to its future neighbours, which are few of the members if hundreds wait with it", () => {
  const contacts = (waiting: number) => {
    const members = new Members();
    for (const id of [...IDS, ...Array.from({ length: waiting }, (_, i) => `waiting-${i}`)]) members.merge(member(id));
    const chosen = new Neighbours("new", members, new Outbox());
    chosen.choose(VIEW);
    return chosen.ids;
  };
  assert.deepEqual(contacts(0), neighbours("new", [...IDS, "new"]));
  assert.equal(contacts(900).length, 2);
  assert.ok(contacts(900).every((id) => IDS.includes(id)));
});
