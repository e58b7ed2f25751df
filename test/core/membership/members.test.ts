// Tests that all agents end up with the same member records, whatever the order of the updates.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MEMBERS_KEPT } from "../../../node/core/limits.ts";
import { Members, merged, revised } from "../../../node/core/membership/members.ts";
import type { MemberRecord } from "../../../node/core/records.ts";
import { forSeeds, type Random } from "../../support/random.ts";
import { member, membersOf, NOW } from "../support.ts";

/** These are the agreed start and end times of each period in which an agent had a share. */
const TIMES = [
  [NOW, NOW + 500],
  [NOW + 1000, NOW + 1500],
  [NOW + 2000, NOW + 2500],
] as const;

/**
 * Returns every record that a peer could hold of an agent that joins, is lost or leaves, and rejoins. Each update by
 * the agent has its own incarnation, and the variants with times are those derived from adopted views.
 */
function life(id: string, random: Random): MemberRecord[] {
  const records: MemberRecord[] = [];
  let incarnation = 0;
  for (const [fromMs, untilMs] of TIMES.slice(0, random.integer(1, TIMES.length))) {
    const joinRequest = member(id, { incarnation: ++incarnation, weight: incarnation, fromMs: Infinity });
    records.push(joinRequest);
    if (random.next() < 0.15)
      return [...records, { ...joinRequest, incarnation: ++incarnation, weight: incarnation, state: "left" }];
    let newest: MemberRecord = { ...joinRequest, fromMs };
    records.push(newest);
    if (random.next() < 0.3) {
      const again = { ...joinRequest, incarnation: ++incarnation, weight: incarnation };
      newest = { ...again, fromMs };
      records.push(again, newest);
    }
    if (random.next() < 0.4) {
      const leaves = { ...newest, incarnation: ++incarnation, weight: incarnation, state: "left" as const };
      return [...records, { ...leaves, fromMs: Infinity }, leaves, { ...leaves, untilMs }];
    }
    records.push({ ...newest, state: "lost", untilMs });
  }
  return records;
}

function shuffled<T>(items: readonly T[], random: Random): T[] {
  return items
    .map((item) => ({ item, at: random.next() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item);
}

const byId = (members: Members): MemberRecord[] => members.all().sort((a, b) => (a.id < b.id ? -1 : 1));
const ownFields = ({ id, incarnation, state, weight }: MemberRecord) => `${id} ${incarnation} ${state} ${weight}`;

describe("a revised record", () => {
  it("is the same object for the same revision, and the original if nothing changes", () => {
    const record = member("a");
    const gone = revised(record, "lost", NOW, NOW + 1);
    assert.deepEqual(gone, { ...record, state: "lost", fromMs: NOW, untilMs: NOW + 1 });
    assert.equal(revised(record, "lost", NOW, NOW + 1), gone);
    assert.equal(revised(record, record.state, record.fromMs, record.untilMs), record);
    assert.equal(revised(record, "lost", NOW, NOW + 2).untilMs, NOW + 2);
    assert.equal(revised(record, "left", NOW, NOW + 2).state, "left");
  });
});

describe("merging two records of one agent", () => {
  it("is commutative for any two records", () => {
    forSeeds(500, (random) => {
      const [a, b] = [random.pick(life("a", random)), random.pick(life("a", random))];
      if (a.incarnation === b.incarnation && a.weight !== b.weight) return;
      assert.deepEqual(merged(a, b), merged(b, a));
    });
  });

  it("is idempotent", () => {
    forSeeds(300, (random) => {
      const [a, b] = [random.pick(life("a", random)), random.pick(life("a", random))];
      assert.deepEqual(merged(a, a), a);
      const both = merged(a, b);
      assert.deepEqual([merged(both, b), merged(both, a)], [both, both]);
    });
  });

  const alive = member("a", { fromMs: NOW });
  const lost = member("a", { state: "lost", fromMs: NOW, untilMs: NOW + 500 });
  const joinRequest = member("a", { incarnation: 2, fromMs: Infinity });
  const rows: readonly [string, MemberRecord, MemberRecord, Partial<MemberRecord>][] = [
    ["keeps the lost state within one incarnation", alive, lost, lost],
    ["resets the times of a lost agent that requests to rejoin", lost, joinRequest, joinRequest],
    ["keeps the start time of a member that updates its record", alive, joinRequest, { ...joinRequest, fromMs: NOW }],
    [
      "keeps the start time of a member that leaves",
      alive,
      { ...joinRequest, state: "left" },
      { ...joinRequest, state: "left", fromMs: NOW },
    ],
    [
      "keeps a start time that a view has set",
      joinRequest,
      { ...joinRequest, fromMs: NOW },
      { ...joinRequest, fromMs: NOW },
    ],
    ["keeps an end time that a view has set", alive, { ...alive, untilMs: NOW + 5 }, { ...alive, untilMs: NOW + 5 }],
    [
      "takes the agent's own fields from the higher incarnation",
      alive,
      { ...joinRequest, weight: 7 },
      { weight: 7, incarnation: 2 },
    ],
  ];
  for (const [name, a, b, expected] of rows) {
    it(name, () => {
      assert.deepEqual({ ...merged(a, b), ...expected }, merged(a, b));
      assert.deepEqual(merged(a, b), merged(b, a));
    });
  }
});

describe("the member table", () => {
  it("has the same states and digest in whatever order the records arrive", () => {
    forSeeds(300, (random) => {
      const updates = shuffled(
        ["a", "b", "c"].flatMap((id) => life(id, random)),
        random,
      );
      const expected = membersOf(...updates);
      const other = membersOf(...shuffled(updates, random));
      assert.deepEqual(byId(other).map(ownFields), byId(expected).map(ownFields));
      assert.equal(other.digest, expected.digest);
      const half = random.integer(0, updates.length);
      const [left, right] = [membersOf(...updates.slice(0, half)), membersOf(...updates.slice(half))];
      for (const record of right.all()) left.merge(record);
      assert.deepEqual(byId(left).map(ownFields), byId(expected).map(ownFields));
    });
  });

  it("returns null for a record that it already knows", () => {
    const members = membersOf(member("a"), member("a", { incarnation: 2 }));
    assert.deepEqual(
      [member("a"), member("a", { incarnation: 2 })].map((record) => members.merge(record)),
      [null, null],
    );
  });

  it("returns the merged record for an update", () => {
    const members = membersOf(member("a", { fromMs: NOW }));
    const known = members.merge(member("a", { incarnation: 2, fromMs: Infinity }));
    assert.deepEqual(known, member("a", { incarnation: 2, fromMs: NOW }));
    assert.deepEqual(members.get("a"), known);
  });

  it("replaces a placeholder with all fields of the member's own record", () => {
    const nameless = member("a", { name: "", addresses: [], incarnation: 0, fromMs: NOW });
    const own = member("a", { fromMs: Infinity });
    for (const members of [membersOf(nameless, own), membersOf(own, nameless)]) {
      assert.deepEqual(members.get("a"), { ...own, fromMs: NOW });
    }
  });

  const base = member("a");
  const digests: readonly [string, MemberRecord, boolean][] = [
    ["the incarnation", { ...base, incarnation: 2 }, true],
    ["whether the member is lost", { ...base, state: "lost", untilMs: NOW }, true],
    ["whether the member has left", { ...base, state: "left" }, true],
    ["the times, which follow from the views", { ...base, fromMs: NOW }, false],
  ];
  for (const [name, record, differs] of digests) {
    it(`has a digest that ${differs ? "covers" : "does not cover"} ${name}`, () => {
      assert.equal(membersOf(record).digest !== membersOf(base).digest, differs);
    });
  }

  it("removes a forgotten member from the digest", () => {
    const members = membersOf(member("a"), member("b"));
    members.forget("b");
    members.forget("b");
    assert.equal(members.digest, membersOf(member("a")).digest);
    assert.equal(members.get("b"), undefined);
  });
});

describe("members over time", () => {
  const members = membersOf(
    member("b"),
    member("a", { fromMs: NOW + 1000 }),
    member("asks", { fromMs: Infinity }),
    member("c", { state: "left", untilMs: NOW + 500 }),
    member("d", { state: "lost", untilMs: NOW - 500 }),
  );
  const ids = (records: readonly MemberRecord[]) => records.map((record) => record.id).join("");

  const instants: readonly [string, number, string][] = [
    ["before a loss", NOW - 501, "abcd"],
    ["after a loss", NOW - 500, "abc"],
    ["before a leaving member's share ends", NOW + 499, "abc"],
    ["exactly when a leaving member's share ends", NOW + 500, "ab"],
    ["after a newcomer's share has started", NOW + 1000, "ab"],
  ];
  for (const [name, ms, expected] of instants) {
    it(`are those admitted and not yet removed, in id order, ${name}`, () => {
      assert.equal(ids(members.present(ms)), expected);
    });
  }

  it("are listed for an interval if their share period overlaps it", () => {
    assert.equal(ids(members.during(NOW - 500, NOW + 1000)), "bc");
    assert.equal(ids(members.during(NOW - 501, NOW + 1001)), "abcd");
    const never = member("x", { fromMs: NOW + 10, untilMs: NOW + 5, state: "lost" });
    assert.equal(
      ids(membersOf(never).during(0, Infinity)),
      "",
      "a member removed before its share started is not listed",
    );
  });
});

describe("the bounded member table", () => {
  it("evicts the member that departed first to make space for a live one", () => {
    const members = membersOf(member("self"), member("dead-2", { state: "lost", untilMs: 2 }));
    members.merge(member("dead-1", { state: "left", untilMs: 1 }));
    for (let i = members.all().length; i <= MEMBERS_KEPT; i++) members.merge(member(`m${i}`));
    assert.equal(members.all().length, MEMBERS_KEPT);
    assert.equal(members.get("dead-1"), undefined);
    assert.ok(members.get("dead-2") !== undefined);
  });

  it("evicts agents that left before any view admitted them", () => {
    const members = membersOf(member("self"), member("never", { state: "left", fromMs: Infinity }));
    for (let i = 2; i < MEMBERS_KEPT; i++) members.merge(member(`m${i}`));
    assert.notEqual(members.merge(member("newcomer")), null);
    assert.equal(members.get("never"), undefined);
  });

  it("refuses a new record rather than evict a live member", () => {
    const members = membersOf(member("self"));
    for (let i = 1; i < MEMBERS_KEPT; i++) members.merge(member(`m${i}`));
    assert.equal(members.merge(member("stranger")), null);
    assert.ok(members.get("self") !== undefined);
    assert.equal(members.get("stranger"), undefined);
  });

  /** These newcomers exceed the capacity of the table. */
  const newcomers = Array.from({ length: 30 }, (_, i) => member(`new-${i}`, { fromMs: Infinity }));
  /** These departed members fill the table. Each view removed twelve of them. */
  const gone = Array.from({ length: MEMBERS_KEPT }, (_, i) =>
    member(`gone-${i}`, { state: "lost", untilMs: NOW + Math.floor(i / 12) }),
  );

  it("evicts the same records in any order of arrival and does not accept them again", () => {
    forSeeds(3, (random) => {
      const all = [...gone, ...newcomers];
      const [one, other] = [membersOf(...all), membersOf(...shuffled(all, random))];
      assert.equal(other.digest, one.digest);
      assert.deepEqual(
        gone.filter((record) => other.merge(record) !== null),
        [],
      );
      assert.equal(other.digest, one.digest);
    });
  });

  it("accepts an evicted member again only if it rejoins, even when there is space", () => {
    const members = membersOf(...gone, ...newcomers);
    for (const { id } of newcomers) members.forget(id);
    assert.deepEqual(
      gone.filter((record) => members.merge(record) !== null),
      [],
    );
    assert.notEqual(members.merge(member(gone[0]!.id, { incarnation: 2, fromMs: Infinity })), null);
  });
});
