// Kills three of four real agents during a run, as a memory limit does, and judges the run by what the target received.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { after, describe, it } from "node:test";
import { Swarm } from "../chaos/disturb/swarm.ts";
import { writeWorkload } from "../chaos/disturb/workloads.ts";
import { loadswarm, temporaryFolder } from "../support/cli.ts";
import { MAIN } from "../support/program.ts";
import { until } from "../support/until.ts";

/** This is one second of the workloads' rate. */
const RATE = 120;

describe("a run whose agents are killed", () => {
  const swarm = new Swarm(MAIN);
  after(() => swarm.kill());
  const get = async ({ api }, path) => (await fetch(api + path)).text();
  const stop = ({ api }) => fetch(`${api}/api/v1/runs/all/stop`, { method: "POST" });

  /** Resolves once the survivor has a report of every agent. `numbers` are those that the target has received. */
  async function begin(t, name, workload) {
    await swarm.restore(1);
    const numbers = [];
    const target = createServer((request, response) => {
      numbers.push(Number(request.url.slice(1)));
      response.end();
    });
    await once(target.listen(0, "127.0.0.1"), "listening");
    t.after(() => target.close().closeAllConnections());
    const url = `http://127.0.0.1:${target.address().port}`;
    const file = writeWorkload(temporaryFolder(), name, { workload, seconds: 600 }, url);
    // Without a quorum, a summary waits this long for the killed agents.
    writeFileSync(file, readFileSync(file, "utf8").replace('"executor"', '"gracefulStop":"1s",$&'));
    const [survivor, ...others] = swarm.agents;
    const command = loadswarm("publish", file, "--to", survivor.api, "--json", "-");
    await until("the load arrives", () => numbers.length > 3 * RATE, 120_000);
    return { numbers, survivor, others, command };
  }

  for (const workload of ["plan arrivals", "script arrivals"]) {
    it(`resumes when they restart with their state directory: ${workload}`, async (t) => {
      const { numbers, survivor, others, command } = await begin(t, workload.split(" ")[0], workload);
      const restarted = await Promise.all(others.map((agent) => swarm.restart(agent, 500)));
      await swarm.restore(1);
      const before = numbers.length;
      // This need not be the newest second, which has gaps while an agent sends late arrivals in the place of newer ones.
      await until("a whole second of the schedule arrives", () => {
        const later = Uint32Array.from(new Set(numbers.slice(before))).sort();
        return later.some((number, i) => later[i + RATE - 1] === number + RATE - 1);
      });
      const { stdout: status } = await loadswarm("status", "--to", restarted[0].api);
      assert.doesNotMatch(status, /no quorum|two swarms/);
      await stop(survivor);
      const { stdout, stderr } = await command;
      const { agents, unreported, requests, iterations } = JSON.parse(stdout);
      assert.match(stderr, /^results missing: /m);
      assert.equal(new Set(numbers).size, numbers.length, "numbers were sent twice");
      assert.deepEqual([agents.lost, unreported.length], [3, 3]);
      // What the summary lacks is within what it admits.
      const admitted = RATE * Math.max(...unreported.map(({ maxSeconds }) => maxSeconds));
      assert.ok(numbers.length - requests.total <= Math.min(admitted, iterations.lost), JSON.stringify(unreported));
    });
  }

  it("is shown as stuck by every agent when they are replaced by new ones", async (t) => {
    const { survivor, others, command } = await begin(t, "replaced", "plan arrivals");
    for (const agent of others) swarm.signal(agent, "SIGKILL");
    const newcomer = await swarm.join();
    await until("the newcomer shows two swarms", async () => (await get(newcomer, "/")).includes("two swarms"));
    await until("the survivor misses the others", async () => (await get(survivor, "/")).includes("no quorum"));
    const [first, second] = await Promise.all([survivor, newcomer].map(({ api }) => loadswarm("status", "--to", api)));
    assert.match(first.stdout, /^no quorum: 3 of 4 members[^]*stop the run[^]* running, no quorum /m);
    assert.match(second.stdout, /^two swarms: [^]*stop it on any agent[^]* running in the other swarm /m);
    assert.equal(JSON.parse(await get(newcomer, "/api/v1/status")).otherSwarmRuns, 1);
    assert.match(await get(newcomer, "/metrics"), /^loadswarm_other_swarm_runs 1$/m);
    await stop(newcomer);
    await command;
    await until("the two are one swarm", async () => /^swarm of 2: [^\n]*\n\nAPI/m.test(await get(newcomer, "/")));
  });
});
