// Runs a drawn test with the real command, real agents and the real tool, against a target in this process.
//
// No verdict may depend on a stall of the machine. So the tests make a fixed number of visits, and the harms go by counts.

import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { untilMembers } from "../../node/cli/local/spawn-agents.ts";
import { RENDERERS } from "../../node/summary/rendering/renderers.ts";
import { AgentProcesses } from "../support/agents.ts";
import { loadswarmIn, PRIVATE_FOLDERS } from "../support/cli.ts";
import { freePort } from "../support/free-port.ts";
import { JMETER } from "../support/jmeter.ts";
import { LOCUST_2 } from "../support/python.ts";
import { until } from "../support/until.ts";
import { consoleOf } from "./judge.ts";
import { KEY, QUERY, QUERY_LIMIT, readingOf, Target } from "./target.ts";
import { TOOLS } from "./tools.ts";

const FILES = { json: "summary.json", junit: "junit.xml", markdown: "summary.md", html: "report.html" };
const PROGRAMS = { locust: ["--python", LOCUST_2.python], jmeter: ["--jmeter", JMETER.home] };
const WARM_UP_MS = 1000;

/** Returns the planned and the served visits, and the outputs. */
export async function runReally(run) {
  using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-verdict-"));
  await using stack = new AsyncDisposableStack();
  const name = run.harm?.name;
  const { visits, load } = loadOf(run);
  const agents = run.isOnSwarm ? await startAgents(run, stack) : [];
  const target = new Target(run);
  stack.defer(() => (target.isOver = true));
  const served = await listen(stack, answering(run, target, agents));
  const url = name === "refused" ? `http://127.0.0.1:${await freePort()}` : served;
  const key = name === "wrong key" ? "wrong" : KEY;
  const when = (what, text) => (what === name || run.odd.includes(what) ? text : "");
  const timeout = name === "hanging" ? "1s" : "120s";
  const { files, flags = [], command } = TOOLS[run.kind](run, { target: url, visits, load, key, timeout, when });
  for (const [path, text] of Object.entries({ ...files, "extra.txt": "extra" })) {
    mkdirSync(dirname(join(folder.path, path)), { recursive: true });
    writeFileSync(join(folder.path, path), text);
  }
  // A tool's command has no flag for our report.
  const formats = Object.keys(FILES).filter((format) => run.isOwnCommand || format !== "html");
  const flagOf = (format) =>
    format === "json" && run.kind === "locust" && !run.isOwnCommand ? "--summary-json" : `--${format}`;
  const hasOwnThresholds = run.kind === "plan" || run.kind === "k6";
  const thresholds = Object.entries(hasOwnThresholds ? {} : run.thresholds);
  const args = [
    ...(run.isOwnCommand ? ["run", Object.keys(files)[0], ...flags] : command),
    ...(run.isOnSwarm ? ["--to", agents[0].apiUrl] : ["--workers", "1"]),
    ...(PROGRAMS[run.kind] ?? []),
    ...formats.flatMap((format) => [flagOf(format), FILES[format]]),
    ...thresholds.flatMap(([metric, [expression]]) => ["--threshold", `${metric}=${expression}`]),
    ...when("warm-up", ["--warm-up", `${WARM_UP_MS}ms`]),
  ];
  if (run.hasQuery) {
    const store = await listen(stack, storing(run, target));
    args.push("--prometheus", store, "--query", `cpu=${QUERY}`, "--threshold", `target_cpu=${QUERY_LIMIT}`);
  }
  const { code, stdout, stderr } = await loadswarmIn(folder.path, { SHOP_KEY: key, SHOP_REGION: "north" }, ...args);
  const text = stdout + stderr;
  if (!existsSync(join(folder.path, FILES.json))) throw new Error(`No summary, and exit code ${code}:\n${text}`);
  const outputs = Object.fromEntries(formats.map((one) => [one, readFileSync(join(folder.path, FILES[one]), "utf8")]));
  const summary = JSON.parse(outputs.json);
  outputs.html ??= await RENDERERS.html(summary, false);
  const shown = run.isOnSwarm ? await consoleAt(agents[0].apiUrl, summary.run) : consoleOf(summary);
  return {
    visits: { planned: visits, served: target.served },
    outputs: { text, ...outputs, ...shown, ...(run.isOwnCommand && { exitCode: code }) },
  };
}

function loadOf({ harm, odd }) {
  // This load is meant to be dropped, so a stall cannot change its verdict.
  if (harm?.name === "slow against maxVUs")
    return { visits: 60, load: { executor: "constant-arrival-rate", rate: 20, duration: "3s", maxVUs: 2 } };
  // The one failure stays under 1 % of the visits that are left after a warm-up.
  const visits = harm?.name === "hanging" ? 6 : harm === null && odd.includes("few failures") ? 150 : 30;
  const vus = harm?.name === "killed" ? 6 : 3;
  return { visits, load: { executor: "per-vu-iterations", vus, iterations: visits / vus } };
}

async function listen(stack, onRequest) {
  const server = createServer(onRequest);
  await once(server.listen(0, "127.0.0.1"), "listening");
  stack.defer(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

async function startAgents({ kind, harm }, stack) {
  const processes = new AgentProcesses();
  stack.defer(() => processes.end());
  const flags = ["--workers", "1", "--allow-scripts", ...(PROGRAMS[kind] ?? [])];
  const start = (name, join) => processes.start({ env: { ...process.env, ...PRIVATE_FOLDERS }, name, join, flags });
  const first = await start("first", []);
  if (harm?.name !== "killed") return [first];
  const others = await Promise.all(["second", "victim"].map((name) => start(name, [first.listen])));
  await untilMembers(first.apiUrl, 3, 120_000);
  return [first, ...others];
}

/** The first answers of the load wait until the run's oddities have happened, and until its victim is dead. */
function answering({ harm, odd }, target, agents) {
  async function untilReady() {
    if (harm?.name === "killed") {
      await until("every VU waits for an answer", () => target.countOf("/items") >= 6, 120_000);
      agents.at(-1).kill();
    }
    // The rest of this time is for the batches in which Locust and JMeter report.
    if (odd.includes("warm-up")) await sleep(WARM_UP_MS + 500);
    if (odd.includes("faltering renewal"))
      await until("a renewal has succeeded", () => target.isOver || target.countOf("/login") >= 4, 100_000);
  }
  let ready;
  target.isHarming = true;
  return async (request, response) => {
    const answer = target.answer(request.url, Date.now());
    if (request.url !== "/login") await (ready ??= untilReady());
    // Without a wait the generator would be the bottleneck.
    await sleep(harm?.name === "slow against maxVUs" ? 500 : 10);
    if (answer !== null) response.writeHead(answer.status, { "content-type": "application/json" }).end(answer.body);
  };
}

/** Answers as Prometheus does. A harm affects the times from the target's tenth request on. */
function storing(run, target) {
  return (request, response) => {
    const { searchParams } = new URL(request.url, "http://127.0.0.1");
    const time = Number(searchParams.get("time"));
    const fromMs = target.log[10]?.atMs ?? Infinity;
    const reading = readingOf(run, searchParams.get("query"), 1000 * time, { fromMs, peakMs: fromMs });
    const result = reading === null ? [] : [{ metric: {}, value: [time, String(reading).replace("Infinity", "+Inf")] }];
    const isPartial = run.harm?.name === "partial answer" && 1000 * time >= fromMs;
    const warnings = isPartial ? ["the store of zone b is away"] : undefined;
    response.end(JSON.stringify({ status: "success", data: { resultType: "vector", result }, warnings }));
  };
}

/** Asks an agent what the console asks. */
async function consoleAt(apiUrl, run) {
  const get = async (path) => (await fetch(`${apiUrl}/api/v1/${path}`)).json();
  const entryOf = async () => (await get("runs")).runs.find((one) => one.run === run)?.outcome;
  return { consolePage: await get(`runs/${run}`), consoleList: await until("the list has the verdict", entryOf) };
}
