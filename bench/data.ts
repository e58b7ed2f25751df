// Implements `npm run bench -- data`, which measures what large tables and bodies cost a swarm of three agents.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type AgentProcess, AgentProcesses, untilMembers } from "../node/cli/local/spawn-agents.ts";
import { MAX_FILES_BYTES } from "../node/loader/files/blobs.ts";
import { readOptions, sized } from "./options.ts";

const MAIN = fileURLToPath(new URL("../node/main.ts", import.meta.url));
const ENVIRONMENT = {
  ...process.env,
  NODE_COMPILE_CACHE: fileURLToPath(new URL("../node_modules/.cache/node", import.meta.url)),
};
const AGENTS = sized(3, 1);
const VUS = 24;
const ROWS = sized(1_000_000, 20_000);
const BODY_BYTES = sized(50_000_000, 1_000_000);
const GOALS = { firstRequestMs: 10_000, memoryPerFileSize: 2, timeForTenfoldRows: 12, refusalMs: 1_000 };

interface Load {
  /** The plan refers to this file. */
  readonly file: string;
  readonly data?: object;
  readonly step: object;
  /** Each VU runs this many iterations. Unlike arrivals, they are not dropped if a thread starts late. */
  readonly iterations: number;
}

interface Cost {
  readonly firstRequestMs: number;
  /** This is the peak resident memory of each agent, from its start to the end of the run. */
  readonly peakBytes: readonly number[];
}

/** Returns true if all goals are met. Memory is compared with a swarm that runs the same plan with a tiny file. */
export async function run(args: string[]): Promise<boolean> {
  readOptions(args, {});
  const folder = mkdtempSync(join(tmpdir(), "loadswarm-bench-"));
  const results: boolean[] = [];
  const report = (name: string, value: number, goal: number, unit: string): void => {
    results.push(value <= goal);
    console.log(`${name.padEnd(58)} ${value.toFixed(2).padStart(9)} ${unit} (goal: at most ${goal})`);
  };
  const compare = async (name: string, tiny: Load, large: Load, threads: number): Promise<Cost> => {
    const [base, cost] = [await measure(tiny, threads), await measure(large, threads)];
    const { size } = statSync(large.file);
    const title = `${name}, ${(size / 1e6).toFixed(0)} MB, ${threads} threads`;
    const addedBytes = Math.max(...cost.peakBytes.map((bytes, i) => bytes - base.peakBytes[i]!));
    report(`${title}: first request`, cost.firstRequestMs, GOALS.firstRequestMs, "ms");
    report(`${title}: peak memory`, addedBytes / size, GOALS.memoryPerFileSize, "x the file");
    return cost;
  };
  try {
    const [tiny, csv] = [table(folder, "csv", 1_000), table(folder, "csv", ROWS)];
    const whole = await compare(`${ROWS} CSV rows`, tiny, csv, 1);
    await compare(`${ROWS} CSV rows`, tiny, csv, 4);
    await compare(`${ROWS} JSON rows`, tiny, table(folder, "json", ROWS), 1);
    await compare("a body", body(folder, 1), body(folder, BODY_BYTES), 4);
    const tenth = await measure(table(folder, "csv", ROWS / 10), 1);
    report("ten times the rows", whole.firstRequestMs / tenth.firstRequestMs, GOALS.timeForTenfoldRows, "x the time");
    report(
      "refusal of a file beyond the limit",
      await refusalMs(body(folder, MAX_FILES_BYTES + 1)),
      GOALS.refusalMs,
      "ms",
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
  return results.every(Boolean);
}

export function table(folder: string, format: "csv" | "json", rows: number): Load {
  const file = join(folder, `${rows}.${format}`);
  const lines = Array.from({ length: rows }, (_, id) => {
    const row = { id, mail: `user${id}@example.com`, password: `p-${Math.imul(id, 2654435769) >>> 0}-word` };
    return format === "csv" ? Object.values(row).join(",") : JSON.stringify(row);
  });
  writeFileSync(file, `${format === "csv" ? "id,mail,password\n" : ""}${lines.join("\n")}\n`);
  const step = { post: "/{{ id }}", json: { mail: "{{ mail }}", password: "{{ password }}" } };
  return { file, data: { users: { [format]: file, order: "random" } }, step, iterations: 50 };
}

function body(folder: string, sizeBytes: number): Load {
  const file = join(folder, `${sizeBytes}.bin`);
  writeFileSync(file, "");
  truncateSync(file, sizeBytes);
  return { file, step: { put: "/", bodyFile: file }, iterations: 2 };
}

function writePlan({ file, data, step, iterations }: Load, target: string): string {
  const scenarios = { load: { executor: "per-vu-iterations", vus: VUS, iterations, flow: [step] } };
  writeFileSync(`${file}.plan`, JSON.stringify({ name: "data", target, data, scenarios }));
  return `${file}.plan`;
}

async function measure(load: Load, threads: number): Promise<Cost> {
  let firstMs = Number.POSITIVE_INFINITY;
  const server = createServer((request, response) => {
    firstMs = Math.min(firstMs, performance.now());
    request.resume().once("end", () => response.end("ok"));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const plan = writePlan(load, `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const processes = new AgentProcesses();
  try {
    const agents: AgentProcess[] = [];
    for (let i = 0; i < AGENTS; i++) {
      const flags = ["--workers", String(threads), "--log-level", "error"];
      agents.push(
        await processes.start({ env: ENVIRONMENT, name: `a${i}`, join: agents.map(({ listen }) => listen), flags }),
      );
    }
    for (const { apiUrl } of agents) await untilMembers(apiUrl, AGENTS, 60_000);
    const fromMs = performance.now();
    const output = await command("publish", plan, "--to", agents[0]!.apiUrl);
    if (firstMs === Number.POSITIVE_INFINITY) throw new Error(`no request arrived: ${output}`);
    return { firstRequestMs: firstMs - fromMs, peakBytes: agents.map(({ name }) => peakBytesOf(name)) };
  } finally {
    await processes.end();
    server.close();
  }
}

async function refusalMs(load: Load): Promise<number> {
  const fromMs = performance.now();
  const output = await command("validate", writePlan(load, "http://127.0.0.1:1"));
  if (!output.includes("limited to")) throw new Error(`the file was not refused: ${output}`);
  return performance.now() - fromMs;
}

/** Runs loadswarm, and returns its output. */
async function command(...args: string[]): Promise<string> {
  const child = spawn(process.execPath, [MAIN, ...args], { stdio: ["ignore", "pipe", "pipe"], env: ENVIRONMENT });
  return Buffer.concat((await Promise.all([child.stderr.toArray(), child.stdout.toArray()])).flat()).toString();
}

function peakBytesOf(agent: string): number {
  const children = readFileSync(`/proc/${process.pid}/task/${process.pid}/children`, "utf8").trim().split(" ");
  const pid = children.find((each) => readFileSync(`/proc/${each}/cmdline`, "utf8").includes(`--name\0${agent}\0`));
  return 1024 * Number(/^VmHWM:\s+(\d+) kB/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]);
}
