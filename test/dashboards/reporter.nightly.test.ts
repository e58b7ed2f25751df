// Compares the run overview with the summary of a real run, in which the reporter is killed.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { runOverview } from "../../dashboards/run-overview.ts";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../support/agents.ts";
import { DashboardQueries } from "../support/dashboard-queries.ts";
import { Prometheus, prometheusMissing } from "../support/prometheus.ts";

const skip = process.env["CI"] === undefined && prometheusMissing !== null ? prometheusMissing : false;

describe("the run overview of real agents", { skip }, () => {
  const processes = new AgentProcesses();
  const target = createServer(({ url }, response) => response.writeHead(url === "/pay" ? 503 : 200).end());
  let agents = [];
  let prometheus;

  function start(name, ...flags) {
    const env = { ...process.env, LOADSWARM_REMOTE_WRITE_URL: `${prometheus.url}/api/v1/write` };
    const join = agents.slice(0, 1).map(({ listen }) => listen);
    return processes.start({ env, name, join, flags: ["--workers", "1", "--remote-write-interval", "1s", ...flags] });
  }

  before(async () => {
    assert.equal(prometheusMissing, null);
    prometheus = await Prometheus.start();
    await once(target.listen(0, "127.0.0.1"), "listening");
    // In lean detail, three agents push the merged series of a large swarm.
    for (const name of ["a", "b", "c"]) agents.push(await start(name, "--metrics-detail", "lean"));
    await untilMembers(agents[0].apiUrl, 3, 60_000);
  });

  after(async () => {
    await processes.killAll();
    target.close().closeAllConnections();
    await prometheus?.stop();
  });

  /** Returns the first result of `read` that `isDone` accepts, or the last one after a minute. */
  async function until(read, isDone) {
    for (const endMs = Date.now() + 60_000; ; await sleep(500)) {
      const result = await read();
      if (isDone(result) || Date.now() > endMs) return result;
    }
  }

  async function runPlan(name, duration, meanwhile = async () => {}) {
    const flow = ["home", "pay"].map((step) => ({ get: `/${step}`, name: step }));
    const scenarios = { shop: { executor: "constant-arrival-rate", rate: 30, duration, flow } };
    const body = JSON.stringify({ name, target: `http://127.0.0.1:${target.address().port}`, scenarios });
    const { run } = await (await fetch(`${agents[0].apiUrl}/api/v1/runs`, { method: "POST", body })).json();
    await meanwhile();
    const read = async () => (await fetch(`${agents[0].apiUrl}/api/v1/runs/${run}`)).json();
    return until(read, ({ state }) => state === "finished");
  }

  /** Waits until the dashboard, opened without a choice, shows the summary's counts. Returns its variables. */
  async function assertShown({ run, requests, steps }) {
    const expected = { run, total: requests.total, failed: requests.failed / requests.total, hasP95: true };
    const read = async () => {
      const view = await DashboardQueries.open(runOverview(), prometheus, Date.now() / 1000 - 900, Date.now() / 1000);
      const query = (title, type = "stat") => {
        const panel = view.openPanels.find((one) => one.title === title && one.type === type);
        return view.query(panel, panel.targets[0]);
      };
      const number = async (title) => Number((await query(title))[0]?.value[1]);
      const [total, failed, p95] = await Promise.all(["Requests", "Failed", "p95"].map(number));
      const rows = (await query("Requests (percentiles ${scope})", "table")).map(({ metric, value }) => [
        metric.request,
        Number(value[1]),
      ]);
      return {
        view,
        pay: new Map(rows).get("pay"),
        shown: { run: view.values.run_id, total, failed, hasP95: p95 > 0 },
      };
    };
    const isMerged = ({ view }) => view.values.named === "none";
    const last = await until(
      read,
      (one) => one.shown.total === requests.total && (!isMerged(one) || one.pay === steps.pay.requests),
    );
    assert.deepEqual(last.shown, expected);
    return last;
  }

  it("has the summary's counts after the agent that pushed the merged series was killed", async () => {
    const summary = await runPlan("killed", "12s", async () => {
      const read = () => prometheus.query("loadswarm_swarm_requests_total > 0");
      const [{ metric }] = await until(read, ({ length }) => length > 0);
      agents.find(({ name }) => name === metric.instance).kill();
      agents = agents.filter(({ name }) => name !== metric.instance);
    });
    const { view, pay } = await assertShown(summary);
    const { totals, latency } = view.values;
    assert.deepEqual([totals, latency, pay], ["loadswarm_agent", "loadswarm_merged", summary.steps.pay.requests]);
    assert.equal(await prometheus.number("count(count by(instance) (loadswarm_swarm_requests_total))"), 2);
    const merged = await prometheus.number("histogram_count(sum(loadswarm_merged_request_duration_seconds))");
    assert.ok(merged > 0 && merged <= summary.requests.total, `${merged} durations`);
  });
});
