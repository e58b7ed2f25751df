// These tests check when a heartbeat is sent: at once in a quiet swarm, otherwise after suspicions have settled, and
// always within its window.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { HeartbeatDebounce } from "../../../../node/core/agreement/lease/heartbeat-debounce.ts";
import { STABLE_MS, startOf, UNSTABLE_MS, WINDOW_MS } from "../../../../node/core/limits.ts";
import { listed } from "../../../../node/core/view/bitset.ts";
import { agreementOf, W } from "../local-swarm.ts";
import { suspicion, idsOf, viewOf } from "../support.ts";

const AT = startOf(W);

describe("a heartbeat is sent", () => {
  const rows: readonly [string, readonly number[], number][] = [
    ["at the start of the window if no suspicion has arrived", [], AT],
    ["at the start of the window if suspicions have already settled", [AT - STABLE_MS], AT],
    ["after a suspicion from just before the window has settled", [AT - 10], AT - 10 + STABLE_MS],
    ["after the latest suspicion has settled", [AT - 10, AT + 50], AT + 50 + STABLE_MS],
    ["after `UNSTABLE_MS` if suspicions keep arriving", [AT + UNSTABLE_MS - 10], AT + UNSTABLE_MS],
  ];
  for (const [name, heardMs, expected] of rows) {
    it(name, () => {
      const debounce = new HeartbeatDebounce();
      debounce.setPending(W);
      for (const ms of heardMs) debounce.mayChange(ms);
      // A heartbeat that is due earlier is sent at the start of the window, because no turn checks it before.
      assert.equal(Math.max(AT, debounce.dueMs()), expected);
    });
  }

  it("within its own window", () => assert.ok(UNSTABLE_MS < WINDOW_MS));

  it("only once per window", () => {
    const debounce = new HeartbeatDebounce();
    assert.equal(debounce.dueMs(), Infinity);
    debounce.setPending(W);
    debounce.setPending(null);
    assert.equal(debounce.dueMs(), Infinity);
  });
});

describe("a member that receives a suspicion", () => {
  it("delays its heartbeat until the other observers' suspicions have arrived", () => {
    const view = viewOf("abcdef", { fromWindow: W - 100 });
    const a = agreementOf("a", view, AT - 10);
    const sentExclusions = () =>
      (a.takeUpdates().heartbeats ?? [])
        .filter(({ window }) => window === W)
        .map(({ excluded }) => idsOf(view, listed(excluded)));
    const hear = (ids: string, atMs: number) =>
      a.take({ suspicions: [...ids].map((id) => suspicion(view, "f", id, "closed")) }, atMs);
    hear("b", AT - 10);
    a.turn(AT, AT);
    assert.deepEqual(sentExclusions(), []);
    hear("cde", AT + 20);
    a.turn(AT + 50, AT + 50);
    assert.deepEqual(sentExclusions(), []);
    assert.ok(a.nextMs() <= AT + 20 + STABLE_MS);
    a.turn(AT + 20 + STABLE_MS, AT + 20 + STABLE_MS);
    assert.deepEqual(sentExclusions(), ["f"]);
  });
});
