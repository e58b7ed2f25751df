// Tests that idle connections make room for new ones when a thread is at its limit.
// Process: its own, because it sets the thread's budget.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Budget } from "../../../node/budget/budget.ts";
import { threadBudget, useBudget } from "../../../node/budget/thread-budget.ts";
import { Bag } from "../../../node/common/bag.ts";
import { IdleReaper } from "../../../node/protocols/http/idle-reaper.ts";

test("at the limit, each new connection closes one that is still idle, and is refused if none is", () => {
  useBudget(Budget.allocate(1, 0, 0), 0);
  const open = new Bag();
  const states = [{}, {}, {}, { load: 1 }, { isFinishing: true }, { idle: { isWanted: () => true } }];
  const [reused, lost] = states.map((state) => {
    const connection = { load: 0, idle: { isWanted: () => false }, close: () => open.delete(connection), ...state };
    open.add(connection);
    return connection;
  });
  new IdleReaper(() => [{ connections: () => open.all() }]).watch();
  const attempt = () => [threadBudget.refusalOfConnection()?.errorCode, open.size];
  assert.deepEqual(attempt(), [undefined, 5]);
  reused.load = 1;
  lost.close();
  assert.deepEqual(attempt(), ["EMFILE", 4]);
  reused.load = 0;
  assert.deepEqual(attempt(), [undefined, 3]);
});
