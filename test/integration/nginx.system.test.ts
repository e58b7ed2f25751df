// Runs five agents against nginx, kills the one that got the plan and adds a sixth. nginx's access log shows what
// arrived.
// Kind: real-time, because it holds guarantees to their times.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type AgentProcess, untilMembers } from "../../node/cli/local/spawn-agents.ts";
import type { Summary } from "../../node/core/summary-type.ts";
import { AgentProcesses } from "../support/agents.ts";
import { measure } from "../support/measure.ts";
import { Nginx, nginxMissing } from "../support/nginx.ts";
import { longestStallMs } from "../support/stall-detector.ts";
import { until } from "../support/until.ts";

const RATE = 600;
const SECONDS = 30;
/** A swarm that was short of CPU at its start takes over slowly for 12 s. */
const KILL_AT_S = 15;
const JOIN_AT_S = 21;

const skip = process.env["CI"] === undefined && nginxMissing !== null ? nginxMissing : false;

/** Fetches JSON from an agent and expects status 200. */
async function get<T>(url: string): Promise<T> {
  const response = await fetch(url);
  assert.equal(response.status, 200, `GET ${url}`);
  return (await response.json()) as T;
}

/** Returns the log of the run, with its times in seconds since the start, and the summary of each survivor. */
async function runTest() {
  await using stack = new AsyncDisposableStack();
  const nginx = stack.adopt(await Nginx.start(), (server) => server.stop());
  const processes = stack.adopt(new AgentProcesses(), (all) => all.killAll());
  const agents: AgentProcess[] = [];
  const add = async (seed?: AgentProcess) => {
    const [name, join] = [`agent-${agents.length + 1}`, seed === undefined ? [] : [seed.listen]];
    agents.push(await processes.start({ env: process.env, name, join, flags: ["--workers", "1"] }));
  };
  for (let i = 0; i < 5; i++) await add(agents[0]);
  await untilMembers(agents[4]!.apiUrl, 5, 60_000);
  const flow = [{ get: "/hit?k={{ iterationInTest }}", name: "hit", expect: { status: 200 } }];
  const hits = { executor: "constant-arrival-rate", rate: RATE, duration: `${SECONDS}s`, flow };
  const body = JSON.stringify({ name: "nginx", target: nginx.url, scenarios: { hits } });
  const published = await fetch(`${agents[0]!.apiUrl}/api/v1/runs`, { method: "POST", body });
  assert.equal(published.status, 201);
  const { run, startsAt } = await published.json();
  const startMs = Date.parse(startsAt);
  const untilSecond = (second: number) => sleep(startMs + 1000 * second - Date.now());
  await untilSecond(KILL_AT_S);
  agents[0]!.kill();
  await untilSecond(JOIN_AT_S);
  await add(agents[1]);
  await untilSecond(SECONDS);
  const summaryAt = ({ apiUrl }) => get<Summary>(`${apiUrl}/api/v1/runs/${run}`);
  await until("the run has ended", async () => (await summaryAt(agents[2])).state !== "running");
  const log = nginx.log().map(({ uri, at }) => ({ k: Number(uri.split("=")[1]), atS: at - startMs / 1000 }));
  return { startMs, log, summaries: await Array.fromAsync(agents.slice(1), summaryAt) };
}

function perSecond(timesS: number[]): number[] {
  const bySecond = Map.groupBy(timesS, Math.floor);
  return Array.from({ length: SECONDS }, (_, second) => bySecond.get(second)?.length ?? 0);
}

it("five agents keep the rate through a crash and a join, and account for every arrival", { skip }, (t) =>
  measure(async (timed) => {
    assert.equal(nginxMissing, null, "CI must have nginx");
    const { startMs, log, summaries } = await runTest();
    // The machine's jitter cannot change the second for which an arrival was scheduled.
    const bySchedule = perSecond(log.map(({ k }) => k / RATE));
    const byLogTime = perSecond(log.map(({ atS }) => atS));
    t.diagnostic(`per second by schedule: ${bySchedule.join(" ")}\nby log time: ${byLogTime.join(" ")}`);

    assert.equal(new Set(log.map(({ k }) => k)).size, log.length, "never twice");
    for (const other of summaries) assert.deepEqual(other, summaries[0]);
    const [{ state, agents, iterations, requests, status }] = summaries;
    const accounted = Object.values(iterations.dropped).reduce((a, b) => a + b, iterations.started + iterations.lost);
    assert.deepEqual([state, iterations.scheduled, accounted], ["finished", RATE * SECONDS, RATE * SECONDS]);
    assert.deepEqual([status["200"], requests.failed], [requests.total, 0]);
    const unreported = log.length - requests.total;
    assert.ok(unreported >= 0, `accounting: the summary has ${-unreported} requests that the log lacks`);

    for (const [second, count] of byLogTime.entries()) {
      const atMs = startMs + 1000 * second;
      const isSettled = second < KILL_AT_S || second >= KILL_AT_S + 3;
      const stallMs = longestStallMs(atMs - 1000, atMs + 1000);
      const error = isSettled ? Math.abs(count - RATE) : count - RATE;
      const check = () => {
        const sent = bySchedule[second];
        assert.ok(!isSettled || sent >= 0.99 * RATE, `takeover and seamless scaling: ${sent} of second ${second} came`);
        assert.ok(
          error <= RATE * (0.05 + stallMs / 1000),
          `${count} in second ${second}, after a stall of ${stallMs} ms`,
        );
      };
      timed(check, { fromMs: startMs, toMs: atMs + 1000 });
    }
    const checkWholeRun = () => {
      assert.deepEqual(agents, { planned: 6, reported: 6, lost: 1, coverage: 1 });
      assert.ok(unreported <= RATE / 5, `${unreported} requests are more than a second of the killed agent's share`);
      // Five agents on two cores sometimes wait 10 ms for a core, which moves 1 % of a second's requests into the next.
      const even = byLogTime.filter((count) => Math.abs(count - RATE) <= 0.01 * RATE);
      assert.ok(even.length > SECONDS / 2, `only ${even.length} seconds are within 1 % of the rate`);
    };
    timed(checkWholeRun, { fromMs: startMs, toMs: startMs + 1000 * SECONDS });
  }),
);
