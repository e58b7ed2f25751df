// Tests --factor and --label for each kind of test, alone and on two agents, by what the target has received.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { entryOf } from "../../node/agent/history/stored-run.ts";
import { startTarget } from "../engine/support.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { JMETER } from "../support/jmeter.ts";
import { element, group, http, jmx, timer } from "../support/jmx.ts";
import { IS_NIGHTLY, itNightly } from "../support/nightly.ts";
import { LOCUST_2 } from "../support/python.ts";
import { until } from "../support/until.ts";

const LABEL = `pool 2 <b>"ü" {{ secret.X }} $(id)`;
const [PYTHON, HOME] = [
  ["--python", LOCUST_2.python],
  ["--jmeter", JMETER.home],
];
const processes = new AgentProcesses();
const folder = temporaryFolder();
const agents = [];

before(async () => {
  const flags = ["--workers", "1", "--allow-scripts", ...(LOCUST_2.skip ? [] : PYTHON), ...(JMETER.skip ? [] : HOME)];
  const env = { ...process.env, ...PRIVATE_FOLDERS };
  for (const name of ["a", "b"])
    agents.push(await processes.start({ env, name, join: agents.map(({ listen }) => listen), flags }));
  const members = async () => (await (await fetch(`${agents[0].apiUrl}/api/v1/members`)).json()).members;
  await until("both agents have a share", async () => (await members()).filter(({ share }) => share > 0).length === 2);
});
after(() => processes.killAll());

// Each user sends one request and then waits for longer than the run lasts, so the counts do not depend on time.
const open = { executor: "constant-arrival-rate", rate: 5, duration: "2s" };
const closed = { executor: "constant-vus", vus: 2, duration: "2s" };
const plan = (target) =>
  JSON.stringify({
    name: "mix",
    target,
    scenarios: {
      open: { ...open, lateLimit: "10s", flow: [{ get: "/open" }] },
      closed: { ...closed, flow: [{ get: "/closed" }, { think: "3s" }] },
    },
  });
const k6 = (url) => `import http from "k6/http"; import { sleep } from "k6";
export const options = ${JSON.stringify({ scenarios: { open: { ...open, preAllocatedVUs: 30, exec: "arrive" }, closed } })};
export function arrive() { http.get("${url}/open"); }
export default function () { http.get("${url}/closed"); sleep(3); }`;
const artillery = (target) =>
  JSON.stringify({
    config: { target, phases: [{ duration: 2, arrivalRate: 5 }] },
    scenarios: [{ flow: [{ get: { url: "/open" } }] }],
  });
const locustfile = (url) => `from locust import HttpUser, constant, task
class User(HttpUser):
    host = "${url}"
    wait_time = constant(30)
    @task
    def one(self):
        self.client.get("/closed")
`;
const jmeter = (url) => {
  const schedule = { "OpenModelThreadGroup.schedule": "rate(5/sec) even_arrivals(2 sec) pause(3 sec)" };
  const steps = { "Start users count": 1, "Start users period": 1, flighttime: 3 };
  const precise = { throughput: 5, throughputPeriod: 1, duration: 2, batchSize: 1 };
  const wait = element("TestAction", "wait", { "ActionProcessor.action": 1, "ActionProcessor.duration": 5000 });
  return jmx(
    group({ name: "seed", loops: 1, kind: "SetupThreadGroup" }, http(url, "/setup")),
    element("OpenModelThreadGroup", "open", schedule, http(url, "/open")),
    group({ name: "closed", threads: 2, loops: 1 }, http(url, "/closed"), timer(10)),
    group(
      { name: "steps", threads: 2, kind: "kg.apc.jmeter.threads.SteppingThreadGroup", own: steps },
      http(url, "/steps"),
      wait,
    ),
    group(
      { name: "paced", threads: 2, seconds: 2 },
      http(url, "/paced"),
      element("PreciseThroughputTimer", "rate", precise),
    ),
  );
};

const BOTH = { "/open": 30, "/closed": 6 };
for (const [name, contentOf, expected, flags, ownCommand, needs = {}] of [
  ["plan.json", plan, BOTH, []],
  ["script.js", k6, BOTH, [], ["k6", "run"]],
  ["artillery.yml", artillery, { "/open": 30 }, [], ["artillery", "run"]],
  ["users.py", locustfile, { "/closed": 6 }, ["-u", "2", "--spawn-rate", "2", "-d", "4s", ...PYTHON], null, LOCUST_2],
  ["plan.jmx", jmeter, { ...BOTH, "/setup": 1, "/steps": 6, "/paced": 30 }, HOME, ["jmeter", "-n", "-t"], JMETER],
])
  describe(`--factor 3 and --label with ${name}`, needs, () => {
    for (const way of IS_NIGHTLY
      ? ["alone", "on a swarm", ...(ownCommand ? ["under the tool's command"] : [])]
      : ["on a swarm"])
      it(way, async () => {
        await using target = await startTarget();
        const [file, json] = [join(folder, name), join(folder, "summary.json")];
        writeFileSync(file, contentOf(target.url));
        const command = way.startsWith("under") ? ownCommand : ["run"];
        const to = way === "on a swarm" ? ["--to", agents[0].apiUrl] : [];
        const ours = ["--factor", "3", "--label", LABEL, "--json", json, ...to];
        const { code, stdout, stderr } = await loadswarm(...command, file, ...flags, ...ours);
        assert.equal(code, 0, stdout + stderr);
        const counts = Object.entries(Object.groupBy(target.seen, (url) => url)).map(([url, all]) => [url, all.length]);
        assert.deepEqual(Object.fromEntries(counts), expected);
        const summary = JSON.parse(readFileSync(json, "utf8"));
        const { run, label, scenarios } = summary;
        assert.deepEqual([label, entryOf({ summary, publishedAtMs: 0 }, 0).view.label], [LABEL, LABEL]);
        assert.doesNotMatch(stdout, /the load was changed/);
        if (scenarios.closed !== undefined) assert.match(scenarios.closed.load, /6 virtual users/);
        for (const { apiUrl } of to.length === 0 ? [] : agents) {
          const { runs } = await (await fetch(`${apiUrl}/api/v1/runs`)).json();
          assert.equal(runs.find((one) => one.run === run).label, LABEL);
        }
      });
  });

it("an upload takes both flags, and a later scale multiplies the published load", async () => {
  await using target = await startTarget();
  const body = new FormData();
  body.set("source", `${target.url}/`);
  body.set("options", JSON.stringify({ rate: 5, duration: "5m", factor: 3, label: LABEL }));
  const { run } = await (await fetch(`${agents[0].apiUrl}/api/v1/start`, { method: "POST", body })).json();
  const listed = async () =>
    (await (await fetch(`${agents[1].apiUrl}/api/v1/runs`)).json()).runs.find((one) => one.run === run);
  await until("the run sends", () => target.seen.length > 0);
  assert.partialDeepStrictEqual(await listed(), { factor: 1, label: LABEL });
  const summary = async () => (await fetch(`${agents[1].apiUrl}/api/v1/runs/${run}`)).json();
  assert.deepEqual((await summary()).changes, []);
  for (const [flag, value, factor, rate] of [
    ["--factor", "0.4", 0.4, 6],
    ["--rate", "30", 2, 30],
    ["--factor", "1", 1, 15],
  ]) {
    const { stdout } = await loadswarm("scale", run, flag, value, "--json", "--to", agents[0].apiUrl);
    assert.equal(JSON.parse(stdout).factor, factor);
    await until("the other agent has the new factor", async () => (await listed()).factor === factor);
    await until(`the rate is ${rate}/s`, async () => (await summary()).scenarios.default.target === rate);
    assert.equal((await summary()).changes.at(-1).factor, factor);
  }
  assert.equal((await loadswarm("scale", run, "--factor", "500", "--to", agents[0].apiUrl)).code, 104);
  assert.equal((await loadswarm("stop", run, "--to", agents[0].apiUrl)).code, 0);
});

itNightly("a factor that changes the mix of Locust's classes gives a warning", LOCUST_2, async () => {
  await using target = await startTarget();
  const file = join(folder, "weights.py");
  const other = "class Heavy(User):\n    weight = 3\n";
  const admin = "class Admin(User):\n    fixed_count = 4\n";
  for (const [classes, command, factor, expected] of [
    [
      other,
      ["run", file, "-d", "1s"],
      "0.5",
      /factor 0.5 leaves 2 users for User, Heavy, whose weights ask for 0.5 : 1.5/,
    ],
    [other, ["locust", "--headless", "-f", file, "-t", "1s"], "0.5", /factor 0.5 leaves 2 users/],
    [other, ["run", file, "-d", "1s"], "2", /^$/],
    [admin, ["run", file, "-d", "1s"], "2", /factor 2 does not multiply the fixed_count of Admin/],
  ]) {
    writeFileSync(file, locustfile(target.url) + classes);
    const { stderr } = await loadswarm(...command, "-u", "4", "--factor", factor, ...PYTHON);
    assert.match(stderr.match(/warning: the factor.*/g)?.join() ?? "", expected, stderr);
  }
});
