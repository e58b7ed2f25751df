// These tests cover the rules by which one member votes, locks and learns of a commit.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Ballots } from "../../../../node/core/agreement/consensus/ballots.ts";
import type { Ballot, ViewChange } from "../../../../node/core/frame.ts";
import {
  ACTIVATION_WINDOWS,
  BALLOTS_KEPT,
  MAX_TIMEOUT_WINDOWS,
  TIMEOUT_WINDOWS,
} from "../../../../node/core/limits.ts";
import { listed, EMPTY_BITSET } from "../../../../node/core/view/bitset.ts";
import "../../../../node/tools/table.ts";
import { decodeFrame, encodeFrame } from "../../../../node/wire/codec.ts";
import { change, idsOf, set, viewMember, viewOf } from "../support.ts";

const VIEW = viewOf("abcde");
const W = 100;
const any = () => true;
const none = () => false;

/** Returns a change that removes the member `id` and takes effect four windows after `window`. */
function without(id: string, window = W): ViewChange {
  return change(VIEW, id, "", { fromWindow: window + ACTIVATION_WINDOWS });
}

function ballot(of: ViewChange, votes: string, locks = "", number = W): Ballot {
  return { view: 1, ballot: number, change: of, votes: set(VIEW, votes), locks: set(VIEW, locks) };
}

function voter(id: string, ...heard: Ballot[]): Ballots {
  const ballots = new Ballots(VIEW, VIEW.positionOf(id));
  for (const one of heard) ballots.merge(one, W);
  return ballots;
}

/** Formats each proposal like `100 -e abc/ab`: ballot number, removed members, then voters and lockers. */
function formatBallots(ballots: Ballots): string[] {
  return ballots.all().map(({ ballot, change, votes, locks }) => {
    return `${ballot} -${idsOf(VIEW, change.removed)} ${idsOf(VIEW, listed(votes))}/${idsOf(VIEW, listed(locks))}`;
  });
}

it("a change with 12 joiners is committed, and later messages carry only its digest", () => {
  const view = viewOf("abc");
  const wanted = change(view, "", "klmnopqrstuv", { fromWindow: W + ACTIVATION_WINDOWS });
  const [a, b, c] = [0, 1, 2].map((position) => new Ballots(view, position));
  const pass = (from: Ballots, to: Ballots) => {
    from.vote(wanted, W, any);
    from.lock(W);
    const [message] = decodeFrame(encodeFrame({ ballots: from.takeUpdates() })).ballots!;
    to.merge(message, W);
    return message;
  };
  const messages = [pass(a, b), pass(b, a), pass(a, b)];
  assert.deepEqual(
    messages.map((one) => one.change.added.length),
    [12, 12, 0],
  );
  assert.deepEqual(b.committed()?.change, wanted);
  assert.equal(c.merge(messages[2], W), false, "a digest means nothing without its change");
});

describe("a vote", () => {
  it("opens a ballot numbered by the window if none is open", () => {
    const a = voter("a");
    a.vote(without("e"), W, none);
    assert.deepEqual(formatBallots(a), ["100 -e a/"]);
  });

  it("only joins an existing ballot if the member may not open one", () => {
    const a = voter("a");
    a.vote(without("e"), W, any, EMPTY_BITSET, false);
    assert.deepEqual(formatBallots(a), []);
    a.merge(ballot(without("d"), "b"), W);
    a.vote(without("e"), W, any, EMPTY_BITSET, false);
    assert.deepEqual(formatBallots(a), ["100 -d ab/"]);
  });

  it("opens a ballot for a locked change even if the member may not open others", () => {
    const a = voter("a", ballot(without("e", W - 1), "bcd", "b", W - 1));
    a.vote(without("d"), W, none, EMPTY_BITSET, false);
    const later = W + TIMEOUT_WINDOWS;
    a.vote(without("d", later), later, none, EMPTY_BITSET, false);
    assert.deepEqual(formatBallots(a), ["99 -e abcd/b", `${later} -e a/`]);
  });

  const W1 = W - 1;
  const rows: readonly [string, Ballot[], (change: ViewChange) => boolean, string[]][] = [
    [
      "joins the open ballot with the most votes",
      [ballot(without("d"), "b"), ballot(without("e"), "cd")],
      any,
      ["100 -d b/", "100 -e acd/"],
    ],
    [
      "joins the newer of two ballots with equally many votes",
      [ballot(without("d", W1), "b", "", W1), ballot(without("e"), "c")],
      any,
      ["99 -d b/", "100 -e ac/"],
    ],
    ["joins a ballot of the previous window", [ballot(without("d", W1), "b", "", W1)], any, ["99 -d ab/"]],
    [
      "does not join a ballot that is two windows old",
      [ballot(without("d", W - 2), "b", "", W - 2)],
      any,
      ["98 -d b/", "100 -e a/"],
    ],
    [
      "does not join a ballot for an unacceptable change",
      [ballot(without("d"), "bcd")],
      none,
      ["100 -d bcd/", "100 -e a/"],
    ],
  ];
  for (const [name, heard, isAcceptable, expected] of rows) {
    it(name, () => {
      const a = voter("a", ...heard);
      a.vote(without("e"), W, isAcceptable);
      assert.deepEqual(formatBallots(a), expected);
    });
  }

  it("is not cast by a member that wants no change, or by a non-member", () => {
    const a = voter("a", ballot(without("e"), "bc"));
    a.vote(null, W, any);
    const nonMember = voter("x", ballot(without("e"), "bcd"));
    nonMember.vote(without("e"), W, any);
    nonMember.lock(W);
    assert.deepEqual([...formatBallots(a), ...formatBallots(nonMember)], ["100 -e bc/", "100 -e bcd/"]);
    assert.deepEqual(
      [a.hasUpdates(), nonMember.hasUpdates()],
      [true, true],
      "both still forward the ballots that they received",
    );
  });

  it("is cast only once per ballot, even if the ballot has several proposals", () => {
    const a = voter("a", ballot(without("d"), "bc"));
    a.vote(without("e"), W, none);
    a.vote(without("e"), W, any);
    a.vote(without("d"), W, any);
    assert.deepEqual(formatBallots(a), ["100 -d bc/", "100 -e a/"]);
  });

  it("goes to the highest known lock, regardless of what is wanted or acceptable", () => {
    const low = ballot(without("c", W - 2), "ade", "a", W - 2);
    const high = ballot(without("d", W - 1), "abc", "b", W - 1);
    for (const wanted of [without("e"), null]) {
      const a = voter("e", low, high);
      a.vote(wanted, W + 5, none);
      assert.deepEqual(formatBallots(a), ["98 -c ade/a", "99 -d abc/b", "105 -d e/"]);
      assert.equal(
        a.all()[2]!.change.fromWindow,
        without("d", W - 1).fromWindow,
        "the change is identical to the locked one",
      );
    }
  });
});

describe("a repeated vote", () => {
  function stuck(): Ballots {
    const a = voter("a");
    a.vote(without("e"), W, any);
    return a;
  }
  const ownBallots = (ballots: Ballots) =>
    ballots
      .all()
      .filter((one) => listed(one.votes).includes(0))
      .map((one) => one.ballot - W);

  it("is cast after a timeout that doubles up to a maximum", () => {
    const a = stuck();
    for (let window = W; window < W + 60; window++) a.vote(without("e", window), window, any);
    const [first, second] = [TIMEOUT_WINDOWS, TIMEOUT_WINDOWS + 2 * TIMEOUT_WINDOWS];
    const third = second + MAX_TIMEOUT_WINDOWS;
    assert.deepEqual(ownBallots(a).slice(0, 5), [0, first, second, third, third + MAX_TIMEOUT_WINDOWS]);
  });

  it("is cast after the initial timeout if the member now wants a different change", () => {
    const a = stuck();
    const last = TIMEOUT_WINDOWS + 2 * TIMEOUT_WINDOWS;
    for (let window = W; window <= W + last; window++) a.vote(without("e", window), window, any);
    for (let window = W + last + 1; window < W + 20; window++) a.vote(without("d", window), window, any);
    assert.deepEqual(ownBallots(a).slice(2, 5), [last, last + TIMEOUT_WINDOWS, last + 2 * TIMEOUT_WINDOWS]);
  });

  const carriers = [
    ["is absent, is cast in the next window", "e", 2],
    ["may still vote, is not cast yet", "", 1],
  ] as const;
  for (const [name, absent, expected] of carriers) {
    it(`if the deciding member ${name}`, () => {
      // Members a and b vote for one change and c and d for another, so e's vote decides.
      const a = voter("a", ballot(without("e"), "b"));
      a.vote(without("e"), W, any, set(VIEW, absent));
      a.merge(ballot(without("d"), "cd"), W);
      a.vote(without("e", W + 1), W + 1, none, set(VIEW, absent));
      assert.equal(formatBallots(a).filter((one) => one.includes("a")).length, expected, formatBallots(a).join(", "));
    });
  }

  it("is cast in the next window if the earlier proposal can no longer win", () => {
    const a = stuck();
    a.merge(ballot(without("d"), "bcd"), W);
    a.vote(without("e"), W, none);
    assert.deepEqual(ownBallots(a), [0], "no second vote is cast in the same window");
    a.vote(without("e", W + 1), W + 1, none);
    assert.deepEqual(ownBallots(a), [0, 1]);
  });

  it("is never cast in the same ballot, however many votes another change has there", () => {
    const a = stuck();
    a.merge(ballot(without("d"), "bcd"), W);
    a.vote(without("e", W + 1), W + 1, any);
    assert.deepEqual(formatBallots(a), ["100 -e a/", "100 -d bcd/", "101 -e a/"]);
  });

  it("is not cast while the outstanding votes could still carry the earlier proposal", () => {
    const a = stuck();
    a.merge(ballot(without("d"), "bc"), W);
    a.vote(without("e", W + 1), W + 1, none);
    assert.deepEqual(ownBallots(a), [0]);
  });

  it("is cast at once if a higher ballot proposes the same members", () => {
    const a = stuck();
    a.merge(ballot(without("e", W + 1), "b", "", W + 1), W + 1);
    a.vote(without("e", W + 1), W + 1, any);
    assert.deepEqual(ownBallots(a), [0, 1]);
  });

  it("is not triggered by a higher ballot that proposes different members", () => {
    const a = stuck();
    a.merge(ballot(without("d", W + 1), "b", "", W + 1), W + 1);
    a.vote(without("e", W + 1), W + 1, any);
    assert.deepEqual(ownBallots(a), [0]);
  });

  it("is possible however many ballots have failed before", () => {
    const a = stuck();
    for (let window = W; window < W + 2 * BALLOTS_KEPT; window++) {
      a.merge(ballot(without("d", window), "b", "", window), window);
    }
    const later = W + 2 * BALLOTS_KEPT + MAX_TIMEOUT_WINDOWS;
    a.vote(without("e", later), later, any);
    assert.equal(ownBallots(a).at(-1), later - W);
  });
});

describe("a lock", () => {
  const rows: readonly [string, string, string][] = [
    ["is taken after a quorum of votes, even without the member's own vote", "bcd", "100 -e bcd/a"],
    ["is not taken without a quorum of votes", "ab", "100 -e ab/"],
  ];
  for (const [name, votes, expected] of rows) {
    it(name, () => {
      const a = voter("a", ballot(without("e"), votes));
      a.lock(W);
      assert.deepEqual(formatBallots(a), [expected]);
    });
  }

  it("is not taken in a lower ballot after a vote in a higher one", () => {
    const a = voter("a");
    a.vote(without("d", W + 1), W + 1, any);
    a.merge(ballot(without("e"), "bcd"), W + 1);
    a.lock(W + 1);
    assert.deepEqual(formatBallots(a), ["101 -d a/", "100 -e bcd/"]);
  });

  it("may be taken in the ballot that the member voted in, even for a different change", () => {
    const a = voter("a");
    a.vote(without("d"), W, any);
    a.merge(ballot(without("e"), "bcd"), W);
    a.lock(W);
    assert.deepEqual(formatBallots(a), ["100 -d a/", "100 -e bcd/a"]);
  });

  it("prevents later votes and locks in lower ballots", () => {
    const a = voter("a", ballot(without("e"), "bcd"));
    a.lock(W);
    a.merge(ballot(without("d", W - 1), "bcde", "", W - 1), W);
    a.lock(W);
    a.vote(without("d"), W, any);
    assert.deepEqual(formatBallots(a), ["100 -e bcd/a", "99 -d bcde/"]);
  });

  it("leads to a vote for the same change in a higher ballot if too few members lock", () => {
    const a = voter("a", ballot(without("e"), "bcd"));
    a.lock(W);
    for (let window = W + 1; window <= W + TIMEOUT_WINDOWS; window++) a.vote(without("d", window), window, any);
    assert.deepEqual(formatBallots(a), ["100 -e bcd/a", `${W + TIMEOUT_WINDOWS} -e a/`]);
  });
});

describe("a commit", () => {
  const rows: readonly [string, string, boolean][] = [
    ["needs a quorum of locks", "abc", true],
    ["is not made by fewer locks than a quorum", "ab", false],
    ["is not made by votes alone", "", false],
  ];
  for (const [name, locks, expected] of rows) {
    it(name, () => {
      const commit = voter("a", ballot(without("e"), "abcde", locks)).committed();
      assert.equal(commit !== null, expected);
      if (commit !== null)
        assert.deepEqual(commit, { number: 2, ballot: W, change: without("e"), locks: set(VIEW, locks) });
    });
  }

  it("needs the locks in one ballot, so locks of the same change in two ballots do not add up", () => {
    const again = without("e", W - 1);
    assert.equal(voter("a", ballot(again, "abc", "ab", W - 1), ballot(again, "abc", "cd", W)).committed(), null);
  });

  it("needs no other agent in a view of one", () => {
    const alone = viewOf("a");
    const a = new Ballots(alone, 0);
    a.vote(change(alone, "", "b"), W, any);
    a.lock(W);
    assert.deepEqual(
      a.committed()?.change.added.map(({ id }) => id),
      ["b"],
    );
  });
});

describe("received ballots", () => {
  const good = ballot(without("e"), "bc", "b");
  const rows: readonly [string, Partial<Ballot>, boolean][] = [
    ["of the current window", {}, true],
    ["of the next window, from a clock that is ahead", { ballot: W + 1 }, true],
    ["that is two windows ahead", { ballot: W + 2 }, false],
    ["whose change takes effect as late as a busy swarm needs", { change: without("e", W + 4) }, true],
    ["whose change takes effect later than its window allows", { change: without("e", W + 5) }, false],
    ["that removes all members", { change: change(VIEW, "abcde") }, false],
    ["that adds an existing member", { change: change(VIEW, "", "", { added: [viewMember("a")] }) }, false],
    ["with votes from positions outside the view", { votes: Uint32Array.of(32) }, false],
    ["with locks from positions outside the view", { locks: Uint32Array.of(0, 1) }, false],
    ["without votes or locks", { votes: new Uint32Array(1), locks: new Uint32Array(1) }, false],
  ];
  for (const [name, part, expected] of rows) {
    it(`a ballot ${name} ${expected ? "is accepted" : "is ignored"}`, () => {
      const a = voter("a");
      assert.equal(a.merge({ ...good, ...part }, W), expected);
      assert.equal(a.hasUpdates(), expected);
      assert.equal(a.merge({ ...good, ...part }, W), false, "a duplicate changes nothing");
    });
  }

  it("votes and locks accumulate and are gossiped once, and a sent message is never modified", () => {
    const a = voter("a", ballot(without("e"), "b"));
    const [sent] = a.takeUpdates();
    assert.equal(a.merge(ballot(without("e"), "", "c"), W), true);
    assert.deepEqual([listed(sent!.votes), listed(sent!.locks)], [[1], []]);
    assert.deepEqual(
      a.takeUpdates().map(({ votes, locks }) => [listed(votes), listed(locks)]),
      [[[1], [2]]],
    );
    assert.deepEqual([a.hasUpdates(), a.takeUpdates()], [false, []]);
  });

  it("no more than `BALLOTS_KEPT` proposals are stored", () => {
    const a = voter("a");
    for (let i = 0; i < BALLOTS_KEPT; i++) {
      a.merge(ballot({ ...without("e"), added: [viewMember(`x${i}`)] }, "b", "b"), W);
    }
    assert.equal(a.all().length, BALLOTS_KEPT);
    a.merge(ballot(without("e"), "b", "b"), W);
    assert.equal(a.all().length, BALLOTS_KEPT);
  });

  it("evicted proposals are also removed from the updates that wait to be gossiped", () => {
    const a = voter("a");
    const last = W + BALLOTS_KEPT + 5;
    for (let window = W; window <= last; window++) a.merge(ballot(without("c", window), "b", "", window), window);
    const sent = a.takeUpdates().map((one) => one.ballot);
    assert.deepEqual(
      sent,
      Array.from({ length: BALLOTS_KEPT }, (_, i) => last - BALLOTS_KEPT + 1 + i),
    );
  });

  it("eviction keeps locked proposals, the member's own vote and the highest other ballots", () => {
    const a = voter("a");
    a.vote(without("d"), W, none);
    a.merge(ballot(without("e", W + 1), "bcd", "b", W + 1), W + 1);
    const [first, last] = [W + 2, W + 2 * BALLOTS_KEPT];
    for (let window = first; window <= last; window++) a.merge(ballot(without("c", window), "b", "", window), window);
    const numbers = a.all().map((one) => one.ballot);
    assert.equal(numbers.length, BALLOTS_KEPT);
    const idleWindow = Array.from({ length: BALLOTS_KEPT - 2 }, (_, i) => last - i).reverse();
    assert.deepEqual(numbers, [W, W + 1, ...idleWindow]);
  });

  it("a lock is accepted even when unlocked proposals of the same age are dropped", () => {
    const a = voter("a");
    const last = W + BALLOTS_KEPT;
    for (let window = W + 1; window <= last + 1; window++)
      a.merge(ballot(without("c", window), "b", "", window), window);
    a.merge(ballot(without("e"), "bcd"), last);
    assert.equal(
      a.all().some((one) => one.ballot === W),
      false,
    );
    a.merge(ballot(without("e"), "bcd", "b"), last);
    a.vote(null, last, none);
    assert.deepEqual(formatBallots(a).slice(-2), ["100 -e bcd/b", `${last} -e a/`]);
    assert.equal(a.all().length, BALLOTS_KEPT);
  });
});

describe("an agent that votes in the place of a dead member", () => {
  function successorOf(dead: Ballots, id: string): Ballots {
    const ballots = new Ballots(VIEW, -1);
    ballots.resume(VIEW.positionOf(id), structuredClone(dead.promises));
    return ballots;
  }

  it("casts no second vote in a ballot, and locks no lower one", () => {
    const dead = voter("a");
    dead.vote(without("e"), W, any);
    const successor = successorOf(dead, "a");
    successor.merge(ballot(without("d"), "bc"), W);
    successor.merge(ballot(without("c", W - 1), "bde", "", W - 1), W);
    successor.vote(without("d"), W, any);
    successor.lock(W);
    assert.deepEqual(formatBallots(successor), ["100 -d bc/", "99 -c bde/"]);
  });

  it("tells of a lock that only the dead member knew, and votes for nothing else", () => {
    const dead = voter("a", ballot(without("e"), "bcd"));
    dead.lock(W);
    const successor = successorOf(dead, "a");
    assert.equal(successor.takeUpdates().length, 1);
    successor.vote(without("a", W + 9), W + 9, any);
    assert.deepEqual(formatBallots(successor), ["100 -e /a", "109 -e a/"]);
  });
});
