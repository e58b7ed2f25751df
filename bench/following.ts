// Implements `npm run bench -- following`, which compares a followed agent's CPU time in the 70th minute of a run with
// that in its 10th. Three agents send 15 requests a second, and `k6 run --to` follows them. Both minutes pass in real time.
// Before and between them, the processes do all their work but skip their idle time (skip-idle.c), which needs `cc`.

import { execFileSync, spawn } from "node:child_process";
import { mkdtempDisposableSync, openSync, readdirSync, readSync, writeFileSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type AgentProcess, AgentProcesses, untilMembers } from "../node/cli/local/spawn-agents.ts";
import { call, fetchRuns, fetchSummary } from "../node/client/client.ts";
import type { Summary } from "../node/core/summary-type.ts";
import { installed, installedCommand, PASS_VARIABLES } from "./installed.ts";
import { IS_SMALL, readOptions, sized } from "./options.ts";
import { getItem } from "./peers/k6-sources.ts";
import { childrenOf, readIf } from "./peers/measure.ts";
import { write } from "./peers/scripts.ts";
import { Target } from "./peers/target.ts";

const AGENTS = 3;
const RATE = 15;
const MINUTES = sized([10, 70], [10, 30]);
const MINUTE_MS = sized(60_000, 1000);
const MAX_RATIO = 1.1;
const SCENARIO = { executor: "constant-arrival-rate", rate: RATE, preAllocatedVUs: 15, duration: "75m" };
const FOLLOWED = "followed agent with its sandbox";

/** These are the places of the numbers in the file that skip-idle.c shares. */
const [OFFSET, TARGET, ROUND, LOOPS] = [0, 1, 2, 3];
const NO_TARGET = -(2 ** 30);
/** Every event loop with a timer wakes within this time, and enrols in the next round of skipping. */
const ENROL_MS = 1500;

/** The clock of the measured processes. */
class SkippingClock {
  readonly env: Readonly<Record<string, string>>;
  readonly #file: number;

  constructor(folder: string) {
    const env = (this.env = { LD_PRELOAD: join(folder, "skip-idle.so"), SKIP_IDLE_FILE: join(folder, "clock") });
    execFileSync("cc", ["-O2", "-shared", "-fPIC", "-o", env.LD_PRELOAD, join(import.meta.dirname, "skip-idle.c")]);
    writeFileSync(env.SKIP_IDLE_FILE, Buffer.alloc(4096));
    this.#file = openSync(env.SKIP_IDLE_FILE, "r+");
    this.#write(TARGET, NO_TARGET);
  }

  nowMs(): number {
    return performance.now() + this.#read(OFFSET);
  }

  async waitUntil(atMs: number): Promise<void> {
    while (this.nowMs() < atMs) await sleep(Math.min(1000, atMs - this.nowMs()));
  }

  async skipTo(atMs: number): Promise<void> {
    this.#write(LOOPS, 0);
    this.#write(ROUND, this.#read(ROUND) + 1);
    await this.waitUntil(this.nowMs() + ENROL_MS);
    for (; this.nowMs() < atMs; await sleep(200)) this.#write(TARGET, atMs - performance.now());
    this.#write(TARGET, NO_TARGET);
  }

  #read(place: number): number {
    const number = new Int32Array(1);
    readSync(this.#file, number, 0, 4, 4 * place);
    return number[0]!;
  }

  #write(place: number, value: number): void {
    writeSync(this.#file, Int32Array.of(value), 0, 4, 4 * place);
  }
}

export async function run(given: string[]): Promise<boolean> {
  readOptions(given, {});
  const { launcher, env: ofPackage } = installed();
  using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-bench-"));
  const clock = new SkippingClock(folder.path);
  const target = await Target.start(null);
  const agents = new AgentProcesses(launcher);
  const env = { ...process.env, ...clock.env, ...ofPackage, NODE_OPTIONS: PASS_VARIABLES };
  try {
    const { apiUrl } = await startSwarm(agents, env);
    const source = `${getItem("named")}export const options = ${JSON.stringify({ scenarios: { one: SCENARIO } })};\n`;
    // Skipping makes timers late. With the default limit, some arrivals would be dropped.
    const flags = ["--no-usage-report", "--late-limit", "2s", "-e", `BASE=${target.urls.plain}`, "--to", apiUrl];
    const [program, ...args] = [
      ...installedCommand(),
      "k6",
      "run",
      ...flags,
      write(target.folder, "script.js", source),
    ];
    const command = spawn(program, args, { env, stdio: ["ignore", "ignore", "inherit"] });
    using _ = { [Symbol.dispose]: () => command.kill("SIGKILL") };
    const startMs = await startOfRun(apiUrl, clock);
    const uses: Map<string, number>[] = [];
    for (const minute of MINUTES) {
      // The last seconds before the minute pass in real time too, so that it has no work left over from the skipping.
      await clock.skipTo(startMs + MINUTE_MS * (minute - 1) - MINUTE_MS / 12);
      await clock.waitUntil(startMs + MINUTE_MS * (minute - 1));
      uses.push(await measureMinute(minute, clock, target));
    }
    if (command.exitCode !== null) throw new Error("The command has stopped following the run.");
    const { durationSeconds, requests, agents: counts, series } = (await summaryAt(apiUrl))!;
    if (requests.total === requests.failed) throw new Error("The target has answered no request.");
    const history = `${requests.total} requests, ${series.length} points and ${counts.lost} lost agents`;
    console.log(`After ${durationSeconds.toFixed(0)} s, the run has ${history}.`);
    return report(uses[0]!, uses[1]!);
  } finally {
    await agents.killAll();
    await agents.end();
    await target.stop();
  }
}

async function startSwarm(agents: AgentProcesses, env: NodeJS.ProcessEnv): Promise<AgentProcess> {
  const options = { env, flags: ["--workers", "1", "--allow-scripts"] };
  const first = await agents.start({ ...options, name: "followed", join: [] });
  for (let i = 1; i < AGENTS; i++) await agents.start({ ...options, name: `other-${i}`, join: [first.listen] });
  await untilMembers(first.apiUrl, AGENTS, 60_000);
  return first;
}

async function summaryAt(apiUrl: string): Promise<Summary | undefined> {
  const caller = { call: call.bind(null, apiUrl) };
  const [latest] = await fetchRuns(caller);
  return latest && fetchSummary(caller, latest.run);
}

async function startOfRun(apiUrl: string, clock: SkippingClock): Promise<number> {
  for (const untilMs = clock.nowMs() + 120_000; clock.nowMs() < untilMs; await sleep(1000)) {
    const seconds = (await summaryAt(apiUrl))?.durationSeconds ?? 0;
    if (seconds > 0) return clock.nowMs() - 1000 * seconds;
  }
  throw new Error("The run has not started.");
}

/** Returns the CPU-milliseconds per second. */
async function measureMinute(minute: number, clock: SkippingClock, target: Target): Promise<Map<string, number>> {
  console.log(`Minute ${minute} begins.`);
  const [fromMs, counted, before] = [clock.nowMs(), await target.counted(), cpuMsByPart()];
  await clock.waitUntil(fromMs + MINUTE_MS);
  const [seconds, after] = [(clock.nowMs() - fromMs) / 1000, cpuMsByPart()];
  const rate = ((await target.counted()) - counted - 1) / seconds;
  console.log(`Minute ${minute} has ended, with ${rate.toFixed(1)} requests/s at the target.`);
  if (!IS_SMALL && Math.abs(rate / RATE - 1) > 0.01) throw new Error(`The rate of ${RATE}/s did not hold.`);
  return new Map([...after].map(([part, ms]) => [part, (ms - before.get(part)!) / seconds]));
}

function cpuMsByPart(): Map<string, number> {
  const parts = new Map<string, number>();
  const add = (part: string, pid: number, tasks = readdirSync(`/proc/${pid}/task`)): void => {
    const used = tasks.map((task) => Number(readIf(`/proc/${pid}/task/${task}/schedstat`).split(" ")[0]) / 1e6);
    parts.set(
      part,
      used.reduce((sum, ms) => sum + ms, parts.get(part) ?? 0),
    );
  };
  for (const pid of childrenOf(process.pid)) {
    const words = readIf(`/proc/${pid}/cmdline`).split("\0");
    if (words.includes("followed")) {
      for (const one of [pid, ...childrenOf(pid)]) add(FOLLOWED, one);
      add("followed agent without its sandbox", pid);
      add("its main thread", pid, [String(pid)]);
    } else if (words.includes("agent")) for (const one of [pid, ...childrenOf(pid)]) add("both other agents", one);
    else if (words.includes("--to")) add("command", pid);
  }
  return parts;
}

function report(early: ReadonlyMap<string, number>, late: ReadonlyMap<string, number>): boolean {
  const ratioOf = (part: string): number => late.get(part)! / early.get(part)!;
  for (const [part, ms] of early)
    console.log(`  ${part}: ${ms.toFixed(1)} and ${late.get(part)!.toFixed(1)} ms/s, ${ratioOf(part).toFixed(2)} x`);
  const ratio = ratioOf(FOLLOWED);
  console.log(
    `a followed agent's CPU in its ${MINUTES[1]}th minute, over its ${MINUTES[0]}th: ${ratio.toFixed(2)} (goal: at most ${MAX_RATIO})`,
  );
  return ratio <= MAX_RATIO;
}
