// These tests reorder and drop the voters' messages at random. A view must never get two successors, and it must get
// one when all messages arrive.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Ballots } from "../../../../node/core/agreement/consensus/ballots.ts";
import type { Ballot, Commit, ViewChange } from "../../../../node/core/frame.ts";
import { ACTIVATION_WINDOWS, MAX_TIMEOUT_WINDOWS } from "../../../../node/core/limits.ts";
import { listed } from "../../../../node/core/view/bitset.ts";
import { type AgreedView, keyOf } from "../../../../node/core/view/view.ts";
import { forSeeds, type Random } from "../../../support/random.ts";
import { change, letters, viewOf } from "../support.ts";

const W = 100;
const any = () => true;

/** Simulates voters that want different changes and whose clocks differ by up to one window. */
class Voters {
  readonly view: AgreedView;
  readonly voters: Ballots[];
  readonly commits = new Map<string, Commit>();
  readonly #random: Random;
  readonly #wantedRemovals: string[];
  readonly #isStubborn: boolean;
  #inFlight: { readonly to: number; readonly ballot: Ballot }[] = [];
  window = W;

  constructor(random: Random) {
    this.#random = random;
    this.view = viewOf(letters(random.integer(3, 7)));
    this.voters = this.view.ids.map((_, self) => new Ballots(this.view, self));
    this.#wantedRemovals = this.view.ids.map(() => random.pick(this.view.ids.slice(0, 3)));
    this.#isStubborn = random.next() < 0.3;
  }

  #candidateOf(self: number, window: number): ViewChange {
    return change(this.view, this.#wantedRemovals[self]!, "", { fromWindow: window + ACTIVATION_WINDOWS });
  }

  /** Lets one voter vote, lock and send its updates to a random subset of the other voters. */
  act(self: number, lossRate: number): void {
    const one = this.voters[self]!;
    const window = this.window + (self % 2);
    const candidate = this.#candidateOf(self, window);
    const isAcceptable = (other: ViewChange) => !this.#isStubborn || other.removed.join() === candidate.removed.join();
    if (this.#random.next() < 0.6) one.vote(this.#random.next() < 0.9 ? candidate : null, window, isAcceptable);
    if (this.#random.next() < 0.6) one.lock(window);
    this.#recordCommit(one);
    for (const ballot of one.takeUpdates()) {
      for (const to of this.voters.keys()) {
        if (to !== self && this.#random.next() >= lossRate) this.#inFlight.push({ to, ballot });
      }
    }
  }

  /** Delivers one randomly chosen message that is in flight. */
  deliver(): void {
    if (this.#inFlight.length === 0) return;
    const [one] = this.#inFlight.splice(this.#random.integer(0, this.#inFlight.length - 1), 1);
    this.voters[one!.to]!.merge(one!.ballot, this.window);
    this.#recordCommit(this.voters[one!.to]!);
  }

  /** Runs three rounds in which every voter receives all ballots, votes and locks. */
  exchangeAll(): void {
    for (let round = 0; round < 3; round++) {
      const all = this.voters.flatMap((one) => one.all());
      for (const [self, one] of this.voters.entries()) {
        for (const ballot of all) one.merge(ballot, this.window);
        one.vote(this.#candidateOf(self, this.window), this.window, any);
        one.lock(this.window);
        this.#recordCommit(one);
      }
    }
  }

  #recordCommit(one: Ballots): void {
    const commit = one.committed();
    if (commit !== null) this.commits.set(keyOf(commit.change), commit);
  }

  /** Returns the changes that a quorum has locked in a single ballot, even if no voter knows that yet. */
  decided(): Set<string> {
    const locks = new Map<string, Set<number>>();
    for (const [self, one] of this.voters.entries()) {
      for (const ballot of one.all()) {
        if (!listed(ballot.locks).includes(self)) continue;
        const key = `${ballot.ballot}/${keyOf(ballot.change)}`;
        locks.set(key, (locks.get(key) ?? new Set()).add(self));
      }
    }
    const won = [...locks].filter(([, by]) => {
      const bits = Uint32Array.of([...by].reduce((sum, position) => sum | (1 << position), 0));
      return this.view.isQuorum(bits);
    });
    return new Set(won.map(([key]) => key.slice(key.indexOf("/") + 1)));
  }

  runRandomly(steps: number, lossRate: number): void {
    for (let i = 0; i < steps; i++) {
      const dice = this.#random.next();
      if (dice < 0.05) this.window++;
      else if (dice < 0.4) this.act(this.#random.integer(0, this.voters.length - 1), lossRate);
      else this.deliver();
      assert.ok(this.commits.size <= 1, [...this.commits.keys()].join(" and "));
    }
    const decided = this.decided();
    assert.ok(decided.size <= 1, [...decided].join(" and "));
    for (const key of this.commits.keys()) assert.ok(decided.has(key), `${key} is committed without a quorum of locks`);
  }
}

describe("voters whose messages are reordered or lost", () => {
  for (const lossRate of [0, 0.3, 0.7]) {
    it(`never commit two successors of one view (${lossRate * 100} % of messages lost)`, () => {
      forSeeds(250, (random) => new Voters(random).runRandomly(600, lossRate));
    });
  }

  it("commit one view once all messages arrive, and keep any earlier decision", () => {
    forSeeds(150, (random) => {
      const voters = new Voters(random);
      voters.runRandomly(300, 0.5);
      const before = voters.decided();
      for (let i = 0; i < 3 * MAX_TIMEOUT_WINDOWS; i++) {
        voters.window++;
        voters.exchangeAll();
      }
      assert.equal(voters.commits.size, 1);
      for (const one of voters.voters) assert.notEqual(one.committed(), null, "every voter knows the commit");
      for (const key of before) assert.ok(voters.commits.has(key), "an earlier decision is kept");
    });
  });
});
