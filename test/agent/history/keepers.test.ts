import assert from "node:assert/strict";
import { test } from "node:test";
import { Keepers } from "../../../node/agent/history/keepers.ts";
import { Store } from "../../../node/agent/history/store.ts";
import "../../../node/tools/table.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { storedRun } from "./runs.ts";

/** Creates agents that call each other in memory. An agent gets its directory when it is first used. */
function swarmOf(size, prefix, directoryOf = () => temporaryFolder()) {
  const members = Array.from({ length: size }, (_, i) => ({ id: `${prefix}-${i}`, addresses: [] }));
  const swarm = { members, agents: new Map(), called: [], silent: new Set(), agent };
  function agent(id) {
    if (swarm.agents.has(id)) return swarm.agents.get(id);
    const directory = directoryOf(id);
    const store = directory && new Store({ directory, maxRuns: 100, maxBytes: 1e8 }, { warn() {} });
    const made = { id, directory, store };
    const call = (to, message) => {
      swarm.called.push(to.id);
      return swarm.silent.has(to.id) ? new Promise(() => {}) : agent(to.id).respond(message);
    };
    const network = { serve: async (respond) => (made.respond = respond), call };
    made.keepers = new Keepers({ self: id, store, network, members: () => members, stored() {} });
    void made.keepers.serve();
    made.spread = async () => made.keepers.spread(await store.entries(), (copy) => store.read(copy));
    swarm.agents.set(id, made);
    return made;
  }
  return swarm;
}

async function holdersIn({ agents }) {
  const holders = [];
  for (const one of agents.values()) if ((await one.store?.entries())?.length) holders.push(one);
  return holders;
}

test("after 3,000 agents got new ids, one without a disk finds a run by asking eight of them", async () => {
  const before = swarmOf(3000, "old");
  const first = before.agent(before.agent("old-0").keepers.all()[0].id);
  await first.store.put(storedRun("a", 1));
  assert.equal(await first.spread(), true);
  const holders = await holdersIn(before);
  assert.equal(holders.length, 3);

  const disks = { "new-7": holders[2].directory, "new-9": null };
  const after = swarmOf(3000, "new", (id) => (id in disks ? disks[id] : temporaryFolder()));
  await after.agent("new-7").spread();
  assert.equal(new Set(after.called).size, 1);
  await after.agent(after.called[0]).spread();
  assert.equal((await holdersIn(after)).length, 4);
  after.silent.add(after.called[0]);
  after.called.length = 0;
  const { keepers } = after.agent("new-9");
  assert.equal((await keepers.list(100))[0].run, "a");
  assert.equal(after.called.length, 8);
  assert.equal((await keepers.read("a")).summary.run, "a");
});

test("keepers that share a directory or have none do not count as copies", async () => {
  const order = swarmOf(8, "x", () => null)
    .agent("x-0")
    .keepers.all()
    .map(({ id }) => id);
  const shared = temporaryFolder();
  const swarm = swarmOf(
    8,
    "x",
    (id) => [shared, shared, null, shared][order.indexOf(id)] ?? (id === order[2] ? null : temporaryFolder()),
  );
  await swarm.agent(order[0]).store.put(storedRun("a", 1));
  await swarm.agent(order[0]).spread();
  assert.equal(new Set((await holdersIn(swarm)).map(({ directory }) => directory)).size, 3);
});
