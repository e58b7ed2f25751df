// Measures what an idle agent costs, and how soon a one-agent run sends its first request.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { sized } from "./options.ts";

const MAIN = fileURLToPath(new URL("../node/main.ts", import.meta.url));
/**
 * The launcher sets the same environment. With a warm compile cache Node does not load the type stripper, which saves
 * 100 ms and 30 MB.
 */
const ENVIRONMENT = {
  ...process.env,
  LOADSWARM_HISTORY_RUNS: "0",
  MALLOC_MMAP_THRESHOLD_: "32768",
  NODE_COMPILE_CACHE: fileURLToPath(new URL("../node_modules/.cache/node", import.meta.url)),
};
const IDLE_MS = sized(20_000, 500);
/** The measurement waits this long, so that the swarm has entered idle mode. */
const SETTLE_MS = sized(20_000, 0);
const RUNS = sized(7, 2);
/** The CPU times in /proc count this many ticks per second (USER_HZ) on every Linux. */
const USER_HZ = 100;

export interface IdleCost {
  /** This is the mean CPU use of an agent, in percent of one core. */
  readonly cpuPercent: number;
  readonly rssMB: number;
}

/** Measures the mean cost of each agent in an idle swarm of three over 20 seconds. */
export async function measureIdle(): Promise<IdleCost> {
  const first = await startAgent([]);
  const children = [first, await startAgent(["--join", first.listen]), await startAgent(["--join", first.listen])];
  await sleep(SETTLE_MS);
  const before = children.map(({ pid }) => cpuSeconds(pid));
  await sleep(IDLE_MS);
  const seconds = children.map(({ pid }, i) => cpuSeconds(pid) - before[i]!);
  const rss = children.map(({ pid }) => rssMB(pid));
  for (const child of children) child.stop();
  return { cpuPercent: (mean(seconds) * 100_000) / IDLE_MS, rssMB: mean(rss) };
}

async function startAgent(flags: string[]): Promise<{ pid: number; listen: string; stop: () => void }> {
  const args = [
    MAIN,
    "agent",
    "--listen",
    "127.0.0.1:0",
    "--api",
    "127.0.0.1:0",
    "--json",
    "--log-level",
    "warn",
    ...flags,
  ];
  const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"], env: ENVIRONMENT });
  const [line] = (await once(child.stdout!, "data")) as [Buffer];
  const { listen } = JSON.parse(String(line)) as { listen: string };
  return { pid: child.pid!, listen, stop: () => child.kill("SIGKILL") };
}

/** Measures the time from starting the process until the target receives its first request, over several runs. */
export async function measureFirstRequest(): Promise<{ medianMs: number; bestMs: number }> {
  const times: number[] = [];
  for (let run = 0; run < RUNS; run++) times.push(await firstRequestMs());
  // The first run is left out because it fills the compile cache.
  const sorted = times.slice(1).sort((a, b) => a - b);
  return { medianMs: sorted[sorted.length >> 1]!, bestMs: sorted[0]! };
}

async function firstRequestMs(): Promise<number> {
  let at: number | undefined;
  const server = createServer((_request, response) => {
    at ??= performance.now();
    response.end("ok");
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const from = performance.now();
  const child = spawn(process.execPath, [MAIN, "run", url, "--rate", "100", "--duration", "1s", "--workers", "1"], {
    stdio: "ignore",
    env: ENVIRONMENT,
  });
  await once(child, "exit");
  server.close();
  if (at === undefined) throw new Error(`loadswarm run sent no request, and ended with ${child.exitCode}.`);
  return at - from;
}

function cpuSeconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ");
  return (Number(fields[11]) + Number(fields[12])) / USER_HZ;
}

function rssMB(pid: number): number {
  const line = /^VmRSS:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"));
  return Number(line![1]) / 1024;
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
