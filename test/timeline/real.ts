// `real.ts PROGRAM SEED` plants the causes of a seed in a run of real agents against nginx, and prints the run and its summary.
// It needs a network namespace of its own, in which it uses fixed ports and sets firewall rules.
// Needs: nginx, namespaces

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { JMETER } from "../support/jmeter.ts";
import { execute } from "../support/netns.ts";
import { signalFamily } from "../support/process-family.ts";
import { LOCUST_2 } from "../support/python.ts";
import { until } from "../support/until.ts";
import { drawForTool } from "./tools.ts";

const [PROXY_PORT, BACKEND_PORT, MESH_PORT, API_PORT] = [8080, 8081, 7400, 7480];
/** The firewall recognises an agent's sockets by the group of its process. */
const FIRST_GROUP = 4240;

const [program, seed] = process.argv.slice(2);
const { tool, run } = drawForTool(Number(seed));
const folder = mkdtempSync(join(tmpdir(), "loadswarm-timeline-"));
const children = [];
process.on("exit", () => {
  for (const child of children)
    if (child.exitCode === null && child.signalCode === null) signalFamily(child.pid, "SIGKILL");
  rmSync(folder, { recursive: true, force: true });
});
process.on("SIGTERM", () => process.exit(1));

function start(file, args, options = {}) {
  const env = { ...process.env, XDG_STATE_HOME: join(folder, `state-${children.length}`) };
  children.push(spawn(file, args, { stdio: "ignore", env, ...options }));
  return children.at(-1);
}

function startBackend(zeroMs) {
  const settings = JSON.stringify({ run, port: BACKEND_PORT, zeroMs });
  return start(process.execPath, [join(import.meta.dirname, "backend.ts"), settings], {
    stdio: ["ignore", "pipe", "inherit"],
  });
}

function startNginx() {
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (name) => `${name}_temp_path ${folder}/${name};`,
  );
  writeFileSync(
    join(folder, "nginx.conf"),
    `daemon off; user root; pid ${folder}/nginx.pid; error_log /dev/null; worker_rlimit_nofile 8192; events { worker_connections 8192; }
    http { access_log off; ${temporary.join(" ")} server { listen 127.0.0.1:${PROXY_PORT} backlog=4096;
      location / { proxy_pass http://127.0.0.1:${BACKEND_PORT}; proxy_buffering off; } } }`,
  );
  start("/usr/sbin/nginx", ["-p", folder, "-c", join(folder, "nginx.conf")]);
}

const tools = { locust: ["--python", LOCUST_2.python], jmeter: ["--jmeter", JMETER.home] }[run.tool] ?? [];
const urlOf = (agent) => `http://127.0.0.1:${API_PORT + agent}`;

async function startAgents() {
  const agents = Array.from({ length: run.agents }, (_, i) => {
    const addresses = ["--listen", `127.0.0.1:${MESH_PORT + i}`, "--api", `127.0.0.1:${API_PORT + i}`];
    const flags = ["--name", `a${i}`, "--workers", "1", "--allow-scripts", ...tools, ...addresses];
    const seeds = i === 0 ? [] : ["--join", `127.0.0.1:${MESH_PORT}`];
    return start(process.execPath, [program, "agent", ...flags, ...seeds], { gid: FIRST_GROUP + i });
  });
  const sharing = async (i) => {
    const { members = [] } = await fetch(`${urlOf(i)}/api/v1/members`).then(
      (response) => response.json(),
      () => ({}),
    );
    return members.filter(({ share }) => share > 0).length;
  };
  for (const i of agents.keys())
    await until("the swarm has formed", async () => (await sharing(i)) === run.agents, 60_000);
  return agents;
}

function addTable(name, priority, rule) {
  const chain = `chain out { type filter hook output priority ${priority}; ${rule}; }`;
  execute("nft", ["-f", "-"], `table inet ${name} { ${chain}; }\n`);
}

/**
 * Marks the agent's connections, so that a cut can drop both directions. If it dropped only the agent's own packets, the
 * agent would go on hearing the others until their TCP windows were full, and its last contact would be that much later.
 */
function markConnectionsOf(agent) {
  const group = FIRST_GROUP + agent;
  addTable("marks", 0, `meta skgid ${group} tcp dport != ${PROXY_PORT} ct mark set ${group}`);
}

const secondsNow = () => (Date.now() - zeroMs) / 1000;

/** A timer may be late, so the judge gets the time at which the cause really began. */
function plant(cause, agent) {
  cause.atS = secondsNow();
  return PLANT[cause.what](cause, agent);
}

/** The backend plants the causes that are missing here. */
const PLANT = {
  async freezes({ forS }) {
    backend.kill("SIGSTOP");
    await sleep(1000 * forS);
    backend.kill("SIGCONT");
  },
  async dies(cause) {
    const diedMs = Date.now();
    backend.kill("SIGKILL");
    await sleep(1000 * cause.forS);
    backend = startBackend(zeroMs);
    await until("the backend is back", () => fetch(`http://127.0.0.1:${BACKEND_PORT}/`).catch(() => null));
    cause.forS = (Date.now() - diedMs) / 1000;
  },
  killed: (_, agent) => signalFamily(agents[agent].pid, "SIGKILL"),
  async "cut off"(cause, agent) {
    addTable("cut", 1, `ct mark ${FIRST_GROUP + agent} drop`);
    cause.atS = secondsNow();
    await sleep(1000 * cause.forS);
    execute("nft", ["delete", "table", "inet", "cut"]);
  },
  paused: ({ forS }, agent) => pause(agent, 1000 * forS),
  /** The agent gets about 1 % of a core, as under a CPU limit that is far too low. */
  async "short of CPU"({ forS }, agent) {
    for (const untilMs = Date.now() + 1000 * forS; Date.now() < untilMs; await sleep(10)) await pause(agent, 1200);
  },
};

async function pause(agent, ms) {
  signalFamily(agents[agent].pid, "SIGSTOP");
  await sleep(ms);
  signalFamily(agents[agent].pid, "SIGCONT");
}

execute("ip", ["link", "set", "lo", "up"]);
// An agent that gets next to no CPU is removed, so the others must be a majority without it.
if (run.causes.some(({ what }) => what === "short of CPU")) run.agents = 1 + 2 * run.causes.length;
for (const { what, agent } of run.causes) if (what === "cut off") markConnectionsOf(agent % run.agents);
startNginx();
let backend = startBackend();
const agents = await startAgents();
const [file, json] = [tool.file, "summary.json"].map((name) => join(folder, name));
writeFileSync(file, tool.text(run, `http://127.0.0.1:${PROXY_PORT}`));
const flags = ["--to", urlOf(run.agents - 1), "--json", json, ...(tool.flags?.(run) ?? [])];
const command = start(process.execPath, [program, "publish", file, ...flags, ...tools], { stdio: ["ignore", 2, 2] });
const ended = once(command, "exit");
const [first] = await Promise.race([once(backend.stdout, "data"), ended]);
const zeroMs = Number(first);
for (const cause of run.causes) {
  const agent = cause.agent % run.agents;
  if (["killed", "cut off", "paused", "short of CPU"].includes(cause.what)) cause.name = `a${agent}`;
  if (cause.what in PLANT) setTimeout(plant, zeroMs + 1000 * cause.atS - Date.now(), cause, agent);
}
await ended;
const summary = JSON.parse(readFileSync(json, "utf8"));
// The test itself times its lack of VUs, from the start of the run.
const lateS = (zeroMs - Date.parse(summary.startedAt)) / 1000;
for (const cause of run.causes) if (cause.what !== "lacks VUs") cause.atS += lateS;
process.stdout.write(JSON.stringify({ run, summary }), () => process.exit(0));
