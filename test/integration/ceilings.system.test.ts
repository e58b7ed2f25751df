// Tests what the ceilings of a swarm refuse, and what the commands say of them. test/asked/ceilings tests what they hold back.
// Only one of two agents has the ceilings, so each case is published to that agent or to the other.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarm, PRIVATE_FOLDERS, temporaryFolder } from "../support/cli.ts";
import { JMETER } from "../support/jmeter.ts";
import { group, http, jmx } from "../support/jmx.ts";
import { LOCUST_2 } from "../support/python.ts";
import { until } from "../support/until.ts";

const PROGRAMS = [
  ...(LOCUST_2.skip ? [] : ["--python", LOCUST_2.python]),
  ...(JMETER.skip ? [] : ["--jmeter", JMETER.home]),
];
const processes = new AgentProcesses();
const folder = temporaryFolder();
const timesMs = new Map();
const target = createServer(({ url }, response) => {
  timesMs.getOrInsert(url.slice(1), []).push(Date.now());
  response.end();
});
const hits = (name) => timesMs.get(name) ?? [];
let origin, strict, lax;

before(async () => {
  await once(target.listen(0, "127.0.0.1"), "listening");
  origin = `http://127.0.0.1:${target.address().port}`;
  const flags = ["--workers", "1", "--allow-scripts", ...PROGRAMS];
  const env = { ...process.env, ...PRIVATE_FOLDERS };
  const config = join(folder, "config.yaml");
  writeFileSync(config, "allow-vus: 8\nallow-duration: 15s\n");
  strict = await processes.start({
    env,
    name: "strict",
    join: [],
    flags: [...flags, "--allow-rate", "20", "--config", config],
  });
  lax = await processes.start({ env, name: "lax", join: [strict.listen], flags: [...flags, "--allow-rate", "5000"] });
  const members = async () => (await (await fetch(`${lax.apiUrl}/api/v1/members`)).json()).members;
  await until("both agents have a share", async () => (await members()).filter(({ share }) => share > 0).length === 2);
});

after(async () => {
  target.close().closeAllConnections();
  await processes.killAll();
});

async function run(agent, file, content, ...flags) {
  writeFileSync(join(folder, file), typeof content === "string" ? content : JSON.stringify(content));
  const program = { py: ["--python", LOCUST_2.python], jmx: ["--jmeter", JMETER.home] }[file.split(".")[1]] ?? [];
  const { code, stdout, stderr } = await loadswarm(
    "run",
    join(folder, file),
    "--to",
    agent.apiUrl,
    ...program,
    ...flags,
  );
  return { code, text: (stdout + stderr).replace(/\s+/g, " ") };
}

const plan = (name, scenario, pause = []) => ({
  name,
  target: origin,
  scenarios: { one: { ...scenario, flow: [{ get: `/${name}` }, ...pause] } },
});
const atRate = (rate, duration = "5s") => ({ executor: "constant-arrival-rate", rate, duration });
const k6 = (name, options) => `import http from "k6/http"; import { sleep } from "k6";
export const options = ${JSON.stringify(options)};
export default function () { http.get("${origin}/${name}"); sleep(0.02); }`;
const locustfile = (name) => `from locust import HttpUser, constant, task
class User(HttpUser):
    host = "${origin}"
    wait_time = constant(2)
    @task
    def one(self):
        self.client.get("/${name}")
`;

const RATE = "iterations per second, which is more than --allow-rate 20 on the agent strict";
const VUS = "VUs, which is more than --allow-vus 8 on the agent strict";

describe("a run that is certain to pass a ceiling sends nothing", () => {
  const artillery = (name) => ({
    config: { target: origin, phases: [{ duration: 5, arrivalRate: 50 }] },
    scenarios: [{ flow: [{ get: { url: `/${name}` } }] }],
  });
  const threads = (name) => jmx(group({ threads: 9, seconds: 5 }, http(origin, `/${name}`)));
  for (const [kind, ending, contentOf, expected, flags = [], needs = {}] of [
    ["plan", "yaml", (name) => plan(name, atRate(200)), `200 ${RATE}`],
    ["factor", "yaml", (name) => plan(name, atRate(10)), `30 ${RATE}`, ["--factor", "3"]],
    ["long", "yaml", (name) => plan(name, atRate(1, "1h")), "1h, which is more than --allow-duration 15s"],
    ["k6", "js", (name) => k6(name, { vus: 80, duration: "5s" }), `80 ${VUS}`],
    ["artillery", "yml", artillery, `50 ${RATE}`],
    ["locust", "py", locustfile, `30 ${VUS}`, ["-u", "30", "--spawn-rate", "30", "-d", "5s"], LOCUST_2],
    ["jmeter", "jmx", threads, `9 ${VUS}`, [], JMETER],
  ])
    it(kind, needs, async () => {
      for (const agent of [strict, lax]) {
        const name = `${kind}-${agent.name}`;
        const { code, text } = await run(agent, `${name}.${ending}`, contentOf(name), ...flags);
        assert.deepEqual([code, hits(name).length, text.includes(expected)], [104, 0, true], text);
        assert.doesNotMatch(text, /In Kubernetes/, "advice on scripts and secrets does not apply to a ceiling");
      }
    });
});

it("an agent without the ceiling refuses a detached run above it", async () => {
  const { code, text } = await run(lax, "detached.yaml", plan("detached", atRate(21)), "--detach");
  assert.deepEqual([code, text.includes(`21 ${RATE}`)], [104, true], text);
});

describe("load that is not known beforehand", { concurrency: 2 }, () => {
  it("ends at --allow-duration if it has no end", async () => {
    const { code, text } = await run(lax, "endless.yaml", plan("endless", atRate(0.9, "forever")));
    assert.match(text, /the run had not ended at --allow-duration 15s on the agent strict/);
    assert.deepEqual([code, hits("endless").length], [108, 14], text);
  });

  it("goes on if it stays within the ceilings", async () => {
    const scenario = { executor: "per-vu-iterations", vus: 8, iterations: 16 };
    const { code, text } = await run(lax, "modest.yaml", plan("modest", scenario, [{ think: "500ms" }]));
    assert.deepEqual([code, hits("modest").length], [0, 128], text);
  });
});

it("an agent without the ceiling refuses to scale a run above it, and the run goes on", async () => {
  const { text } = await run(lax, "scaled.yaml", plan("scaled", atRate(5, "15s")), "--detach");
  await until("the run sends", () => hits("scaled").length > 0);
  const scale = (factor) => loadswarm("scale", /scaled-\S+-\w+/.exec(text)[0], "--factor", factor, "--to", lax.apiUrl);
  const refused = await scale("10");
  assert.deepEqual([refused.code, refused.stderr.includes(`50 ${RATE}`)], [104, true], refused.stderr);
  assert.equal((await scale("4")).code, 0);
  await until("the run sends more than it planned", () => hits("scaled").length > 75);
  await loadswarm("stop", "--all", "--to", lax.apiUrl);
});

it("breakpoint ends its search at the ceiling, and says so", async () => {
  const flags = ["--rate", "10", "--step-duration", "2s", "--to", lax.apiUrl];
  const { code, stdout, stderr } = await loadswarm("breakpoint", `${origin}/search`, ...flags);
  assert.match(stdout, /The limit is above --allow-rate 20 on the agent strict/, stderr);
  assert.equal(code, 0);
});

it("status shows the lowest ceilings, and names the agent that has others", async () => {
  const { stdout } = await loadswarm("status", "--to", lax.apiUrl);
  assert.match(stdout, /^ceilings: --allow-rate 20 --allow-vus 8 --allow-duration 15s\n.* lax would allow more/m);
});
