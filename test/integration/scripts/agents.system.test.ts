// Tests files, secrets, phases, log lines and the observer on a swarm of agent processes, some of which are killed.
// The tests share the swarm, and each begins with the agents that the one before it has left.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { loadswarm, temporaryFolder } from "../../support/cli.ts";
import { itNightly } from "../../support/nightly.ts";
import { MAIN } from "../../support/program.ts";

const folder = temporaryFolder();
const DATA = randomBytes(3_000_000);
const sha256 = (bytes: Uint8Array) => createHash("sha256").update(bytes).digest("hex");

const agents = [];
const alive = () => agents.filter(({ child }) => !child.killed);
/** The requests that the target has received, apart from scrapes. */
const received: URL[] = [];
const to = (path: string) => received.filter(({ pathname }) => pathname === path);
let answersSetup = false;
let scrapes = 0;
let origin: string;

const target = createServer((request, response) => {
  const url = new URL(request.url!, origin);
  if (url.pathname === "/metrics") {
    scrapes++;
    // The target claims half a core.
    return response.end(`process_cpu_seconds_total ${performance.now() / 2000}\nprocess_resident_memory_bytes 5e7\n`);
  }
  received.push(url);
  if (url.pathname !== "/setup" || answersSetup) response.end("from-setup");
});

async function until(what: string, condition: () => unknown): Promise<void> {
  for (const endMs = performance.now() + 60_000; !(await condition()); await sleep(100))
    assert.ok(performance.now() < endMs, `${what}\n${agents.map(({ log }) => log).join("\n")}`);
}

async function call(agent, path: string, init?: RequestInit) {
  return (await fetch(`${agent.api}/api/v1/${path}`, init)).json();
}

/** Each agent has its own value of the secret `who`, so the target can tell which agent sent a request. */
async function startAgent(name: string, flags = ["--allow-scripts"]) {
  const secrets = join(folder, name);
  mkdirSync(secrets);
  writeFileSync(join(secrets, "who"), `secret-of-${name}\n`);
  const places = [
    "--listen",
    "127.0.0.1:0",
    "--api",
    "127.0.0.1:0",
    ...alive().flatMap(({ listen }) => ["--join", listen]),
  ];
  const own = ["--name", name, "--workers", "1", "--secrets-dir", secrets, "--history-runs", "0", "--json"];
  const child = spawn(process.execPath, [MAIN, "agent", ...places, ...own, ...flags]);
  const agent = { name, child, log: "" };
  child.stderr.on("data", (chunk) => (agent.log += chunk));
  agents.push(Object.assign(agent, JSON.parse(String((await once(child.stdout, "data"))[0]))));
  return agent;
}

async function untilAgreed(): Promise<void> {
  for (const agent of alive())
    await until("the agents agree", async () => (await call(agent, "members")).members.length === alive().length);
}

async function stopAndSummarise(run: string) {
  await call(alive()[0], `runs/${run}/stop`, { method: "POST" });
  let summary;
  await until("the run ends", async () => (summary = await call(alive()[0], `runs/${run}`)).state === "stopped");
  return summary;
}

before(async () => {
  await once(target.listen(0, "127.0.0.1"), "listening");
  origin = `http://127.0.0.1:${target.address().port}`;
  await startAgent("a");
  await Promise.all(["b", "c", "d"].map((name) => startAgent(name)));
  await untilAgreed();
});
after(() => {
  for (const { child } of agents) child.kill("SIGKILL");
  target.close().closeAllConnections();
  rmSync(folder, { recursive: true });
});

const SCRIPT = `
import { sha256 } from "k6/crypto";
import http from "k6/http";
import { Counter } from "k6/metrics";
import secrets from "k6/secrets";

const hash = sha256(open("./data.bin", "b"), "hex");
const hits = new Counter("hits");
export const options = {
  scenarios: { s: { executor: "constant-arrival-rate", rate: 20, duration: "5m", preAllocatedVUs: 10 } },
};
const get = async (path) => http.get(__ENV.ORIGIN + path + "&who=" + (await secrets.get("who")));

export async function setup() {
  return { token: (await get("/setup?")).body };
}
export default async function ({ token }) {
  await get("/hit?token=" + token + "&hash=" + hash);
  hits.add(1);
}
export async function teardown({ token }) {
  await get("/teardown?token=" + token);
  console.log("done with " + (await secrets.get("who")));
}
`;

const senderOf = ({ searchParams }: URL) => agents.find(({ name }) => searchParams.get("who") === `secret-of-${name}`);
const metricsOf = async ({ api }) => (await fetch(`${api}/metrics`)).text();

itNightly(
  "a script outlives the agents that took it and that ran its setup, and its file reaches a late joiner",
  async () => {
    writeFileSync(join(folder, "data.bin"), DATA);
    writeFileSync(join(folder, "test.js"), SCRIPT);
    const flags = ["--to", agents[0].api, "-e", `ORIGIN=${origin}`, "--detach"];
    const published = await loadswarm("publish", join(folder, "test.js"), ...flags);
    assert.equal(published.code, 0, published.stderr);
    agents[0].child.kill("SIGKILL");
    const run = published.stdout.trim();
    await untilAgreed();
    await until("a survivor runs setup", () => alive().includes(to("/setup").map(senderOf).at(-1)));
    senderOf(to("/setup").at(-1)).child.kill("SIGKILL");
    const unanswered = to("/setup").length;
    assert.equal(to("/hit").length, 0);
    answersSetup = true;
    await until("the load starts", () => to("/hit").length > 0);
    const [late, unwilling] = await Promise.all([startAgent("late"), startAgent("unwilling", [])]);
    await until("the late joiner sends", () => to("/hit").filter((url) => senderOf(url) === late).length >= 5);
    await until("the other says why it does not", () => /no share of the run: .*--allow-scripts/.test(unwilling.log));
    await untilAgreed();
    const summary = await stopAndSummarise(run);

    assert.deepEqual([to("/setup").length - unanswered, to("/teardown").length], [1, 1]);
    assert.equal(to("/teardown")[0].searchParams.get("token"), "from-setup");
    const contents = to("/hit").map(({ searchParams }) => `${searchParams.get("token")} ${searchParams.get("hash")}`);
    assert.deepEqual(new Set(contents), new Set([`from-setup ${sha256(DATA)}`]));
    assert.ok(!to("/hit").map(senderOf).includes(unwilling));
    await until("all requests are counted", async () => {
      const { metrics } = await call(late, `runs/${run}`);
      return metrics.http_reqs.count === to("/hit").length + 2;
    });
    assert.match(JSON.stringify(summary), /unwilling.*--allow-scripts/);

    const exported = (await Promise.all(alive().map(metricsOf))).join("");
    const sumOf = (name: string) =>
      exported
        .matchAll(new RegExp(`^${name}\\{.*\\} (\\S+)$`, "gm"))
        .reduce((sum, [, value]) => sum + Number(value), 0);
    assert.equal(sumOf("loadswarm_requests_total"), to("/hit").length + 2);
    assert.ok(sumOf("loadswarm_counter_hits_total") > 0);

    for (const agent of alive()) {
      await until("the line arrives", async () => (await call(agent, `runs/${run}/logs`)).lines.length > 0);
      const { lines, next } = await call(agent, `runs/${run}/logs`);
      assert.deepEqual(
        lines.map(({ agent }) => agent),
        [senderOf(to("/teardown")[0]).name],
      );
      assert.match(lines[0].text, /^done with (?!secret)/);
      assert.deepEqual((await call(late, `runs/${run}/logs?after=${next}`)).lines, []);
    }
    assert.doesNotMatch(JSON.stringify([summary, exported, agents.map(({ log }) => log)]), /secret-of/);

    const refused = await loadswarm("publish", join(folder, "test.js"), ...flags.with(1, unwilling.api));
    assert.equal(refused.code, 104);
    assert.match(refused.stderr, /--allow-scripts.*allowScripts/s);
  },
);

it("an upload and its plan may reach different agents, and another agent takes the observer's place", async () => {
  const body = randomBytes(200_000);
  const plan = JSON.stringify({
    name: "observed",
    target: origin,
    files: { "body.bin": { sha256: sha256(body), sizeBytes: body.length } },
    observe: { url: "/metrics", interval: "1s" },
    scenarios: { s: { executor: "constant-arrival-rate", rate: 10, duration: "5m", flow: [{ get: "/plain" }] } },
  });
  const [first, second] = alive();
  assert.match((await call(second, "runs", { method: "POST", body: plan })).faults[0].message, /no agent has the file/);
  await call(first, `blobs/${sha256(body)}`, { method: "PUT", body });
  const { run } = await call(second, "runs", { method: "POST", body: plan });
  await until("the run spreads", async () => (await call(first, "runs")).runs.some((one) => one.run === run));
  assert.equal((await call(first, `runs/${run}`, { method: "PATCH", body: '{"rate": 20}' })).factor, 2);
  const observers = () => alive().filter(({ log }) => log.includes("observes the target"));
  await until("an agent observes", () => scrapes >= 2);
  assert.equal(observers().length, 1);
  observers()[0].child.kill("SIGKILL");
  const before = scrapes;
  await until("another agent observes", () => observers().length === 1 && scrapes >= before + 3);
  const { metrics } = await stopAndSummarise(run);
  assert.equal(metrics.target_memory.value, 5e7);
  // A scrape that is held up makes one value too high and its neighbour too low.
  assert.ok(metrics.target_cpu.max > 25 && metrics.target_cpu.min < 100, JSON.stringify(metrics.target_cpu));
});
