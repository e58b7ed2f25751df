// Implements `npm run bench -- browser`, which compares the CPU time of a visit, and its Web Vitals, with those of k6.

import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findChromium } from "../../node/engine/browser/chromium.ts";
import { type Vital, VITAL_PREFIX, VITALS } from "../../node/metrics/series/vitals.ts";
import { installedCommand } from "../installed.ts";
import { count, readOptions } from "../options.ts";
import { enterLoopbackOnly } from "../peers/loopback-only.ts";
import { measure } from "../peers/measure.ts";
import { median, withRange } from "../peers/results.ts";
import { k6Path } from "../peers/tools.ts";
import { SCRIPT, startShop } from "./shop.ts";

const TIMEOUT_MS = 180_000;
const MAX_CPU_RATIO = 0.7;
/** A median may differ from k6's by this fraction, or a time by this much. */
const [MAX_FRACTION, MAX_DIFFERENCE_MS] = [0.1, 20];

/**
 * The kernel counts a process only for the parent that waits for it, and those of a killed Chromium have lost theirs. As the first
 * process of a namespace, this shell takes its place.
 */
const WITH_ORPHANS = [
  "unshare",
  "--pid",
  "--fork",
  "--mount-proc",
  "bash",
  "-c",
  '"$@"; code=$?; sleep 0.5; exit $code',
  "bash",
];

interface Figures {
  readonly cpuSeconds: number;
  readonly medians: Readonly<Record<Vital, number>>;
}

export async function run(args: string[]): Promise<boolean> {
  const { rounds, visits } = readOptions(args, { rounds: count(2), visits: count(8) });
  // k6's Chromium asks for hosts of its own.
  enterLoopbackOnly();
  const tools = { loadswarm: [...installedCommand(), "k6"], k6: [k6Path()] };
  const env = { K6_BROWSER_EXECUTABLE_PATH: findChromium(null, process.env), K6_BROWSER_ARGS: "no-sandbox" };
  using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-bench-"));
  writeFileSync(join(folder.path, "script.js"), SCRIPT);
  let received = 0;
  await using shop = await startShop(() => received++);
  const base = `BASE=http://127.0.0.1:${(shop.address() as AddressInfo).port}/`;

  async function once(tool: readonly string[], times: number): Promise<Figures> {
    received = 0;
    const flags = `run --no-usage-report -q --summary-export summary.json -e ${base} -e VISITS=${times} script.js`;
    const cost = await measure(
      { argv: [...WITH_ORPHANS, ...tool, ...flags.split(" ")], env, cwd: folder.path },
      TIMEOUT_MS,
    );
    if (cost.exitCode !== 0 || received !== times)
      throw new Error(`${tool.join(" ")} made ${received} of ${times} visits:\n${cost.output}`);
    const { metrics } = JSON.parse(readFileSync(join(folder.path, "summary.json"), "utf8"));
    const medians = Object.fromEntries(VITALS.map((vital) => [vital, metrics[VITAL_PREFIX + vital]?.med ?? NaN]));
    return { cpuSeconds: cost.userSeconds + cost.systemSeconds, medians: medians as Figures["medians"] };
  }

  const results = { loadswarm: [] as Round[], k6: [] as Round[] };
  for (let round = 0; round < rounds; round++) {
    for (const name of round % 2 === 0 ? (["loadswarm", "k6"] as const) : (["k6", "loadswarm"] as const)) {
      const [first, all] = [await once(tools[name], 1), await once(tools[name], 1 + visits)];
      const cpuSeconds = (all.cpuSeconds - first.cpuSeconds) / visits;
      results[name].push({ firstSeconds: first.cpuSeconds, cpuSeconds, medians: all.medians });
    }
  }
  return [
    printCpu(results.loadswarm, results.k6),
    ...VITALS.map((vital) => printVital(vital, results.loadswarm, results.k6)),
  ].every(Boolean);
}

/** `firstSeconds` is the CPU time of a whole command with one visit, and `cpuSeconds` that of each further visit. */
type Round = Figures & { readonly firstSeconds: number };

function printCpu(ours: readonly Round[], theirs: readonly Round[]): boolean {
  const both = (field: "firstSeconds" | "cpuSeconds"): string =>
    `loadswarm ${withRange(
      ours.map((one) => one[field]),
      2,
    )}, k6 ${withRange(
      theirs.map((one) => one[field]),
      2,
    )} CPU-s`;
  const ratios = ours.map(({ cpuSeconds }, i) => cpuSeconds / theirs[i]!.cpuSeconds);
  const isMet = median(ratios) <= MAX_CPU_RATIO;
  console.log(`the start and the first visit: ${both("firstSeconds")}\neach further visit: ${both("cpuSeconds")}`);
  console.log(
    `a visit costs ${withRange(ratios, 2)} x k6's CPU time; the goal is ${MAX_CPU_RATIO}${isMet ? "" : ", MISSED"}`,
  );
  return isMet;
}

function printVital(vital: Vital, ...tools: [readonly Round[], readonly Round[]]): boolean {
  const [ours, theirs] = tools.map((rounds) => median(rounds.map(({ medians }) => medians[vital]))) as [number, number];
  const isTime = vital !== "cls";
  const isMet = Math.abs(ours - theirs) <= Math.max(MAX_FRACTION * theirs, isTime ? MAX_DIFFERENCE_MS : 0);
  const text = (value: number): string => (isTime ? `${value.toFixed(0)} ms` : value.toFixed(4));
  console.log(`median ${vital}: loadswarm ${text(ours)}, k6 ${text(theirs)}${isMet ? "" : ", MISSED"}`);
  return isMet;
}
