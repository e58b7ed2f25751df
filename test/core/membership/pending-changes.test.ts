// Tests which member records request a view change, compared with the current view.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { WEIGHT_UNITS } from "../../../node/core/limits.ts";
import { PendingChanges, weightOf } from "../../../node/core/membership/pending-changes.ts";
import type { MemberRecord } from "../../../node/core/records.ts";
import { change, chainOf, commitOf, viewMember, viewOf } from "../agreement/support.ts";
import { member, membersOf, NOW } from "../support.ts";

/** In this chain, a and b are members, and view 2 removed c. */
const CHAIN = chainOf(viewOf("abc"), ["c", "", 0]);

function changesOf(...records: MemberRecord[]): PendingChanges {
  const changes = new PendingChanges(membersOf(member("a"), member("b"), ...records));
  changes.follow(CHAIN);
  return changes;
}

const joiners = (changes: PendingChanges) =>
  changes
    .joiners(CHAIN.current)
    .map(({ id }) => id)
    .join("");

describe("pending changes", () => {
  it("are empty while all records match the view", () => assert.equal(changesOf().areNone(), true));

  const joinRequest = (id: string, more: Partial<MemberRecord> = {}) => member(id, { fromMs: Infinity, ...more });
  const rows: readonly [string, MemberRecord, boolean, string][] = [
    ["an agent requests to join", joinRequest("x"), false, "x"],
    ["an agent that requested to join has left", joinRequest("x", { state: "left" }), true, ""],
    ["a non-member is lost", joinRequest("x", { state: "lost", untilMs: NOW }), true, ""],
    ["a member leaves", member("b", { incarnation: 2, state: "left" }), false, ""],
    ["a member's weight increases", member("b", { incarnation: 2, weight: 2 }), false, ""],
    ["a member's weight increases by less than one unit", member("b", { incarnation: 2, weight: 1.001 }), true, ""],
    [
      "a removed member has seen its removal and requests to rejoin",
      joinRequest("c", { incarnation: 2, view: 2 }),
      false,
      "c",
    ],
    ["a removed member's request predates its removal", joinRequest("c", { incarnation: 2, view: 1 }), false, ""],
  ];
  for (const [name, record, areNone, expected] of rows) {
    it(`${areNone ? "are empty" : expected === "" ? "exist but admit no agent" : `admit ${expected}`} when ${name}`, () => {
      const changes = changesOf(record);
      assert.deepEqual([changes.areNone(), joiners(changes)], [areNone, expected]);
      const { id, incarnation } = record;
      assert.equal(changes.wantsIn(viewMember(id, { incarnation })), expected !== "");
      assert.equal(
        changes.wantsIn(viewMember(id, { incarnation: incarnation + 1 })),
        false,
        "another incarnation is not admitted",
      );
      assert.equal(changes.isLeaving(id), record.state === "left");
    });
  }

  it("list joiners in id order, with incarnation and weight", () => {
    const changes = changesOf(joinRequest("z"), joinRequest("x", { incarnation: 3, weight: 0.5 }));
    assert.deepEqual(changes.joiners(CHAIN.current), [
      viewMember("x", { incarnation: 3, weight: WEIGHT_UNITS / 2 }),
      viewMember("z"),
    ]);
  });

  it("follow updates of the records", () => {
    const members = membersOf(member("a"), member("b"));
    const changes = new PendingChanges(members);
    changes.follow(CHAIN);
    const hear = (record: MemberRecord) => changes.review(members.merge(record)!);
    hear(joinRequest("x"));
    assert.equal(joiners(changes), "x");
    hear(joinRequest("y"));
    assert.equal(joiners(changes), "xy");
    hear(joinRequest("x", { incarnation: 2, state: "left" }));
    assert.equal(joiners(changes), "y");
    hear(joinRequest("y", { incarnation: 2, state: "left" }));
    assert.deepEqual([joiners(changes), changes.areNone()], ["", true]);
  });

  it("end when a view fulfils them", () => {
    const chain = chainOf(viewOf("ab"));
    const changes = new PendingChanges(membersOf(member("a"), member("b"), joinRequest("x")));
    changes.follow(chain);
    chain.adopt(commitOf(chain.current, change(chain.current, "", "x")));
    changes.reviewAll();
    assert.deepEqual([changes.areNone(), changes.joiners(chain.current)], [true, []]);
  });

  it("follow a view that was adopted a moment ago, as when an agent reads old frames after a stall", () => {
    const chain = chainOf(viewOf("ab"));
    const leaver = member("a", { incarnation: 3, state: "left", view: 2 });
    const changes = new PendingChanges(membersOf(leaver, member("b"), joinRequest("x")));
    changes.follow(chain);
    assert.equal(changes.joiners(chain.current).length, 1);
    chain.adopt(commitOf(chain.current, change(chain.current, "a", "x")));
    assert.deepEqual(changes.joiners(chain.current), []);
    assert.equal(changes.wantsIn(viewMember("a", { incarnation: 3 })), false);
  });

  it("keep the weight of a member whose record is unknown", () => {
    assert.equal(changesOf().weightOf(viewMember("stranger", { weight: 7 })), 7);
  });
});

describe("the weight in a view", () => {
  for (const [weight, expected] of [
    [4, 400],
    [1 / 3, 33],
    [0.001, 1],
    [0, 1],
  ] as const) {
    it(`of ${weight} workers is ${expected}`, () => assert.equal(weightOf(member("a", { weight })), expected));
  }
});
