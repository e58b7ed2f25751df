// Runs the locustfiles of these tests on an agent and under real Locust, against a target that keeps every request.

import { execFile, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";
import { publishOn, startAgent } from "../../../../node/cli/local/start-agent.ts";
import "../../../../node/tools/table.ts";
import { LOCUST_2 } from "../../../support/python.ts";
import { until } from "../../../support/until.ts";

export const FILES = join(import.meta.dirname, "files");

/** `/status/N` answers with that status, and `/slow/MS` after that time. */
export async function startTarget(address = "127.0.0.1") {
  const requests = [];
  const server = createServer((request, response) => {
    const url = new URL(request.url, "http://target");
    const query = Object.fromEntries(url.searchParams);
    requests.push({ method: request.method, path: url.pathname, query, atMs: performance.now() });
    const [, kind, number] = url.pathname.split("/");
    request.resume();
    response.statusCode = kind === "status" ? Number(number) : 200;
    setTimeout(() => response.end('{"ok":true}'), kind === "slow" ? Number(number) : 0);
  });
  await once(server.listen(0, address), "listening");
  return {
    url: `http://${address}:${server.address().port}`,
    requests,
    to: (path) => requests.filter((one) => one.path === path),
    counts: () => countsOf(requests.map(({ method, path }) => [`${method} ${path}`, 1])),
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

export function countsOf(pairs) {
  const counts = {};
  for (const [key, count] of pairs.toSorted()) counts[key] = (counts[key] ?? 0) + count;
  return counts;
}

export async function startOwnAgent(config = {}) {
  const running = await startAgent({
    listen: null,
    api: null,
    join: [],
    joinDns: [],
    name: "",
    zone: "",
    workers: 1,
    swarmKeyFile: null,
    health: null,
    node: "",
    allowTargets: [],
    allowScripts: true,
    python: LOCUST_2.python,
    logLevel: "silent",
    ...config,
  });
  return { ...running, stop: (run) => running.agent.commands.stop(run) };
}

export function publish({ agent }, locust, rest = {}) {
  const bytes = readFileSync(join(FILES, locust.file));
  const sha256 = createHash("sha256").update(bytes).digest("hex");
  const files = { [locust.file]: { sha256, sizeBytes: bytes.length } };
  return publishOn(agent, JSON.stringify({ name: "test", locust, files, ...rest }), "plan", new Map([[sha256, bytes]]));
}

export async function finalSummary({ agent }, run) {
  return until(
    "the end of the run",
    async () => {
      await new Promise((done) => setTimeout(done, 100));
      const summary = await agent.results.summary(run);
      return !["scheduled", "running"].includes(summary.state) && summary;
    },
    180_000,
  );
}

export async function logOf({ agent }, run) {
  return (await agent.results.logs(run, 0)).lines.map(({ level, text }) => `${level} ${text}`).join("\n");
}

/** `during` is awaited while the run lasts. */
export async function runOnAgent(locust, { config = {}, plan = {}, during = async () => {} } = {}) {
  const agent = await startOwnAgent(config);
  try {
    const run = await publish(agent, locust, plan);
    await during(agent, run);
    const summary = await finalSummary(agent, run);
    return { summary, log: await logOf(agent, run) };
  } finally {
    await agent.leave();
  }
}

export async function runUnderLocust(python, args, env = {}) {
  const child = spawn(python, ["-B", "-m", "locust", "--headless", "--only-summary", ...args], {
    cwd: FILES,
    env: { ...process.env, ...env },
    stdio: ["ignore", "pipe", "pipe"],
    // Locust 1.1 now and then waits for ever after its runner has quit. Ctrl-C gives its usual report and exit code.
    timeout: 60_000,
    killSignal: "SIGINT",
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += chunk));
  const [code] = await once(child, "close");
  return { code, output };
}

const RECORD = `
import json, sys
from loadswarm_locust import loading
environment = loading.load({"files": sys.argv[1:]}).environment
from loadswarm_locust import shape
recorded = []
for environment.shape_class in environment.available_shape_classes.values():
    recorded.append(shape.record(environment))
print(json.dumps(recorded))`;

/** Returns the value of `locust.shape` for each shape of a file. */
export async function recordShapes(file, env = {}) {
  const PYTHONPATH = join(import.meta.dirname, "../../../../node/tools/locust/runtime/python");
  const options = { cwd: FILES, env: { ...process.env, ...env, PYTHONPATH } };
  return JSON.parse((await promisify(execFile)(LOCUST_2.python, ["-B", "-c", RECORD, file], options)).stdout);
}

/** A process that has ended may wait for its parent as a zombie. */
export function isRunning(pid) {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return false;
  }
}

export function parentOf(pid) {
  return Number(/\) \S (\d+)/.exec(readFileSync(`/proc/${pid}/stat`, "utf8"))[1]);
}
