// These tests check that a member's heartbeats refute its observers' suspicions that it is silent.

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

const heartbeatFrom =
  (ids: string): Step =>
  (suspicions, { current }) =>
    suspicions.refute(() => set(current, ids));
const suspectedBy =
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

describe("a member that two of its three observers suspect as silent", () => {
  const rows: readonly [string, readonly Step[], boolean][] = [
    ["stays if it sends a heartbeat", [heartbeatFrom("a")], false],
    ["is excluded if only other members send heartbeats", [heartbeatFrom("bcd")], true],
    ["stays if its later heartbeats are delayed", [heartbeatFrom("a"), heartbeatFrom("")], false],
    ["stays in the next view after it has refuted the suspicions", [heartbeatFrom("a"), joins], false],
    ["is still excluded in the next view if it has sent no heartbeat", [joins], true],
    ["stays if its heartbeat only arrives in the next view", [joins, heartbeatFrom("a")], false],
    [
      "is excluded after a new suspicion, which revives the earlier ones",
      [heartbeatFrom("a"), suspectedBy("b", "silent")],
      true,
    ],
    ["stays when a further observer sends a withdrawal", [heartbeatFrom("a"), suspectedBy("d", "none")], false],
    ["is excluded once it has sent no recent heartbeat", [heartbeatFrom("a"), present("bcd")], true],
    [
      "is excluded despite its heartbeat if one of its links has closed",
      [suspectedBy("b", "closed"), heartbeatFrom("a")],
      true,
    ],
  ];
  for (const [name, steps, isOut] of rows) {
    it(name, () => {
      const chain = chainOf(viewOf("abcd"));
      const suspicions = suspecting(chain, "a", "bc");
      for (const step of steps) {
        // This call fills the cache, so the test fails if the step does not invalidate it.
        suspicions.excluded();
        step(suspicions, chain);
      }
      assert.deepEqual([excludedIn(chain, suspicions), suspicions.isSuspected("a")], [isOut ? "a" : "", isOut]);
    });
  }
});

it("a refutation is reported only once", () => {
  const chain = chainOf(viewOf("abcd"));
  const suspicions = suspecting(chain, "a", "bc");
  assert.deepEqual(
    ["b", "a", "a"].map((ids) => heartbeatFrom(ids)(suspicions, chain)),
    [false, true, false],
  );
});

it("a link that closed before a member rejoined does not prevent a refutation", () => {
  const chain = chainOf(viewOf("abcd"));
  const suspicions = suspecting(chain, "a", "d", "closed");
  for (const [removed, added] of [
    ["a", []],
    ["", [viewMember("a", { incarnation: 9 })]],
  ] as const) {
    assert.equal(chain.adopt(commitOf(chain.current, change(chain.current, removed, "", { added }))), true);
    suspicions.viewChanged();
  }
  for (const observer of "bc") suspectedBy(observer, "silent")(suspicions, chain);
  assert.equal(excludedIn(chain, suspicions), "a");
  heartbeatFrom("a")(suspicions, chain);
  assert.equal(excludedIn(chain, suspicions), "");
});

describe("a heartbeat", () => {
  const rows: readonly [string, number, boolean][] = [
    ["of the current window refutes a suspicion", W, false],
    ["of the previous window refutes a suspicion", W - 1, false],
    ["of an older window does not refute a suspicion", W - 2, true],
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
