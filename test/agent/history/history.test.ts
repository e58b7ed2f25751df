// Tests that all agents give the same summary and judgement of an ended run, also after leaves and restarts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { History } from "../../../node/agent/history/history.ts";
import { checkJudgement, Judgements } from "../../../node/agent/history/judgements.ts";
import { Store } from "../../../node/agent/history/store.ts";
import { entryOf } from "../../../node/agent/history/stored-run.ts";
import { withOutcome } from "../../../node/summary/judging/judge.ts";
import "../../../node/tools/table.ts";
import { NOW, plan, runOf } from "../../core/support.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { until } from "../../support/until.ts";

const record = runOf(plan(1, 1), NOW);
const log = { warn() {} };
const summaryOf = (reported, coverage = 1) =>
  fullSummary({ run: "r", agents: { planned: 4, reported, lost: 0, coverage } });
const WHOLE = summaryOf(4);
const { outcome } = withOutcome(WHOLE);

/** Returns the settings of a history directory that holds these copies of the run. */
async function diskWith(...copies) {
  const config = { directory: temporaryFolder(), maxRuns: 100, maxBytes: 1e8 };
  for (const copy of copies) {
    const run = { schema: "loadswarm.stored-run/1", publishedAtMs: NOW, summary: WHOLE, plan: {}, ...copy };
    await new Store(config, log).put(Buffer.from(JSON.stringify(run)));
  }
  return config;
}

/** Returns a function that adds an agent to a swarm whose members call each other in memory. */
function swarmOf(t) {
  const members = [];
  return async (config = null) => {
    const self = { id: `agent-${members.length}`, addresses: [] };
    const network = { serve: async (respond) => (self.respond = respond), call: (to, message) => to.respond(message) };
    const history = new History({
      config,
      self: self.id,
      network,
      log,
      members: () => members,
      record: () => record,
      gather: async () => ({ summary: WHOLE }),
    });
    t.after(() => history.close());
    await history.start();
    members.push(self);
    return history;
  };
}

const untilStored = (config, revision = 1) =>
  until("the run is stored", async () =>
    (await new Store(config, log).entries()).some((entry) => entry.revision >= revision),
  );

test("a later judgement adds to the earlier one on every agent, also on a newcomer and without any disk", async (t) => {
  const join = swarmOf(t);
  const [a, b] = [await join(), await join()];
  await a.judge({ record, summary: WHOLE }, { outcome });
  await b.judge({ record, ...(await b.settle(record, { summary: WHOLE })) }, { accepted: true });
  for (const agent of [a, b, await join()])
    assert.deepEqual(await agent.settle(record, { summary: WHOLE }), {
      summary: WHOLE,
      exchanges: undefined,
      judgement: { outcome, accepted: true },
    });
  const [listed] = await (await join()).list([{ run: "r", state: "finished" }], 10);
  assert.equal(listed.outcome.text, "failed, accepted");
  const later = { ...record, spec: { ...record.spec, publishedAtMs: NOW + 1 } };
  assert.deepEqual(
    (await a.settle(later, { summary: WHOLE })).judgement,
    undefined,
    "a later run with the same id is not judged",
  );
});

test("the latest judgement wins in any order, and is passed only to those that lack it", async () => {
  const [first, second] = [{ outcome }, { outcome, accepted: true }].map((judgement) => ({
    entry: entryOf({ publishedAtMs: 1, summary: WHOLE, judgement }, 0),
    judgement,
  }));
  for (const order of [
    [first, second],
    [second, first],
  ]) {
    const judgements = new Judgements(null);
    judgements.take(order);
    assert.deepEqual(await judgements.newerThan(new Map([["r~1", first.entry.revision]])), [second]);
    assert.deepEqual(await judgements.newerThan(new Map([["r~1", second.entry.revision]])), []);
  }
});

test("a judgement from an agent without a disk outlasts a restart of all agents", async (t) => {
  const [join, disk] = [swarmOf(t), await diskWith({ judgement: { outcome } })];
  await join(disk);
  const judge = await join();
  await judge.judge(await judge.read("r"), { accepted: true });
  const rejoin = swarmOf(t);
  await rejoin(disk);
  assert.deepEqual(await (await rejoin()).settle(record, { summary: WHOLE }), {
    summary: WHOLE,
    exchanges: undefined,
    judgement: { outcome, accepted: true },
  });
});

test("a run that has not ended cannot be judged, and one that was stopped cannot be accepted", () => {
  assert.throws(() => checkJudgement({ summary: { ...WHOLE, state: "running" } }, { outcome }), /has not ended/);
  assert.throws(
    () => checkJudgement({ summary: { ...WHOLE, state: "stopped" } }, { accepted: true }),
    /cannot be a baseline/,
  );
});

test("an agent gives the most complete of its own summary and the stored ones", async (t) => {
  const join = swarmOf(t);
  for (const reported of [2, 4, 3]) await join(await diskWith({ summary: summaryOf(reported) }));
  for (const [name, gathered, reported] of [
    ["some agents are missing", [summaryOf(1, 0.25)], 4],
    ["it knows of no agent of the run", [summaryOf(0)], 4],
    ["it has forgotten some agents", [WHOLE, summaryOf(1)], 4],
    ["it has more than is stored", [summaryOf(5, 0.5)], 5],
  ]) {
    const agent = await join();
    for (const summary of gathered)
      assert.equal((await agent.settle(record, { summary })).summary.agents.reported, reported, name);
  }
});

test("a more complete summary replaces the stored one", async (t) => {
  const disk = await diskWith();
  const agent = await swarmOf(t)(disk);
  await agent.settle(record, { summary: summaryOf(3, 0.75) });
  await agent.settle(record, { summary: WHOLE });
  await untilStored(disk, entryOf({ publishedAtMs: NOW, summary: WHOLE }, 0).revision);
});

test("an agent that leaves hands over a run that has just ended, although no client has asked for it", async (t) => {
  const [join, disk] = [swarmOf(t), await diskWith()];
  await join(disk);
  const leaver = await join(await diskWith());
  leaver.event({ type: "run", run: "r", state: "finished" });
  await leaver.handOver();
  leaver.close();
  await untilStored(disk);
});
