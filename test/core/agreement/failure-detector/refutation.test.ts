// Who answers roll calls is not silent, whatever its observers say.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Suspicions } from "../../../../node/core/agreement/failure-detector/suspicions.ts";
import { startOf } from "../../../../node/core/limits.ts";
import type { Chain } from "../../../../node/core/view/chain.ts";
import { NOW } from "../../support.ts";
import { agreementOf, W } from "../local-swarm.ts";
import {
  suspicion,
  suspecting,
  chainOf,
  change,
  commitOf,
  excludedIn,
  type Kind,
  set,
  viewMember,
  viewOf,
} from "../support.ts";

type Step = (suspicions: Suspicions, chain: Chain) => unknown;

const answer =
  (ids: string): Step =>
  (suspicions, { current }) =>
    suspicions.refute(() => set(current, ids));
const says =
  (observer: string, kind: Kind): Step =>
  (suspicions, { current }) =>
    suspicions.take(suspicion(current, "a", observer, kind, 2), NOW);
const present =
  (ids: string): Step =>
  (suspicions, { current }) =>
    suspicions.presence(set(current, ids));
const joins: Step = (suspicions, chain) => {
  chain.adopt(commitOf(chain.current, change(chain.current, "", "x")));
  suspicions.viewChanged();
};

describe("a member that two of its three observers accuse of silence", () => {
  const rows: readonly [string, readonly Step[], boolean][] = [
    ["stays once it answers", [answer("a")], false],
    ["goes while only others answer", [answer("bcd")], true],
    ["stays when its next answers are late", [answer("a"), answer("")], false],
    ["stays in the next view", [answer("a"), joins], false],
    ["goes in the next view if it has not answered", [joins], true],
    ["stays if it answers only in the next view", [joins, answer("a")], false],
    ["goes when it is accused anew, by the words of before too", [answer("a"), says("b", "silent")], true],
    ["stays when one more takes a word back", [answer("a"), says("d", "none")], false],
    ["goes when it has been in no roll call of late", [answer("a"), present("bcd")], true],
    ["goes though it answers if a link of it has closed", [says("b", "closed"), answer("a")], true],
  ];
  for (const [name, steps, isOut] of rows) {
    it(name, () => {
      const chain = chainOf(viewOf("abcd"));
      const suspicions = suspecting(chain, "a", "bc");
      for (const step of steps) {
        // What was found out before must not be told again.
        suspicions.excluded();
        step(suspicions, chain);
      }
      assert.deepEqual([excludedIn(chain, suspicions), suspicions.isSuspected("a")], [isOut ? "a" : "", isOut]);
    });
  }
});

it("a refutation is news once", () => {
  const chain = chainOf(viewOf("abcd"));
  const suspicions = suspecting(chain, "a", "bc");
  assert.deepEqual(
    ["b", "a", "a"].map((ids) => answer(ids)(suspicions, chain)),
    [false, true, false],
  );
});

it("that its links closed before it came back keeps no member from refuting", () => {
  const chain = chainOf(viewOf("abcd"));
  const suspicions = suspecting(chain, "a", "d", "closed");
  for (const [removed, added] of [
    ["a", []],
    ["", [viewMember("a", { incarnation: 9 })]],
  ] as const) {
    assert.equal(chain.adopt(commitOf(chain.current, change(chain.current, removed, "", { added }))), true);
    suspicions.viewChanged();
  }
  for (const observer of "bc") says(observer, "silent")(suspicions, chain);
  assert.equal(excludedIn(chain, suspicions), "a");
  answer("a")(suspicions, chain);
  assert.equal(excludedIn(chain, suspicions), "");
});

describe("the answer that refutes is", () => {
  const rows: readonly [string, number, boolean][] = [
    ["of this window", W, false],
    ["or of the last", W - 1, false],
    ["no older one", W - 2, true],
  ];
  for (const [name, window, isOut] of rows) {
    it(name, () => {
      const view = viewOf("abcd");
      const agreement = agreementOf("d", view, startOf(W));
      const heartbeats = [{ view: view.number, window, excluded: set(view, ""), present: set(view, "a") }];
      agreement.take({ heartbeats, suspicions: [suspicion(view, "a", "b"), suspicion(view, "a", "c")] }, startOf(W));
      agreement.turn(startOf(W), startOf(W));
      assert.equal(agreement.isExcluded("a"), isOut);
    });
  }
});
