// Implements `npm run bench -- scripts`, which runs the same scripts under loadswarm and under real k6. The two take
// turns against one nginx, and each figure covers the whole command with its child processes.

import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { positive } from "../peers/command.ts";
import { measure } from "../peers/measure.ts";
import { cores, type Pin, pinSelfToTargetCore } from "../peers/pin.ts";
import { median } from "../peers/results.ts";
import { write } from "../peers/scripts.ts";
import { Target } from "../peers/target.ts";
import { CONNECTIONS } from "../peers/tools.ts";
import { IDLE_VUS, MANY_VUS, ONE_REQUEST, SPEED_SCRIPTS } from "./sources.ts";

const LAUNCHER = fileURLToPath(new URL("../../node/loadswarm.sh", import.meta.url));
const TIMEOUT_MS = 180_000;
const MAX_MEMORY_SHARE = 0.25;
const MAX_FIRST_REQUEST_MS = 1000;
const STARTS = 5;

type Tool = "loadswarm" | "k6";
const TOOLS: readonly Tool[] = ["loadswarm", "k6"];

interface Bench {
  readonly k6: string;
  readonly target: Target;
  readonly targetPin: Pin;
  /** The tools run on these cores, as `taskset` lists them. The list is empty if nothing can be pinned. */
  readonly cores: string;
}

/** Returns true if every goal is met. */
export async function runScripts(args: string[]): Promise<boolean> {
  const text = { type: "string" } as const;
  const { values } = parseArgs({ args, allowPositionals: true, options: { only: text, rounds: text, seconds: text } });
  const rounds = positive(values.rounds ?? "2", "--rounds");
  const seconds = positive(values.seconds ?? "12", "--seconds");
  const keys = [...SPEED_SCRIPTS.map(({ key }) => key), "memory", "start"];
  const only = values.only?.split(",") ?? keys;
  if (only.some((key) => !keys.includes(key))) throw new Error(`--only takes some of ${keys.join(",")}`);
  const k6 = findK6();
  const pins = cores();
  pinSelfToTargetCore(pins);
  const bench = {
    k6,
    target: await Target.start(pins.target),
    targetPin: pins.target,
    cores: String(pins.generator ?? ""),
  };
  const results: boolean[] = [];
  try {
    // The first start fills loadswarm's compile cache and the page cache.
    for (const tool of TOOLS) await run(bench, tool, ONE_REQUEST, ["--iterations", "1"]);
    for (const script of SPEED_SCRIPTS)
      if (only.includes(script.key)) results.push(await compareSpeed(bench, script, rounds, seconds));
    if (only.includes("memory")) results.push(await compareMemory(bench));
    if (only.includes("start")) results.push(await compareStart(bench));
  } finally {
    await bench.target.stop();
  }
  return results.every(Boolean);
}

function findK6(): string {
  const folders = [...(process.env["PATH"] ?? "").split(delimiter), join(homedir(), ".cache/loadswarm-k6/bin")];
  const k6 = folders.map((folder) => join(folder, "k6")).find((path) => existsSync(path));
  if (k6 === undefined) throw new Error("k6 is not installed: bench/peers/install.sh k6");
  return k6;
}

/** Returns the cost of a run, and the number of requests that the target counted. */
async function run(bench: Bench, tool: Tool, source: string, flags: string[], base = bench.target.urls.plain) {
  const { target } = bench;
  const file = write(target.folder, "script.js", source);
  const start = tool === "k6" ? [bench.k6, "run", "--quiet", "--no-usage-report"] : [LAUNCHER, "run", "--workers", "1"];
  const argv = ["taskset", "-c", bench.cores, ...start, "-e", `BASE=${base}`, ...flags, file].slice(
    bench.cores === "" ? 3 : 0,
  );
  const before = await target.counted();
  const startedAtMs = Date.now();
  // The processes are summed at each instant, because the one that compiles a script has exited before the load starts.
  let residentMB = 0;
  const onMemory = (nowMB: number): void => void (residentMB = Math.max(residentMB, nowMB));
  const cost = await measure({ argv, cwd: target.folder }, TIMEOUT_MS, { onMemory });
  const requests = (await target.counted()) - before - 1;
  if (cost.exitCode !== 0 || requests === 0) throw new Error(`${tool} exited with ${cost.exitCode}: ${cost.output}`);
  return { ...cost, residentMB, requests, startedAtMs };
}

/** Measures each tool in each round, and lets the tool that went second go first in the next one. */
async function inTurns(rounds: number, figureOf: (tool: Tool) => Promise<number>): Promise<Record<Tool, number[]>> {
  const figures: Record<Tool, number[]> = { loadswarm: [], k6: [] };
  for (let round = 0; round < rounds; round++)
    for (const tool of round % 2 === 0 ? TOOLS : TOOLS.toReversed()) figures[tool].push(await figureOf(tool));
  return figures;
}

function report(
  title: string,
  unit: string,
  figures: Record<Tool, number[]>,
  verdict: string,
  isMet: boolean,
): boolean {
  const each = TOOLS.map((tool) => `${tool} ${Math.round(median(figures[tool])).toLocaleString("en-US")}`);
  console.log(`${title.padEnd(14)} ${each.join(", ")} ${unit}: ${verdict}${isMet ? "" : " MISSED"}`);
  return isMet;
}

async function compareSpeed(bench: Bench, script: (typeof SPEED_SCRIPTS)[number], rounds: number, seconds: number) {
  // k6 would otherwise spend its whole graceful stop on the long iterations that have begun.
  const scenario = { executor: "constant-vus", vus: CONNECTIONS, duration: `${seconds}s`, gracefulStop: "0s" };
  const source = `${script.source}export const options = ${JSON.stringify({ scenarios: { load: scenario } })};\n`;
  const figures = await inTurns(rounds, async (tool) => {
    const { requests, userSeconds, systemSeconds } = await run(bench, tool, source, []);
    return requests / (userSeconds + systemSeconds);
  });
  const ratios = figures.loadswarm.map((ours, round) => ours / figures.k6[round]!);
  const verdict = `${median(ratios).toFixed(1)} x (${ratios.map((ratio) => ratio.toFixed(1)).join(" ")}), goal ${script.goal} x`;
  return report(script.title, "requests per CPU-second", figures, verdict, median(ratios) >= script.goal);
}

async function compareMemory(bench: Bench): Promise<boolean> {
  const other = await Target.start(bench.targetPin);
  try {
    const flags = ["-e", `OTHER=${other.urls.plain}`];
    const figures = await inTurns(1, async (tool) => {
      const { residentMB, requests } = await run(bench, tool, IDLE_VUS, flags);
      if (requests < MANY_VUS) throw new Error(`${tool} sent only ${requests} requests to the first target.`);
      return residentMB;
    });
    const share = figures.loadswarm[0]! / figures.k6[0]!;
    const verdict = `${share.toFixed(2)} x, goal at most ${MAX_MEMORY_SHARE} x`;
    return report(
      `${MANY_VUS.toLocaleString("en-US")} VUs`,
      "MB at the peak",
      figures,
      verdict,
      share <= MAX_MEMORY_SHARE,
    );
  } finally {
    await other.stop();
  }
}

/** The command may use both cores here, as it would on a user's machine. */
async function compareStart(bench: Bench): Promise<boolean> {
  const { target, targetPin } = bench;
  const wide = targetPin === null ? bench : { ...bench, cores: `${targetPin},${bench.cores}` };
  const figures = await inTurns(STARTS, async (tool) => {
    const { startedAtMs } = await run(wide, tool, ONE_REQUEST, ["--iterations", "1"], target.urls.logged);
    return target.takeLog()[0]! * 1000 - startedAtMs;
  });
  const isMet = median(figures.loadswarm) < MAX_FIRST_REQUEST_MS;
  return report("first request", "ms after the command", figures, `goal under ${MAX_FIRST_REQUEST_MS} ms`, isMet);
}
