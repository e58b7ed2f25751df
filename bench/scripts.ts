// Implements `npm run bench -- scripts`, which compares many VUs, JSON output, a large bundle and a CSV file with real k6.
// The two take turns against one nginx, and each figure covers the whole command with its child processes.

import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { installedCommand } from "./installed.ts";
import { readOptions, sized, someOf } from "./options.ts";
import { GET_AND_CHECK, IMPORTS } from "./peers/k6-sources.ts";
import { hasFinished, measure } from "./peers/measure.ts";
import { cores, pinSelfToTargetCore } from "./peers/pin.ts";
import { median, withRange } from "./peers/results.ts";
import { write } from "./peers/scripts.ts";
import { Target } from "./peers/target.ts";
import { k6Path } from "./peers/tools.ts";

const TIMEOUT_MS = 180_000;
const MAX_MEMORY_SHARE = 0.25;
const MANY_VUS = sized(10_000, 10);
const MIN_OUTPUT_RATIO = 3;
/** Each tool writes about 3 kB for each request, so its file has about a gigabyte. */
const OUTPUT_REQUESTS = sized(300_000, 100);

const IDLE_VUS = `${IMPORTS}
export const options = { scenarios: { load: { executor: "per-vu-iterations", vus: ${MANY_VUS}, iterations: 3 } } };
export default function () {
  check(http.get(__ENV.BASE), { "status is 200": (r) => r.status === 200 });
  sleep(2);
}
`;

/** Large suites are bundled with their libraries. This one has 1.7 MB then. */
const SUITE = `${IMPORTS}
${["acorn", "parse5", "papaparse", "jmespath", "@xmldom/xmldom"].map((name, i) => `export * as unused${i} from "${name}";`).join("")}
  import { parse } from "yaml"; import { expect } from "chai"; import { faker } from "@faker-js/faker/locale/en";
export default () => expect(http.get(__ENV.BASE, { headers: parse("name: " + faker.string.alpha(5)) }).status).to.equal(200);
`;

const CSV_ROWS = sized(400_000, 100);
const CSV_READER = `${IMPORTS} import { open } from "k6/experimental/fs"; import csv from "k6/experimental/csv";
const parser = new csv.Parser(await open("rows.csv"));
export default async function () {
  let rows = 0;
  while (!(await parser.next()).done) rows++;
  if (rows === ${CSV_ROWS}) http.get(__ENV.BASE);
}
`;

type Tool = "loadswarm" | "k6";
const TOOLS: readonly Tool[] = ["loadswarm", "k6"];

interface Bench {
  readonly k6: string;
  readonly target: Target;
  /** The tools run on these cores, as `taskset` lists them. The list is empty if nothing can be pinned. */
  readonly cores: string;
}

/** Returns true if every goal is met. */
export async function run(args: string[]): Promise<boolean> {
  const { only } = readOptions(args, { only: someOf(["memory", "out", "bundle", "csv"] as const) });
  const k6 = k6Path();
  const pins = cores();
  pinSelfToTargetCore(pins);
  const bench = {
    k6,
    target: await Target.start(pins.target),
    cores: String(pins.generator ?? ""),
  };
  try {
    // The first start fills loadswarm's compile cache and the page cache.
    for (const tool of TOOLS) await runTool(bench, tool, GET_AND_CHECK, ["--iterations", "1"]);
    let isMet = true;
    const rows = { memory: compareMemory, out: compareOutput, bundle: compareBundle, csv: compareCsv };
    for (const name of only) isMet = (await rows[name](bench)) && isMet;
    return isMet;
  } finally {
    await bench.target.stop();
  }
}

/** Returns the cost of a run, and the number of requests that the target counted. */
async function runTool(bench: Bench, tool: Tool, source: string, flags: string[]) {
  const { target } = bench;
  const file = write(target.folder, "script.js", source);
  const start =
    tool === "k6"
      ? [bench.k6, "run", "--quiet", "--no-usage-report"]
      : [...installedCommand(), "run", "--workers", "1"];
  const argv = ["taskset", "-c", bench.cores, ...start, "-e", `BASE=${target.urls.plain}`, ...flags, file].slice(
    bench.cores === "" ? 3 : 0,
  );
  const before = await target.counted();
  // The processes are summed at each instant, because the one that compiles a script has exited before the load starts.
  let residentMB = 0;
  const onMemory = (nowMB: number): void => void (residentMB = Math.max(residentMB, nowMB));
  const cost = await measure({ argv, cwd: target.folder }, TIMEOUT_MS, { onMemory });
  const requests = (await target.counted()) - before - 1;
  if (!hasFinished(cost) || requests === 0) throw new Error(`${tool} exited with ${cost.exitCode}: ${cost.output}`);
  return { ...cost, residentMB, requests };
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
  const each = TOOLS.map((tool) => `${tool} ${withRange(figures[tool])}`);
  console.log(`${title.padEnd(14)} ${each.join(", ")} ${unit}: ${verdict}${isMet ? "" : " MISSED"}`);
  return isMet;
}

async function compareMemory(bench: Bench): Promise<boolean> {
  const figures = await inTurns(1, async (tool) => {
    const { residentMB, requests } = await runTool(bench, tool, IDLE_VUS, []);
    if (requests < MANY_VUS) throw new Error(`${tool} sent only ${requests} requests.`);
    return residentMB;
  });
  const share = figures.loadswarm[0]! / figures.k6[0]!;
  const verdict = `${share.toFixed(2)} x, goal at most ${MAX_MEMORY_SHARE} x`;
  const title = `${MANY_VUS.toLocaleString("en-US")} VUs`;
  return report(title, "MB at the peak", figures, verdict, share <= MAX_MEMORY_SHARE);
}

/** A figure counts only if the file has a sample for every request that the target counted. */
async function compareOutput(bench: Bench): Promise<boolean> {
  const file = join(bench.target.folder, "samples.json");
  const flags = ["--vus", "50", "--iterations", String(OUTPUT_REQUESTS), "--out", `json=${file}`];
  const figures = await inTurns(1, async (tool) => {
    const { requests, userSeconds, systemSeconds } = await runTool(bench, tool, GET_AND_CHECK, flags);
    const samples = Number(execFileSync("grep", ["-cF", '{"metric":"http_reqs","type":"Point"', file]));
    rmSync(file);
    if (samples !== requests) throw new Error(`${tool} wrote ${samples} samples for ${requests} requests.`);
    return requests / (userSeconds + systemSeconds);
  });
  const ratio = figures.loadswarm[0]! / figures.k6[0]!;
  const verdict = `${ratio.toFixed(2)} x, goal at least ${MIN_OUTPUT_RATIO} x`;
  return report("--out json", "requests per CPU-second", figures, verdict, ratio >= MIN_OUTPUT_RATIO);
}

async function compareBundle(bench: Bench): Promise<boolean> {
  const { outputFiles } = buildSync({
    stdin: { contents: SUITE, resolveDir: import.meta.dirname },
    bundle: true,
    format: "cjs",
    target: "es2017",
    external: ["k6", "k6/*"],
    // Chai needs these two, and k6 lacks them.
    banner: { js: "globalThis.EventTarget ??= class { dispatchEvent() {} }; globalThis.Event ??= class {};" },
    write: false,
  });
  const source = outputFiles[0]!.text;
  // The first start compiles the script, and the later ones find it in the cache.
  const { userSeconds, systemSeconds } = await runTool(bench, "loadswarm", source, [
    "--vus",
    "10",
    "--iterations",
    "10",
  ]);
  console.log(`First start    loadswarm ${Math.round(1000 * (userSeconds + systemSeconds))} ms of CPU time`);
  return compareCost(bench, "Large bundle", source, 10, { cpu: 1, memory: 1.5 });
}

function compareCsv(bench: Bench): Promise<boolean> {
  const rowOf = (_: unknown, i: number): string => `${i},user${i},user${i}@example.com,secret-${i},"Oslo, NO"\n`;
  write(bench.target.folder, "rows.csv", Array.from({ length: CSV_ROWS }, rowOf).join(""));
  return compareCost(bench, "Streamed CSV", CSV_READER, 1, { cpu: 1.5, memory: 1.5 });
}

/** Compares a whole run in which each VU has one iteration. `goals` has the highest multiples of k6's figures. */
async function compareCost(
  bench: Bench,
  title: string,
  source: string,
  vus: number,
  goals: Record<"cpu" | "memory", number>,
): Promise<boolean> {
  const memory: Record<Tool, number[]> = { loadswarm: [], k6: [] };
  const cpu = await inTurns(sized(3, 1), async (tool) => {
    const cost = await runTool(bench, tool, source, ["--vus", String(vus), "--iterations", String(vus)]);
    memory[tool].push(cost.peakMB);
    return 1000 * (cost.userSeconds + cost.systemSeconds);
  });
  const meets = (unit: string, figures: Record<Tool, number[]>, goal: number): boolean => {
    const ratio = median(figures.loadswarm) / median(figures.k6);
    return report(title, unit, figures, `${ratio.toFixed(2)} x, goal at most ${goal} x`, ratio <= goal);
  };
  return [meets("ms of CPU time", cpu, goals.cpu), meets("MB at the peak", memory, goals.memory)].every(Boolean);
}
