// Lets a release write one of each file that users store, for stored.test.ts. Run it once for each new release:
//
//   unshare -rnu sh -c 'ip link set lo up && hostname host && node test/stored/record.ts CHECKOUT VERSION'
//
// The namespaces keep the machine's name out of the files, and the ports free. Never change a recorded file.

import { spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const [checkout, version] = process.argv.slice(2);
const folder = join(import.meta.dirname, version);
const isAtLeast = (minor) => !version.startsWith("0.") || Number(version.split(".")[1]) >= minor;
const TARGET = "http://127.0.0.1:8080";
const API = "http://127.0.0.1:7480";
const home = fs.mkdtempSync(join(tmpdir(), "loadswarm-record-"));
const env = { HOME: home, NODE_COMPILE_CACHE: home, LOADSWARM_STATE_DIR: "state", LOADSWARM_WORKERS: "1" };

let requests = 0;
const target = createServer((request, response) => {
  const { pathname, searchParams } = new URL(request.url, TARGET);
  if (pathname === "/metrics")
    return response.end(`# TYPE served_total counter\nserved_total ${requests}\n# TYPE waiting gauge\nwaiting 3\n`);
  if (pathname === "/api/v1/query") {
    const result = [{ metric: {}, value: [Number(searchParams.get("time")), "3"] }];
    return response.end(JSON.stringify({ status: "success", data: { resultType: "vector", result } }));
  }
  requests++;
  response.statusCode = pathname === "/broken" ? 500 : 200;
  setTimeout(() => response.end("ok"), pathname === "/slow" ? 600 : 2);
}).listen(8080, "127.0.0.1");

function start(line) {
  const child = spawn(process.execPath, [resolve(checkout, "node/main.ts"), ...line.split(" ")], { cwd: folder, env });
  const output = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"]) child[name].on("data", (chunk) => (output[name] += chunk));
  return { child, output, ended: once(child, "close").then(([code]) => ({ code, ...output })) };
}

async function succeed(line) {
  const { code, stdout, stderr } = await start(line).ended;
  if (code !== 0) throw new Error(`${line} ended with ${code}: ${stdout}${stderr}`);
  return stdout;
}

async function afterRequests(count) {
  for (let i = 0; i < count; i++) await once(target, "request");
}

const write = (name, text) => fs.writeFileSync(join(folder, name), text);

function plan(name, path, { threshold, rate = 10, seconds = 2, maxVUs = 50 } = {}) {
  const lines = [
    `name: ${name}`,
    `target: ${TARGET}`,
    "scenarios:",
    "  main:",
    "    executor: constant-arrival-rate",
    `    rate: ${rate}/s`,
    `    duration: ${seconds}s`,
    `    maxVUs: ${maxVUs}`,
    `    flow: [{ get: ${path}, expect: { status: 200 } }]`,
    ...(threshold ? [`thresholds: { http_req_duration: ["${threshold}"] }`] : []),
  ];
  write(`plans/${name}.yaml`, `${lines.join("\n")}\n`);
  return `plans/${name}.yaml`;
}

const outcomes = {};
async function record(name, line, during = async () => {}) {
  const run = start(`${line} --json summaries/${name}.json`);
  await during(run.child);
  const { code, stdout, stderr } = await run.ended;
  if (!fs.existsSync(join(folder, `summaries/${name}.json`))) throw new Error(`${line}: ${stderr}`);
  // The first releases printed no verdict.
  outcomes[name] = { exitCode: code, verdict: /^(PASSED|FAILED|INCOMPLETE)\b.*/m.exec(stdout)?.[0] ?? null };
}

fs.mkdirSync(folder);
for (const name of ["plans", "summaries"]) fs.mkdirSync(join(folder, name));
for (const name of ["data.yaml", "data.csv", "spike.yaml", "devices.yaml"])
  fs.copyFileSync(resolve(checkout, "examples", name), join(folder, "plans", name));
if (isAtLeast(2)) {
  await succeed("init plans/init.yaml");
  const text = fs.readFileSync(join(folder, "plans/init.yaml"), "utf8");
  write("plans/init.yaml", text.replace(resolve(checkout), "/opt/loadswarm"));
}
await succeed("keygen --out swarm.key");
await succeed("keygen --operator --out operator.key");
const operator = /--operators: (\S+)/.exec(fs.readFileSync(join(folder, "operator.key"), "utf8"))[1];
write(
  "config.yaml",
  `name: agent-1\nswarm-key: swarm.key\noperators: [${operator}]\noperator-key: operator.key\n` +
    "allow-target: [127.0.0.1]\nlog-level: warn\n",
);

const passing = plan("passed", "/", { threshold: "p(95)<5000" });
await record("passed", `run ${passing}${isAtLeast(5) ? " --baseline last" : ""}`);
await record("failed", `run ${plan("failed", "/", { threshold: "p(95)<1" })}`);
await record("all-failed", `run ${plan("all-failed", "/broken", { seconds: 4 })}`);
await record("dropped", `run ${plan("dropped", "/slow", { maxVUs: 1, seconds: 4 })}`);
await record("incomplete", `run ${plan("incomplete", "/", { seconds: 6 })}`, async (child) => {
  await afterRequests(10);
  child.kill("SIGSTOP");
  await sleep(3000);
  child.kill("SIGCONT");
});
await record("stopped", `run ${plan("stopped", "/", { seconds: 60 })}`, async (child) => {
  await afterRequests(10);
  child.kill("SIGINT");
});
if (isAtLeast(5)) {
  const observed = isAtLeast(7) ? ` --observe ${TARGET}/metrics` : "";
  const queried = isAtLeast(10) ? ` --prometheus ${TARGET} --query waiting=waiting` : "";
  await record("compared", `run ${passing} --baseline summaries/passed.json${observed}${queried}`);
}
write("outcomes.json", `${JSON.stringify(outcomes, null, 2)}\n`);

if (isAtLeast(2)) {
  await start(`breakpoint ${TARGET}/ --rate 20 --max-rate 20 --step-duration 2s --json breakpoint.json`).ended;
  const agent = start("agent --config config.yaml --json");
  while (!agent.output.stdout.includes("\n")) await sleep(50);
  await start(`publish ${passing} --config config.yaml --to ${API}${isAtLeast(6) ? " --baseline last" : ""}`).ended;
  while (!fs.globSync("state/runs/*.json", { cwd: folder }).length) await sleep(100);
  // An agent leaves its member state behind only if it is killed during a run.
  await succeed(`publish plans/stopped.yaml --config config.yaml --to ${API} --detach`);
  await afterRequests(10);
  agent.child.kill("SIGKILL");
  await agent.ended;
}
target.close();
fs.rmSync(home, { recursive: true });
