// Follows the link to Grafana from the flag to every place that shows it.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { withoutSettings } from "../../node/cli/local/spawn-agents.ts";
import { startTarget } from "../engine/support.ts";
import { AgentProcesses } from "../support/agents.ts";
import { startBrowser, violationsOn, WITHOUT_CHROMIUM } from "../support/browser.ts";
import { loadswarm, loadswarmIn, temporaryFolder } from "../support/cli.ts";
import { JMETER } from "../support/jmeter.ts";
import { group, http, jmx, timer } from "../support/jmx.ts";
import { LOCUST_2 } from "../support/python.ts";
import { until } from "../support/until.ts";

const GRAFANA = "https://grafana.test/base/?orgId=2";
const linksIn = (text) => text.match(/https:\/\/grafana\.test\S+/g) ?? [];
const queryOf = (link) => Object.fromEntries(new URL(link).searchParams);

const folder = temporaryFolder();
const times = [];
const target = await startTarget((_, response) => {
  times.push(Date.now());
  response.end();
});
const receiver = await startTarget((request, response) => request.resume().on("end", () => response.end()));
const PUSH = ["--remote-write-url", receiver.url, "--remote-write-interval", "1s"];
const LINKED = [...PUSH, "--grafana-url", GRAFANA];
const load = (duration) => [target.url, "--rate", "5", "-d", duration];
after(() => Promise.all([target, receiver].map((server) => server[Symbol.asyncDispose]())));

describe("a run on this machine", () => {
  it("has a live link, and then one that covers its requests, in every output", async () => {
    writeFileSync(join(folder, "config.yaml"), `grafana-url: ${GRAFANA}\n`);
    const flags = "--config config.yaml --json - --html r.html --markdown r.md --workers 1".split(" ");
    const { stdout, stderr } = await loadswarmIn(folder, {}, "run", ...load("3s"), ...PUSH, ...flags);
    const { run, grafanaLink } = JSON.parse(stdout);
    assert.deepEqual(linksIn(stderr), [grafanaLink.replace(/\d+$/, "now"), grafanaLink]);
    const { from, to, ...rest } = queryOf(grafanaLink);
    assert.deepEqual(rest, { orgId: "2", "var-run_id": run });
    assert.ok(Number(from) < times[0] && times.at(-1) < Number(to), grafanaLink);
    assert.ok(readFileSync(join(folder, "r.md"), "utf8").includes(grafanaLink));
    assert.ok(readFileSync(join(folder, "r.html"), "utf8").includes(grafanaLink.replaceAll("&", "&amp;")));
  });

  it("has no link if it pushes nothing, and says so once", async () => {
    const env = { LOADSWARM_GRAFANA_URL: GRAFANA };
    const { stdout, stderr } = await loadswarmIn(folder, env, "run", ...load("1s"), "--agents", "2");
    assert.deepEqual(linksIn(stdout + stderr), []);
    assert.equal(stderr.match(/^warning: runs link to Grafana only if/gm)?.length, 1, stderr);
  });

  const script = `import http from "k6/http"; import { sleep } from "k6";
    export default () => { http.get("${target.url}"); sleep(0.2); };
    export const handleSummary = () => ({ stdout: "{}" });`;
  const phases = [{ duration: 3, arrivalRate: 2 }];
  const artillery = { config: { target: target.url, phases }, scenarios: [{ flow: [{ get: { url: "/" } }] }] };
  const locustfile = `from locust import HttpUser, constant, task
class User(HttpUser):
    wait_time = constant(0.2)
    @task
    def get(self): self.client.get("/")`;
  const locust = `locust --headless --json -u 1 -t 3s -H ${target.url} --python ${LOCUST_2.python} -f`;
  const plan = jmx(group({ seconds: 3 }, http(target.url, "/"), timer(200)));
  // These k6 and Locust commands write JSON to stdout. The other two print our own summary there.
  for (const [command, file, text, stream, skip = false] of [
    ["k6 run --quiet -d 3s", "script.js", script, "stderr"],
    ["artillery run", "test.yaml", JSON.stringify(artillery), "stdout"],
    [locust, "locustfile.py", locustfile, "stderr", LOCUST_2.skip],
    [`jmeter --jmeter ${JMETER.home} -n -t`, "plan.jmx", plan, "stdout", JMETER.skip],
  ])
    it(
      `of ${command.split(" ")[0]} has its live link on stderr, and its final link on ${stream}`,
      { skip },
      async () => {
        writeFileSync(join(folder, file), text);
        const { stdout, stderr } = await loadswarmIn(folder, {}, ...command.split(" "), file, ...LINKED);
        assert.equal(linksIn(stdout).length, stream === "stdout" ? 1 : 0, stdout);
        assert.match(linksIn(stderr + stdout).join(" "), /^\S+to=now \S+to=\d+$/, stderr);
      },
    );
});

describe("a run on a swarm in which only one agent knows Grafana", () => {
  const processes = new AgentProcesses();
  const start = (name, peers, flags) =>
    processes.start({ env: withoutSettings(process.env), name, join: peers, flags: ["--workers", "1", ...flags] });
  const get = async (agent, path) => (await fetch(`${agent.apiUrl}/api/v1/${path}`)).json();
  let one, two, summary;
  before(async () => {
    one = await start("one", [], LINKED);
    two = await start("two", [one.listen], PUSH);
    await until("a swarm", async () => (await get(one, "status")).members === 2);
  });
  after(() => processes.killAll());

  it("has the link of the agent that published it, on every agent", async () => {
    const { stdout, stderr } = await loadswarm("publish", ...load("4s"), "--to", one.apiUrl, "--detach");
    const run = stdout.trim();
    assert.deepEqual(linksIn(stderr).map(queryOf), [{ orgId: "2", "var-run_id": run }]);
    const watched = await loadswarm("watch", run, "--to", two.apiUrl);
    summary = await get(one, `runs/${run}`);
    assert.deepEqual(linksIn(watched.stdout), [summary.grafanaLink]);
    assert.match(summary.grafanaLink, /&from=\d+&to=\d+$/);
  });

  it("links from the console's list and from the run's page", { skip: WITHOUT_CHROMIUM }, async () => {
    await using browser = await startBrowser();
    const page = await browser.newPage();
    const link = page.getByRole("link", { name: "Open in Grafana" });
    await page.goto(`${one.apiUrl}/#/runs`);
    assert.equal(await link.getAttribute("href"), "https://grafana.test/base/d/loadswarm-runs?orgId=2");
    await page.goto(`${two.apiUrl}/#/runs/${summary.run}`);
    assert.equal(await link.getAttribute("href"), summary.grafanaLink);
    assert.deepEqual(await violationsOn(page), []);
  });
});

it("a run that all agents have lost keeps a link that ends with it", async (t) => {
  const processes = new AgentProcesses();
  t.after(() => processes.killAll());
  const flags = ["--workers", "1", "--state-dir", temporaryFolder()];
  const start = (more) =>
    processes.start({ env: withoutSettings(process.env), name: "one", join: [], flags: [...flags, ...more] });
  const summaryOn = async ({ apiUrl }) => (await fetch(`${apiUrl}/api/v1/runs/${run}`)).json();
  const first = await start(LINKED);
  const run = (await loadswarm("publish", ...load("60s"), "--to", first.apiUrl, "--detach")).stdout.trim();
  await until("its start", async () => (await summaryOn(first)).requests.total > 0);
  await first.leave();
  const second = await start([]);
  await until("the stored run", async () => (await summaryOn(second)).run);
  const { abort, grafanaLink } = await summaryOn(second);
  assert.equal(abort.cause, "lost");
  assert.match(grafanaLink, /&from=\d+&to=\d+$/);
});
