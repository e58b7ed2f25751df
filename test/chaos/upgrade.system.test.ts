// Tests a rolling upgrade during a run. Agents of the last release are replaced one by one with the current code, as a
// DaemonSet would do. Both versions must form one swarm and carry one run, which an old agent receives and a new agent
// stops. The load is measured from nginx's log.
// Kind: real-time, because it holds guarantees to their times.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Summary } from "../../node/core/summary-type.ts";
import { measure } from "../support/measure.ts";
import { checkOutRelease, hasReleasedCommit } from "../support/released-version.ts";
import { longestStallMs } from "../support/stall-detector.ts";
import type { AgentProcess } from "./agent-process.ts";
import { type Recovery, recovery, twice, type Worst, worstSecond } from "./figures.ts";
import type { Hit } from "./nginx-log.ts";
import { longestUntilUseful, untilFull } from "./run-scenario.ts";
import { Starvation } from "./starvation.ts";
import { type Run, Swarm } from "./swarm.ts";
import { chaosMissing, type OpenTestbed, openTestbed } from "./testbed.ts";

const AGENTS = 3;
/** These two bounds come from the guarantees "never more" and "seamless scaling". */
const MAX_RATIO = 1.05;
const USEFUL_MS = 5000;
const JOIN_MS = 60_000;
/**
 * The test waits `SETTLE_MS` after the last replacement, and `DRAIN_MS` after the stop for the last requests to be
 * logged.
 */
const SETTLE_MS = 2000;
const DRAIN_MS = 2000;
const DONE_MS = 20_000;

interface UpgradeRecord {
  readonly hits: readonly Hit[];
  readonly replaced: readonly string[];
  /** The summaries from one old and one new agent, taken while both versions were running. */
  readonly mixed: readonly Summary[];
  /** The final summaries from all agents. */
  readonly last: readonly Summary[];
  readonly worst: Worst;
  readonly twice: number;
  readonly kept: Recovery;
  readonly usefulMs: number | null | undefined;
  readonly period: { readonly fromMs: number; readonly toMs: number };
}

const missing =
  chaosMissing() ??
  (hasReleasedCommit() ? null : "the commit of the last release is not in this clone (git fetch --unshallow)");
const skip = process.env["CI"] === undefined && missing !== null ? missing : false;

describe("a rolling upgrade mid-run", { skip }, () => {
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-upgrade-"));
  let testbed: OpenTestbed | undefined;
  let record: UpgradeRecord;

  it("keeps the rate, sends no arrival twice, and lets a new agent carry load within 5 s", async () => {
    assert.equal(missing, null, `CI must be able to run the upgrade test: ${missing}`);
    testbed = await openTestbed(AGENTS);
    const older = checkOutRelease(join(folder, "older"));
    await measure(async (timed) => {
      record = await upgrade(testbed, older);
      const { kept, worst, usefulMs, period } = record;
      assert.equal(record.twice, 0);
      timed(() => {
        assert.equal(kept.ms, 0, `${kept.lowest} of the rate in the emptiest second`);
        assert.ok(worst.excused <= MAX_RATIO, `${worst.excused} of the rate in the busiest second`);
        assert.ok(typeof usefulMs === "number" && usefulMs <= USEFUL_MS, `a new agent sent load after ${usefulMs} ms`);
      }, period);
    });
  });

  after(async () => {
    await testbed?.close();
    rmSync(folder, { recursive: true });
  });

  it("replaces every agent, and the agents of both versions report results", () => {
    assert.equal(record.replaced.length, AGENTS);
    assert.equal(record.last[0]!.agents.reported, 2 * AGENTS);
  });

  it("lets an agent of either version return a summary that covers both versions", () => {
    assert.equal(record.mixed.length, 2);
    for (const { agents, state } of record.mixed)
      assert.deepEqual([agents.coverage, agents.lost, state], [1, 0, "running"]);
  });

  it("ends with the same summary from every agent, which matches the target's count", () => {
    const [first, ...others] = record.last;
    for (const other of others) assert.deepEqual(other, first);
    const { scheduled, started, dropped, lost } = first!.iterations;
    assert.deepEqual([started, lost, first!.agents.lost], [record.hits.length, 0, 0]);
    assert.equal(scheduled, started + Object.values(dropped).reduce((sum, count) => sum + count, 0));
  });
});

async function upgrade(testbed: OpenTestbed, older: string): Promise<UpgradeRecord> {
  const { net, target, rate } = testbed;
  const swarm = new Swarm(net, target);
  const starvation = new Starvation(() => swarm.agents.map(({ pid }) => pid));
  try {
    target.clearLog();
    swarm.main = older;
    await swarm.grow(AGENTS);
    await swarm.untilOneView(JOIN_MS);
    const old = swarm.agents;
    const run = await swarm.publish(old[0]!, rate);
    await untilFull(testbed, run);
    const fromMs = Date.now();
    swarm.main = undefined;
    const mixed: Summary[] = [];
    for (const [i, agent] of old.entries()) {
      await swarm.restart(agent);
      // An agent is ready before it has joined the swarm, so the test waits as a DaemonSet does with minReadySeconds.
      await swarm.untilOneView(JOIN_MS);
      if (i === 0)
        mixed.push(...(await Promise.all([swarm.agents[0]!, swarm.agents.at(-1)!].map((each) => summary(each, run)))));
    }
    await sleep(SETTLE_MS);
    const toMs = Date.now();
    const fresh = swarm.agents;
    await fresh[0]!.request("POST", `/api/v1/runs/${run.id}/stop`);
    await sleep(DRAIN_MS);
    const last = await settled(fresh, run);
    const hits = target.hits(run.id);
    const waited = (from: number, to: number) => starvation.waitedMs(from, to);
    return {
      hits,
      replaced: old.filter(({ member }) => !fresh.some((agent) => agent.member === member)).map(({ member }) => member),
      mixed,
      last,
      worst: worstSecond(hits, fromMs, toMs, rate, longestStallMs),
      twice: twice(hits, 0, Infinity),
      kept: recovery(hits, fromMs, toMs, { startMs: run.startMs, rate, agents: AGENTS }, waited),
      usefulMs: longestUntilUseful(hits, fresh),
      period: { fromMs, toMs },
    };
  } finally {
    starvation.stop();
    await swarm.end();
  }
}

function summary(agent: AgentProcess, { id }: Run): Promise<Summary> {
  return agent.request<Summary>("GET", `/api/v1/runs/${id}`);
}

/**
 * Returns the summaries of all agents once the run has ended everywhere. @throws if that takes longer than `DONE_MS`
 */
async function settled(agents: readonly AgentProcess[], run: Run): Promise<Summary[]> {
  for (const sinceMs = performance.now(); ; await sleep(500)) {
    const all = await Promise.all(agents.map((agent) => summary(agent, run)));
    if (all.every(({ state, agents: { coverage } }) => state === "stopped" && coverage === 1)) return all;
    if (performance.now() - sinceMs < DONE_MS) continue;
    throw new Error(
      `the run did not end: ${JSON.stringify(all.map(({ state, agents, iterations }) => ({ state, agents, iterations })))}`,
    );
  }
}
