// Compares the counts of the run overview in a time range with what the target received from real agents.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { runOverview } from "../../dashboards/run-overview.ts";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { DashboardQueries } from "../support/dashboard-queries.ts";
import { Prometheus, prometheusMissing } from "../support/prometheus.ts";

const skip = process.env["CI"] === undefined && prometheusMissing !== null ? prometheusMissing : false;
/** The load comes in bursts, and ranges begin and end between them, where every request has been pushed. */
const BURSTS = [0, 1, 2, 3];
const PERIOD_S = 16;
const QUIET_AFTER_S = 8;

it("the counts in a range are the target's, while agents join, leave, crash and restart", { skip }, async (t) => {
  const [prometheus, processes, received] = [await Prometheus.start(), new AgentProcesses(), []];
  const target = createServer((_, response) => {
    const isFailed = received.length < 50;
    received.push({ atS: Date.now() / 1000, isFailed });
    response.writeHead(isFailed ? 503 : 200).end();
  });
  t.after(async () => {
    await processes.killAll();
    target.close().closeAllConnections();
    await prometheus.stop();
  });
  await once(target.listen(0, "127.0.0.1"), "listening");
  const env = { ...process.env, LOADSWARM_REMOTE_WRITE_URL: `${prometheus.url}/api/v1/write` };
  const flags = ["--workers", "1", "--remote-write-interval", "1s"];
  const first = await processes.start({ env, name: "a", join: [], flags });
  const start = (name) => processes.start({ env, name, join: [first.listen], flags });
  const [b, c] = await Promise.all(["b", "c"].map(start));
  await untilMembers(first.apiUrl, 3, 60_000);

  const burst = { executor: "constant-arrival-rate", rate: 100, duration: "4s", flow: [{ get: "/" }] };
  const scenarios = Object.fromEntries(BURSTS.map((i) => [`s${i}`, { ...burst, startTime: `${i * PERIOD_S}s` }]));
  const body = JSON.stringify({ name: "range", target: `http://127.0.0.1:${target.address().port}`, scenarios });
  const { startsAt, ...response } = await (await fetch(`${first.apiUrl}/api/v1/runs`, { method: "POST", body })).json();
  assert.ok(startsAt, JSON.stringify(response));
  const quietS = BURSTS.map((i) => Math.round(Date.parse(startsAt) / 1000) + i * PERIOD_S + QUIET_AFTER_S);
  const untilQuiet = (i) => sleep(1000 * quietS[i] - Date.now());
  await untilQuiet(0);
  b.kill();
  await start("b");
  await untilQuiet(1);
  await c.leave();
  await start("d");
  await untilQuiet(2);
  await start("c");
  await untilQuiet(3);

  const edgesS = [quietS[0] - 900, ...quietS];
  for (const [fromS, toS] of edgesS.flatMap((fromS, i) => edgesS.slice(i + 1).map((toS) => [fromS, toS]))) {
    const view = await DashboardQueries.open(runOverview(), prometheus, fromS, toS);
    const rowsOf = (title) => view.rows(view.openPanels.find((one) => one.title === title));
    const [[tile], rows] = await Promise.all(["Requests", "Requests (percentiles ${scope})"].map(rowsOf));
    const sumOf = (name) => rows.reduce((sum, row) => sum + row[name], 0);
    const inRange = received.filter(({ atS }) => atS > fromS && atS <= toS);
    assert.deepEqual(
      [tile.value, sumOf("requests"), sumOf("failed")],
      [inRange.length, inRange.length, inRange.filter(({ isFailed }) => isFailed).length],
    );
    if (fromS === edgesS[0] && toS === edgesS.at(-1)) assert.deepEqual(view.choices.restarted, ["b", "c"]);
  }
});
