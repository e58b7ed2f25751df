// Tests that the responses to a pending query are counted only once.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Outbox } from "../../../node/core/outbox.ts";
import { PendingQuery, PendingQueries } from "../../../node/core/results/pending-queries.ts";
import { isEmpty, listed, EMPTY_BITSET, positionsOf } from "../../../node/core/view/bitset.ts";
import { NO_TOTALS } from "../../../node/metrics/merge.ts";
import { point, snapshot } from "../support.ts";
import { viewOf } from "./query-network.ts";

it("a part that arrives twice counts once, even if the first copy was already forwarded", () => {
  const pendingQueries = new PendingQueries(new Outbox());
  const pendingQuery = new PendingQuery(viewOf(["a", "b", "c"], 1), { run: "run", have: [], fromPoint: 0, sinceMs: 0 });
  const ask = positionsOf([1, 2], 3);
  pendingQueries.ask(
    pendingQuery,
    "b",
    { lineage: "lineage", view: 1, ask, avoid: EMPTY_BITSET, silent: EMPTY_BITSET, timeoutMs: 1000 },
    0,
  );
  const heard = positionsOf([1], 3);
  const part = {
    heard,
    reported: heard,
    done: EMPTY_BITSET,
    failed: EMPTY_BITSET,
    totals: NO_TOTALS,
    intervals: [],
    isStale: false,
    atMs: 0,
  };
  pendingQueries.onResponse("b", { id: 1, more: true, part }, [], 0);
  assert.deepEqual(listed(pendingQuery.takePart().heard), [1]);
  pendingQueries.onResponse("b", { id: 1, more: true, part }, [], 0);
  assert.ok(isEmpty(pendingQuery.collected.heard));
});

it("the newest copy of a lost member's report wins, and keeps the points of the copy that it extends", () => {
  const pendingQuery = new PendingQuery(viewOf(["a"], 1), { run: "r", have: [] });
  pendingQuery.hold({ since: 0, snapshot: snapshot("b", 2, { points: [point(0, 5), point(1, 1)] }) });
  pendingQuery.hold({ since: 2, snapshot: snapshot("b", 3, { points: [point(1, 5)] }) });
  pendingQuery.hold({ since: 0, snapshot: snapshot("b", 1) });
  pendingQuery.hold({ since: 0, snapshot: snapshot("b", 9, { run: "other" }) });
  assert.deepEqual(pendingQuery.held.get("b"), {
    since: 0,
    snapshot: snapshot("b", 3, { points: [point(0, 5), point(1, 5)] }),
  });
});
