// These tests check that only observers can suspect a member, that the latest version counts, and that enough
// suspicions exclude the member.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Suspicions } from "../../../../node/core/agreement/failure-detector/suspicions.ts";
import type { Suspicion } from "../../../../node/core/frame.ts";
import { CLOSED_HINT_MS } from "../../../../node/core/limits.ts";
import { listed, EMPTY_BITSET } from "../../../../node/core/view/bitset.ts";
import type { AgreedView } from "../../../../node/core/view/view.ts";
import { forSeeds } from "../../../support/random.ts";
import { NOW } from "../../support.ts";
import {
  suspicion,
  suspecting,
  change,
  chainOf,
  commitOf,
  excludedIn,
  idsOf,
  type Kind,
  letters,
  set,
  viewMember,
  viewOf,
} from "../support.ts";

const observersOf = (view: AgreedView, id: string) => idsOf(view, view.neighboursOf(view.positionOf(id)));
const shuffled = <T>(items: readonly T[], next: () => number): T[] =>
  items
    .map((item) => ({ item, at: next() }))
    .sort((a, b) => a.at - b.at)
    .map(({ item }) => item);

describe("a suspicion", () => {
  // The view is large enough that not all members observe each other.
  const chain = chainOf(viewOf(letters(26)));
  const view = chain.current;
  const [observer] = observersOf(view, "k");
  const nonMember = view.ids.find((id) => id !== "k" && !observersOf(view, "k").includes(id))!;
  const good = suspicion(view, "k", observer!);
  const cases: readonly [string, Suspicion, boolean][] = [
    ["from an observer", good, true],
    ["from a member that is not an observer", suspicion(view, "k", nonMember), false],
    ["from the target itself", suspicion(view, "k", "k"), false],
    ["under an unknown view", { ...good, view: 2 }, false],
    ["of a position outside the view", { ...good, target: 26 }, false],
    ["from a position outside the view", { ...good, observer: 26 }, false],
  ];
  for (const [name, one, expected] of cases) {
    it(`${name} is ${expected ? "accepted" : "ignored"}`, () => {
      const suspicions = new Suspicions(chain);
      assert.equal(suspicions.take(one, NOW), expected);
      assert.deepEqual(
        [suspicions.hasUpdates(), suspicions.takeUpdates(), suspicions.all()],
        expected ? [true, [one], [one]] : [false, [], []],
      );
      assert.equal(suspicions.isSuspected("k"), expected);
    });
  }

  const versions: readonly [string, number, boolean][] = [
    ["newer", 4, false],
    ["equal", 3, true],
    ["older", 2, true],
  ];
  for (const [name, version, stays] of versions) {
    it(`${stays ? "stays after" : "is withdrawn by"} a withdrawal of ${name === "newer" ? "a" : "an"} ${name} version`, () => {
      const suspicions = suspecting(chain, "k", observer!, "silent", 3);
      assert.equal(suspicions.take(suspicion(view, "k", observer!, "none", version), NOW), !stays);
      assert.equal(suspicions.isSuspected("k"), stays);
    });
  }

  it("is void after its observer is removed, even if the observer rejoins, but new ones count", () => {
    const steps = chainOf(viewOf("abcd"));
    const first = steps.current;
    const suspicions = suspecting(steps, "a", "bc");
    assert.equal(excludedIn(steps, suspicions), "a");
    for (const [removed, added] of [
      ["bc", ""],
      ["", "bc"],
    ] as const) {
      assert.equal(steps.adopt(commitOf(steps.current, change(steps.current, removed, added))), true);
      suspicions.viewChanged();
      assert.deepEqual([excludedIn(steps, suspicions), suspicions.isSuspected("a"), suspicions.all()], ["", false, []]);
    }
    assert.equal(
      suspicions.take(suspicion(first, "a", "b", "silent", 2), NOW),
      false,
      "the suspicion dates from before the observer's removal",
    );
    assert.equal(suspicions.take(suspicion(steps.current, "a", "b", "silent", 3), NOW), true);
  });

  it("is gossiped once", () => {
    const suspicions = suspecting(chain, "k", observer!);
    assert.equal(suspicions.takeUpdates().length, 1);
    assert.equal(suspicions.take(good, NOW), false);
    assert.deepEqual([suspicions.hasUpdates(), suspicions.takeUpdates()], [false, []]);
  });
});

describe("exclusion", () => {
  it("a member is excluded if more than half of its observers suspect it, and never if fewer than half do", () => {
    for (let size = 2; size <= 26; size++) {
      const chain = chainOf(viewOf(letters(size)));
      for (const target of chain.current.ids) {
        const observers = observersOf(chain.current, target);
        const half = observers.length / 2;
        const more = observers.slice(0, Math.floor(half) + 1);
        assert.equal(
          excludedIn(chain, suspecting(chain, target, more)),
          target,
          `${more.length} of ${observers.length}`,
        );
        const fewer = observers.slice(0, Math.ceil(half) - 1);
        assert.equal(excludedIn(chain, suspecting(chain, target, fewer)), "", `${fewer.length} of ${observers.length}`);
      }
    }
  });

  it("exactly half is not enough if the member has few observers", () => {
    const chain = chainOf(viewOf("abcde"));
    assert.equal(excludedIn(chain, suspecting(chain, "e", "ab")), "");
  });

  it("only the observers that are present are counted", () => {
    const chain = chainOf(viewOf("abcdefgh"));
    const { current } = chain;
    const observers = observersOf(current, "h");
    const [one, two] = observers;
    const suspicions = suspecting(chain, "h", one! + two!);
    assert.equal(excludedIn(chain, suspicions), "", `two of ${observers.length}`);
    suspicions.presence(set(current, `${one}${two}${observers[2]}`));
    assert.equal(excludedIn(chain, suspicions), "h", "two of three");
    suspicions.presence(set(current, observers));
    assert.equal(excludedIn(chain, suspicions), "");
    suspicions.presence(set(current, `${one}${two}`));
    assert.equal(excludedIn(chain, suspicions), "h");
    suspicions.presence(null);
    assert.equal(excludedIn(chain, suspicions), "", "all observers count while presence is unknown");
  });

  it("one observer out of several cannot exclude a present member, even if the others are absent", () => {
    const chain = chainOf(viewOf("abcd"));
    const suspicions = suspecting(chain, "d", "a");
    suspicions.presence(set(chain.current, "ad"));
    assert.equal(excludedIn(chain, suspicions), "");
  });

  it("the only present observer can exclude a member that is absent", () => {
    const chain = chainOf(viewOf("abcd"));
    const suspicions = suspecting(chain, "d", "a");
    assert.equal(excludedIn(chain, suspicions), "", "one observer is not enough while presence is unknown");
    suspicions.presence(set(chain.current, "a"));
    assert.equal(excludedIn(chain, suspicions), "d");
    suspicions.presence(set(chain.current, "abc"));
    assert.equal(excludedIn(chain, suspicions), "", "one of three present observers is not enough");
  });

  it("in a new view all observers count until presence is known", () => {
    const chain = chainOf(viewOf("abcdefgh"));
    const [one, two] = observersOf(chain.current, "h");
    const suspicions = suspecting(chain, "h", one! + two!);
    suspicions.presence(set(chain.current, one! + two!));
    assert.equal(chain.adopt(commitOf(chain.current, change(chain.current, "", "x"))), true);
    suspicions.viewChanged();
    assert.equal(excludedIn(chain, suspicions), "");
  });

  it("a withdrawal ends the exclusion", () => {
    const chain = chainOf(viewOf("abcd"));
    const suspicions = suspecting(chain, "d", "ab");
    assert.equal(excludedIn(chain, suspicions), "d", "two of three");
    suspicions.take(suspicion(chain.current, "d", "a", "none", 2), NOW);
    assert.equal(excludedIn(chain, suspicions), "");
  });

  for (const [first, second] of ["de", "ed"]) {
    it(`excluded observers are not counted, so two lost members do not shield each other (${first}, ${second})`, () => {
      const chain = chainOf(viewOf("abcde"));
      const both = (observers: string) => {
        const suspicions = suspecting(chain, first!, "abc");
        for (const id of observers) suspicions.take(suspicion(chain.current, second!, id), NOW);
        return excludedIn(chain, suspicions);
      };
      // Two suspicions are a majority of the three remaining observers, but would not be one of all four.
      assert.equal(both("ab"), "de");
      assert.equal(both("a"), first);
    });
  }

  it("suspicions from excluded members do not count", () => {
    const chain = chainOf(viewOf("abcde"));
    const suspicions = suspecting(chain, "e", "abc");
    for (const observer of "be") suspicions.take(suspicion(chain.current, "d", observer), NOW);
    assert.equal(excludedIn(chain, suspicions), "e", "b alone is not more than half of a, b and c");
  });

  it("if two members suspect each other, all agents keep the same one", () => {
    const chain = chainOf(viewOf("ab"));
    const [one, other] = ["ab", "ba"].map((order) => {
      const suspicions = new Suspicions(chain);
      for (const observer of order) {
        suspicions.take(suspicion(chain.current, observer === "a" ? "b" : "a", observer), NOW);
      }
      return excludedIn(chain, suspicions);
    });
    assert.equal(one, other);
    assert.equal(one!.length, 1);
  });

  it("the result does not depend on the order in which suspicions arrive", () => {
    forSeeds(300, (random) => {
      const chain = chainOf(viewOf(letters(random.integer(2, 8))));
      const view = chain.current;
      const raised = view.ids.flatMap((target) =>
        [...observersOf(view, target)]
          .filter(() => random.next() < 0.5)
          .map((observer) => suspicion(view, target, observer)),
      );
      const found = new Set<string>();
      for (let round = 0; round < 5; round++) {
        const suspicions = new Suspicions(chain);
        for (const one of shuffled(raised, () => random.next())) suspicions.take(one, NOW);
        found.add(excludedIn(chain, suspicions));
      }
      const text = raised.map((one) => `${view.ids[one.observer]}>${view.ids[one.target]}`).join(" ");
      assert.equal(
        found.size,
        1,
        `${view.ids.join("")}: ${text} exclude ${[...found].map((one) => `{${one}}`).join(" or ")}`,
      );
    });
  });

  it("suspicions of an old incarnation do not count against a member that has rejoined", () => {
    const chain = chainOf(viewOf("abcd"));
    const suspicions = suspecting(chain, "d", "abc");
    chain.adopt(commitOf(chain.current, change(chain.current, "d")));
    suspicions.viewChanged();
    assert.equal(excludedIn(chain, suspicions), "");
    chain.adopt(
      commitOf(chain.current, change(chain.current, "", "", { added: [viewMember("d", { incarnation: 2 })] })),
    );
    suspicions.viewChanged();
    assert.equal(excludedIn(chain, suspicions), "");
    assert.equal(suspicions.isSuspected("d"), false);
  });

  it("a member stays excluded in the next view without new suspicions", () => {
    const chain = chainOf(viewOf("abcd"));
    const suspicions = suspecting(chain, "d", "abc");
    chain.adopt(commitOf(chain.current, change(chain.current, "", "x")));
    suspicions.viewChanged();
    assert.equal(excludedIn(chain, suspicions), "d");
  });

  it("observers from the previous view count as long as they are still members", () => {
    const suspected = (removed: string) => {
      const chain = chainOf(viewOf("abcd"));
      const suspicions = suspecting(chain, "d", "abc");
      const added = letters(26).slice(4);
      assert.equal(chain.adopt(commitOf(chain.current, change(chain.current, removed, added))), true);
      suspicions.viewChanged();
      assert.ok(observersOf(chain.current, "d").length > 6, "d has many new observers, which do not suspect it");
      return excludedIn(chain, suspicions);
    };
    assert.equal(suspected(""), "d");
    assert.equal(suspected("abc"), "");
  });

  it("the only observer in a view of two cannot exclude a member after the view has grown", () => {
    const chain = chainOf(viewOf("ab"));
    const suspicions = suspecting(chain, "b", "a");
    assert.equal(excludedIn(chain, suspicions), "b");
    chain.adopt(commitOf(chain.current, change(chain.current, "", "cd")));
    suspicions.viewChanged();
    assert.equal(excludedIn(chain, suspicions), "");
  });
});

describe("the closed-link hint", () => {
  const chain = chainOf(viewOf("abcd"));
  const hints: readonly [string, string, Kind, number, boolean][] = [
    ["enough observers saw the links close", "ab", "closed", 0, true],
    ["only one observer saw the link close", "a", "closed", 0, false],
    ["the member is only silent", "abc", "silent", 0, false],
    ["the suspicions are just younger than `CLOSED_HINT_MS`", "ab", "closed", CLOSED_HINT_MS - 1, true],
    ["the suspicions are `CLOSED_HINT_MS` old", "ab", "closed", CLOSED_HINT_MS, false],
  ];
  for (const [name, observers, kind, laterMs, expected] of hints) {
    it(`${expected ? "is set" : "is not set"} if ${name}`, () => {
      assert.equal(suspecting(chain, "d", observers, kind).isClosed("d", NOW + laterMs), expected);
    });
  }

  it("stays set after a view has removed the member", () => {
    const chain = chainOf(viewOf("abcd"));
    const suspicions = suspecting(chain, "d", "ab", "closed");
    chain.adopt(commitOf(chain.current, change(chain.current, "d")));
    suspicions.viewChanged();
    assert.equal(suspicions.isClosed("d", NOW), true);
  });

  it("is not set for an unknown agent", () => {
    assert.equal(suspecting(chain, "d", "ab", "closed").isClosed("stranger", NOW), false);
  });
});

describe("a member that no observer suspects", () => {
  const chain = chainOf(viewOf(letters(26)));
  const view = chain.current;
  const observers = observersOf(view, "k");
  const without = (absent: string) => set(view, view.ids.filter((id) => !absent.includes(id)).join(""));
  // A different member has one suspicion, which is too few to exclude it but makes the exclusion check run.
  const other = view.ids.find((id) => id !== "k" && !observers.includes(id))!;
  const rows: readonly [string, string | null, string][] = [
    ["is excluded if it and all its observers are absent", `k${observers}`, "k"],
    ["is not excluded if one of its observers is present", `k${observers.slice(1)}`, ""],
    ["is not excluded if it is present itself", observers, ""],
    ["is not excluded while presence is unknown", null, ""],
  ];
  for (const [name, absent, excluded] of rows) {
    it(name, () => {
      const suspicions = suspecting(chain, other, observersOf(view, other)[0]!);
      suspicions.presence(absent === null ? null : without(absent));
      assert.equal(
        idsOf(
          view,
          listed(suspicions.excluded()).filter((one) => view.ids[one] === "k"),
        ),
        excluded,
      );
      assert.equal(suspicions.isSuspected("k"), false);
    });
  }
});

describe("an absent member whose observers were all removed by the last view change", () => {
  const before = viewOf(letters(26));
  const rows = [
    ["is excluded while the view is new", false, "k"],
    ["is not excluded once the view is old", true, ""],
  ] as const;
  for (const [name, isViewOld, excluded] of rows) {
    it(name, () => {
      const chain = chainOf(before);
      const suspicions = new Suspicions(chain);
      suspicions.presence(set(before, letters(26)), EMPTY_BITSET, true);
      assert.equal(chain.adopt(commitOf(before, change(before, observersOf(before, "k"), ""))), true);
      suspicions.viewChanged();
      const { current } = chain;
      const all = current.ids.join("");
      const others = all.replace("k", "");
      suspicions.take(suspicion(current, others[0]!, observersOf(current, others[0]!)[0]!), NOW);
      // At first the heartbeats from before the loss are still recent, so all members are present.
      suspicions.presence(set(current, all));
      suspicions.presence(set(current, others), EMPTY_BITSET, isViewOld);
      assert.equal(excludedIn(chain, suspicions), excluded);
    });
  }
});

describe("the founder of a swarm", () => {
  it("is not excluded while absent just because it had no observers in the first view", () => {
    const chain = chainOf(viewOf("a"), ["", letters(26).slice(1), 4]);
    const suspicions = suspecting(chain, "k", observersOf(chain.current, "k")[0]!);
    suspicions.presence(set(chain.current, letters(26).slice(1)));
    assert.equal(excludedIn(chain, suspicions), "");
  });
});
