// Tests when an agent stores and copies an ended run for which no client asks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { History } from "../../../node/agent/history/history.ts";
import { COPIES, Keepers } from "../../../node/agent/history/keepers.ts";
import { Store } from "../../../node/agent/history/store.ts";
import "../../../node/tools/table.ts";
import { NOW, plan, runOf } from "../../core/support.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { manualTime } from "../manual-time.ts";

const ENDED = { type: "run", run: "r", state: "finished" };

/** Starts the history of the keeper at `place`. Its disk and its peers respond as the returned `world` says. */
async function keeperAt(t, place) {
  const world = { keepers: 5, state: "finished", found: null, isCopied: true, stored: [] };
  t.mock.method(Store.prototype, "disk", async () => "disk");
  t.mock.method(Store.prototype, "entries", async () => [{}]);
  t.mock.method(Store.prototype, "put", async (bytes) => world.stored.push(JSON.parse(bytes).summary.state));
  t.mock.method(Keepers.prototype, "all", () => Array.from({ length: world.keepers }, (_, i) => ({ id: `k${i}` })));
  t.mock.method(Keepers.prototype, "find", async () => world.found);
  const spread = t.mock.method(Keepers.prototype, "spread", async () => world.isCopied);
  const history = new History({
    config: { directory: temporaryFolder(), maxRuns: 100, maxBytes: 1e8 },
    self: `k${place}`,
    network: { serve() {} },
    log: { warn() {} },
    record: () => runOf(plan(1, 1), NOW),
    gather: async () => ({ summary: fullSummary({ run: "r", state: world.state }) }),
  });
  t.after(() => history.close());
  const pass = manualTime(t);
  await history.start();
  return { history, world, pass, offers: () => spread.mock.callCount() };
}

for (const found of [null, {}]) {
  test(`a standby waits for the first keepers, and stores ${found ? "nothing if they have" : "the run if they have not"}`, async (t) => {
    const { history, world, pass } = await keeperAt(t, COPIES);
    history.event(ENDED);
    await pass(2750);
    assert.deepEqual(world.stored, []);
    world.found = found;
    await pass(250);
    assert.deepEqual(world.stored, found ? [] : ["finished"]);
  });
}

test("a run is stored only after its last iteration, and then soon, however long that took", async (t) => {
  const { history, world, pass } = await keeperAt(t, 0);
  world.state = "running";
  history.event(ENDED);
  await pass(32_000);
  world.state = "stopped";
  await pass(3000);
  assert.deepEqual(world.stored, ["stopped"]);
});

test("runs are copied again after a new run, a change of the keepers and a failed copy, and otherwise not", async (t) => {
  const { history, world, pass, offers } = await keeperAt(t, 0);
  const offersAfter = async (event, change = {}) => {
    const before = offers();
    Object.assign(world, change);
    history.event(event);
    await pass(1000);
    return offers() - before;
  };
  await pass(500);
  assert.equal(await offersAfter({ type: "joined" }), 0);
  assert.equal(await offersAfter(ENDED), 1);
  assert.equal(await offersAfter({ type: "lost" }, { keepers: 4, isCopied: false }), 1);
  assert.equal(await offersAfter({ type: "joined" }, { isCopied: true }), 1);
  assert.equal(await offersAfter({ type: "joined" }), 0);
});

test("a silent keeper holds up an agent that leaves for only 3 s", async (t) => {
  const { history, world, pass } = await keeperAt(t, 0);
  world.isCopied = new Promise(() => {});
  let hasLeft = false;
  void history.handOver().then(() => (hasLeft = true));
  await pass(2750);
  assert.equal(hasLeft, false);
  await pass(250);
  assert.equal(hasLeft, true);
});
