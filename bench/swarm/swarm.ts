// Implements `npm run bench -- swarm`, which measures real agents of the installed package while they form a swarm, are
// idle, and run a plan against nginx.

import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Summary } from "../../node/core/summary-type.ts";
import { NginxTarget } from "../../test/chaos/nginx-log.ts";
import { chaosMissing } from "../../test/chaos/testbed.ts";
import { again, faketimeMissing, mustSlowDown, slower } from "../../test/support/dilation.ts";
import { Netns } from "../../test/support/netns.ts";
import { sized } from "../options.ts";
import { mean, measureCost } from "./cost.ts";
import { Fleet } from "./fleet.ts";
import { judge } from "./judge.ts";
import { type Options, optionsOf } from "./options.ts";
import { usageOf } from "./usage.ts";

/** A swarm enters idle mode 10 s after its last change. */
const UNTIL_IDLE_MS = sized(15_000, 0);
/** A table with this many rows is too large to be inlined, so it travels as a file, of about 1 MB. */
const TABLE_ROWS = 40_000;
/** The command that follows the run is killed if it has not ended this long after the run should have. */
const OVERDUE_MS = 120_000;
const POLL_MS = 250;
/** A script does not know the id of its run, so it sends this in its place. */
const SCRIPT_RUN = "script";

export async function run(args: string[]): Promise<boolean> {
  const options = optionsOf(args);
  process.env["CHAOS_SLOWER"] = String(options.slower);
  const missing = chaosMissing() ?? (mustSlowDown() ? faketimeMissing() : null);
  if (missing !== null) throw new Error(missing);
  if (mustSlowDown()) process.exit(await again());
  const folder = options.logs ?? mkdtempSync(join(tmpdir(), "loadswarm-swarm-"));
  mkdirSync(folder, { recursive: true });
  const net = new Netns((options.agents + options.join) / options.perProcess, slower());
  const target = await NginxTarget.start(net.outside);
  try {
    const fleet = new Fleet(net, folder, options.perProcess, options.script);
    await fleet.fillCompileCache(writePlan(folder, target, { ...options, delay: 0 }));
    const planFile = writePlan(folder, target, options);
    target.clearLog();
    await form(fleet, options);
    return await load(fleet, target, planFile, options);
  } finally {
    await target.stop();
    net.close();
    if (options.logs === undefined) rmSync(folder, { recursive: true, force: true });
  }
}

function print(label: string, text: string): void {
  console.log(`${label.padEnd(15)}${text.replaceAll("\n", `\n${" ".repeat(15)}`)}`);
}

function secondsSince(sinceMs: number): string {
  return `${((Date.now() - sinceMs) / 1000).toFixed(1)} s`;
}

/** The script has no name tag, so each of its requests is a new series. */
function writeScript(folder: string, target: NginxTarget, { rate, seconds, agents }: Options): string {
  const hits = { executor: "constant-arrival-rate", rate, duration: `${seconds}s`, preAllocatedVUs: 5 * agents };
  const options = {
    scenarios: { hits },
    thresholds: { http_req_failed: [{ threshold: "rate<0.5", abortOnFail: true }] },
  };
  const lines = [
    'import execution from "k6/execution";',
    'import http from "k6/http";',
    `export const options = ${JSON.stringify(options)};`,
    `export default () => http.get("${target.url}/hit?run=${SCRIPT_RUN}&k=" + execution.scenario.iterationInTest);`,
  ];
  const file = join(folder, "script.js");
  writeFileSync(file, lines.join("\n"));
  return file;
}

function writePlan(folder: string, target: NginxTarget, options: Options): string {
  if (options.script) return writeScript(folder, target, options);
  const { rate, seconds, files, delay } = options;
  const rows = Array.from({ length: TABLE_ROWS }, (_, row) => `customer-${row}@example.com`);
  if (files) writeFileSync(join(folder, "customers.csv"), `email\n${rows.join("\n")}\n`);
  const step = { get: NginxTarget.path, name: "hit", ...(files ? { headers: { "x-customer": "{{ email }}" } } : {}) };
  const hits = { executor: "constant-arrival-rate", rate, duration: `${seconds}s`, flow: [step] };
  const data = files ? { data: { customers: { csv: "customers.csv" } } } : {};
  const file = join(folder, "plan.json");
  writeFileSync(
    file,
    JSON.stringify({ name: "swarm", target: target.url, start: { delay: `${delay}s` }, scenarios: { hits }, ...data }),
  );
  return file;
}

async function form(fleet: Fleet, { agents, first, idle, slower, perProcess }: Options): Promise<void> {
  print(
    "swarm",
    `${agents} agents in ${agents / perProcess} processes, ${slower === 1 ? "in real time" : `with time slowed ${slower} times`}`,
  );
  const sinceMs = Date.now();
  for (let count = 0, next = first; count < agents; count = next, next = Math.min(agents, 2 * next)) {
    await fleet.add(next - count);
    await fleet.untilOneView();
    print("forming", `${next} agents are one swarm after ${secondsSince(sinceMs)}`);
  }
  const cpuSeconds = mean(fleet.processes.map(({ pid }) => usageOf(pid).cpuSeconds)) / perProcess;
  print("forming", `${cpuSeconds.toFixed(2)} CPU-seconds an agent`);
  if (idle === 0) return;
  await sleep(UNTIL_IDLE_MS);
  print("idle", await measureCost(fleet, 1000 * idle));
}

/** Publishes the plan with a command that follows the run, injects the faults, and returns true if the run passes. */
async function load(fleet: Fleet, target: NginxTarget, planFile: string, options: Options): Promise<boolean> {
  const folder = dirname(planFile);
  const summaryFile = join(folder, "summary.json");
  rmSync(summaryFile, { force: true });
  const args = ["publish", planFile, "--json", summaryFile];
  const publishedAtMs = Date.now();
  const command = fleet.command(fleet.processes[0]!.host, args, openSync(join(folder, "publish.log"), "w"));
  const exited = once(command, "exit");
  const overdue = setTimeout(() => command.kill("SIGKILL"), 1000 * options.seconds + OVERDUE_MS).unref();
  while (target.runs().length === 0 && (command.exitCode ?? command.signalCode) === null) await sleep(POLL_MS);
  const killedAtMs = target.runs().length === 0 ? null : await duringRun(fleet, options);
  const [code] = await exited;
  clearTimeout(overdue);
  const summary = existsSync(summaryFile) ? (JSON.parse(readFileSync(summaryFile, "utf8")) as Summary) : null;
  if (summary === null)
    throw new Error(`publish wrote no summary:\n${readFileSync(join(folder, "publish.log"), "utf8")}`);
  const endMs = Date.parse(summary.startedAt!) + 1000 * options.seconds;
  print(
    "publish",
    [`exit code ${code}, ${secondsSince(endMs)} after the planned end`, ...(summary.outcome?.reasons ?? [])].join("\n"),
  );
  const { lines, faults } = judge(target.hits(options.script ? SCRIPT_RUN : summary.run), summary, {
    ...options,
    publishedAtMs,
    killedAtMs,
  });
  for (const [label, text] of lines) print(label, text);
  const failures = [...faults, ...(summary.agents.lost > options.kill ? ["a living agent was declared lost"] : [])];
  print("verdict", failures.length === 0 ? "passed" : `failed: ${failures.join("; ")}`);
  return failures.length === 0;
}

/**
 * Kills agents after a third of the run and adds agents after half. The cost is measured in the second half of the time
 * before the first fault, because compiling dominates the start. Resolves to the time of the kills.
 */
async function duringRun(fleet: Fleet, { seconds, rate, agents, kill, join }: Options): Promise<number | null> {
  const startMs = Date.now();
  const untilShare = (share: number): Promise<void> =>
    sleep(Math.max(0, startMs + share * 1000 * seconds - Date.now()));
  const calmShare = kill > 0 ? 1 / 3 : join > 0 ? 0.5 : 0.96;
  await untilShare(calmShare / 2);
  const cost = await measureCost(fleet, (calmShare / 2) * 1000 * seconds);
  print("in the run", `${(rate / agents).toFixed(0)} requests/s an agent\n${cost}`);
  const killedAtMs = kill > 0 ? Date.now() : null;
  await fleet.kill(kill);
  if (join > 0) {
    await untilShare(0.5);
    await fleet.add(join);
  }
  return killedAtMs;
}
