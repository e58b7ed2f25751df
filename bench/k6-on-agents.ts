// Implements `npm run bench -- agents`, which compares the CPU time of k6 with that of three agents and the command
// that follows their run. Both run the same script, and nginx counts the requests.

import { readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { AgentProcesses, untilMembers } from "../node/cli/local/spawn-agents.ts";
import { installed, installedCommand } from "./installed.ts";
import { count, readOptions, someOf } from "./options.ts";
import { getItem, TYPICAL } from "./peers/k6-sources.ts";
import { childrenOf, measure, readIf } from "./peers/measure.ts";
import { median, withRange } from "./peers/results.ts";
import { write } from "./peers/scripts.ts";
import { Target } from "./peers/target.ts";
import { k6Path } from "./peers/tools.ts";

interface Row {
  /** These are the iterations per second. Without a rate, the VUs run as fast as they can. */
  readonly rate?: number;
  readonly source: string;
  /** Our CPU time per request should be at most this multiple of k6's. */
  readonly goal: number;
}

const ROWS: Readonly<Record<string, Row>> = {
  one: { rate: 600, source: getItem("one"), goal: 0.8 },
  named: { rate: 600, source: getItem("named"), goal: 0.8 },
  distinct: { rate: 600, source: getItem("distinct"), goal: 0.95 },
  "named-fast": { rate: 3000, source: getItem("named"), goal: 0.5 },
  typical: { source: TYPICAL, goal: 0.5 },
};

const AGENTS = 3;
const VUS = 60;
const GRACE_MS = 60_000;

/** The measurement begins `skip` seconds after the first request, and lasts `seconds`. */
interface Period {
  readonly skip: number;
  readonly seconds: number;
}

interface Use {
  readonly requestsPerSecond: number;
  /** These are the cores that each kind of thread kept busy. */
  readonly cores: ReadonlyMap<string, number>;
}

export async function run(args: string[]): Promise<boolean> {
  const { only, tools, rounds, ...period } = readOptions(args, {
    only: someOf(Object.keys(ROWS)),
    tools: someOf(["k6", "loadswarm"]),
    rounds: count(3),
    skip: count(15),
    seconds: count(20),
  });
  const target = await Target.start(null);
  let isReached = true;
  try {
    for (const name of only) {
      const row = ROWS[name]!;
      const file = write(target.folder, "script.js", scriptOf(row, period));
      const flags = ["run", "--quiet", "--no-usage-report", "-e", `BASE=${target.urls.plain}`, file];
      const run = (tool: string): Promise<Use> =>
        tool === "k6"
          ? useOf([k6Path(), ...flags, "--address", "127.0.0.1:0"], target, period)
          : onAgents((url) => useOf([...installedCommand(), "k6", ...flags, "--to", url], target, period));
      const micros: Record<string, number[]> = { k6: [], loadswarm: [] };
      for (let round = 0; round < rounds; round++)
        for (const tool of round % 2 === 0 ? tools : tools.toReversed()) {
          const use = await run(tool);
          micros[tool]!.push(report(`${name}, ${tool}`, use));
          if (row.rate === undefined || Math.abs(use.requestsPerSecond / row.rate - 1) < 0.02) continue;
          console.log(`${name}, ${tool}: THE RATE OF ${row.rate}/s DID NOT HOLD`);
          isReached = false;
        }
      if (tools.length < 2) continue;
      const ratios = micros["loadswarm"]!.map((ours, round) => ours / micros["k6"]![round]!);
      console.log(`${name}: ${withRange(micros["loadswarm"]!)} µs for a request, and k6 ${withRange(micros["k6"]!)}`);
      console.log(`${name}: ${withRange(ratios, 2)} x k6's CPU time (goal: at most ${row.goal})\n`);
      isReached &&= median(ratios) <= row.goal;
    }
  } finally {
    await target.stop();
  }
  return isReached;
}

function scriptOf({ rate, source }: Row, { skip, seconds }: Period): string {
  const executor =
    rate === undefined
      ? { executor: "constant-vus", vus: VUS }
      : { executor: "constant-arrival-rate", rate, preAllocatedVUs: VUS };
  const scenarios = { one: { ...executor, duration: `${skip + seconds + 1}s` } };
  return `${source}export const options = ${JSON.stringify({ scenarios, thresholds: { checks: ["rate==1"] } })};\n`;
}

/** Starts new agents, so that no row gains from code that an earlier one has had compiled. */
async function onAgents(use: (apiUrl: string) => Promise<Use>): Promise<Use> {
  const agents = new AgentProcesses(installed().launcher);
  const options = {
    env: { ...process.env, ...installed().env },
    flags: ["--workers", "1", "--allow-scripts"],
  };
  try {
    const first = await agents.start({ ...options, name: "agent-0", join: [] });
    const names = Array.from({ length: AGENTS - 1 }, (_, i) => `agent-${i + 1}`);
    await Promise.all(names.map((name) => agents.start({ ...options, name, join: [first.listen] })));
    await untilMembers(first.apiUrl, AGENTS, GRACE_MS);
    return await use(first.apiUrl);
  } finally {
    await agents.killAll();
    await agents.end();
  }
}

/** Runs the command, and measures it together with the agents. */
async function useOf(argv: readonly string[], target: Target, { skip, seconds }: Period): Promise<Use> {
  let counted = await target.counted();
  const cost = measure({ argv, cwd: target.folder }, (skip + seconds) * 1000 + GRACE_MS);
  // Asking for the count is a request too.
  while ((await target.counted()) === ++counted) if (await Promise.race([sleep(100), cost])) break;
  const readAfter = async (waitSeconds: number) => {
    await Promise.race([sleep(waitSeconds * 1000), cost]);
    return { requests: await target.counted(), atMs: performance.now(), threads: threadSeconds() };
  };
  const first = await readAfter(skip);
  const last = await readAfter(seconds);
  const { exitCode, output } = await cost;
  if (last.requests - first.requests <= 1) throw new Error(`No request was sent: ${output}`);
  if (exitCode !== 0) console.log(`The exit code was ${exitCode}: ${output}`);
  const elapsedSeconds = (last.atMs - first.atMs) / 1000;
  const cores = new Map<string, number>();
  for (const [kind, used] of last.threads) cores.set(kind, (used - (first.threads.get(kind) ?? 0)) / elapsedSeconds);
  return { requestsPerSecond: (last.requests - first.requests - 1) / elapsedSeconds, cores };
}

/** Returns the CPU-seconds of all threads below this process except nginx's, by their process and their name. */
function threadSeconds(): Map<string, number> {
  const seconds = new Map<string, number>();
  const visit = (pid: number, parentRole: string): void => {
    const words = readIf(`/proc/${pid}/cmdline`).split("\0");
    if (words[0] === "" || words[0]!.includes("nginx")) return;
    const role = words.includes("agent") ? "agent" : parentRole === "agent" ? "sandbox" : "command";
    for (const task of readdirSync(`/proc/${pid}/task`)) {
      const name = Number(task) === pid ? "main" : readIf(`/proc/${pid}/task/${task}/comm`).trim();
      const used = Number(readIf(`/proc/${pid}/task/${task}/schedstat`).split(" ")[0]) / 1e9;
      seconds.set(`${role} ${name}`, (seconds.get(`${role} ${name}`) ?? 0) + used);
    }
    for (const child of childrenOf(pid)) visit(child, role);
  };
  for (const child of childrenOf(process.pid)) visit(child, "");
  return seconds;
}

/** Prints the use, and returns the CPU time of one request in microseconds. */
function report(title: string, { requestsPerSecond, cores }: Use): number {
  const total = cores.values().reduce((sum, used) => sum + used, 0);
  const micros = (1e6 * total) / requestsPerSecond;
  const percent = (used: number): string => `${(100 * used).toFixed(1)} %`;
  const largest = [...cores].filter(([, used]) => used > total / 100).sort((a, b) => b[1] - a[1]);
  console.log(
    `${title}: ${percent(total)} of a core, ${requestsPerSecond.toFixed(0)} requests/s, ${micros.toFixed(0)} µs each`,
  );
  console.log(`  ${largest.map(([kind, used]) => `${kind} ${percent(used)}`).join(", ")}`);
  return micros;
}
