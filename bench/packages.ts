// Implements `npm run bench -- packages [DIR]`, which measures what a copy of a package for each VU costs, and compares shared
// packages and a script without any with the last release, or the checkout in DIR. Each figure covers the whole command with its child processes.

import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { checkOutRelease } from "../test/support/released-version.ts";
import { installedCommand } from "./installed.ts";
import { count, readOptions, sized, someOf } from "./options.ts";
import { measure } from "./peers/measure.ts";
import { median, withRange } from "./peers/results.ts";
import { Target } from "./peers/target.ts";

const TIMEOUT_MS = 300_000;
const VUS = sized(1000, 3);
const BUSY_VUS = sized(50, 2);
/** A copy may cost this many times what one costs in plain Node. */
const MAX_FACTOR = 1.5;
/** In plain Node, a request of one of 50 copies of axios costs this many times that of a single one. */
const REQUEST_FACTOR_IN_NODE = 1.3;
/** Two runs of the same code differ by about this much. */
const NOISE = 0.05;

/** `inNode` has the megabytes of heap and the milliseconds of each further copy in plain Node. */
const PACKAGES = {
  axios: {
    version: "1.23.0",
    inNode: [0.5, 4.4],
    head: 'import axios from "axios";',
    work: "await axios.get(__ENV.BASE, { proxy: false });",
  },
  // The client is made, but no database is needed, because the cost of a connection is the same with and without copies.
  mongodb: {
    version: "7.10.1",
    inNode: [1, 24],
    head: 'import { BSON, MongoClient } from "mongodb"; const client = new MongoClient("mongodb://127.0.0.1:1");',
    work: 'http.post(__ENV.BASE, BSON.serialize({ to: client.db("shop").collection("orders").namespace }).toString("hex"));',
  },
} as const;

/** The last VU prints the heap without garbage, while all others are alive. */
const HEAP_HEAD = 'import v8 from "node:v8"; import vm from "node:vm";';
const PRINT_HEAP = `if (__ITER === 1 && __VU === ${VUS}) {
  v8.setFlagsFromString("--expose-gc"); vm.runInNewContext("gc")();
  const { used_heap_size, external_memory } = v8.getHeapStatistics();
  console.log("heap " + (used_heap_size + external_memory));
}`;

type Variant = "copied" | "shared" | "released";

interface Bench {
  readonly target: Target;
  readonly folder: string;
  /** This is the checkout of the variant "released". */
  readonly other: string;
  readonly rounds: number;
}

export async function run(args: string[]): Promise<boolean> {
  const names = someOf(["axios", "mongodb", "requests", "plain"] as const);
  const { only, rounds, positionals } = readOptions(args, { only: names, rounds: count(3) }, 1);
  const target = await Target.start(null);
  try {
    const folder = join(target.folder, "project");
    mkdirSync(folder);
    const wanted = Object.entries(PACKAGES).map(([name, { version }]) => `${name}@${version}`);
    if (only.some((name) => name !== "plain"))
      execFileSync("npm", ["install", "--prefix", folder, "--ignore-scripts", "--no-audit", "--no-fund", ...wanted]);
    const other = resolve(process.env["INIT_CWD"] ?? ".", positionals[0] ?? join(target.folder, "release"));
    if (positionals[0] === undefined) checkOutRelease(other);
    const bench = { target, folder, other, rounds };
    const rows = {
      axios: () => compareCopies(bench, "axios"),
      mongodb: () => compareCopies(bench, "mongodb"),
      requests: () => compareRequests(bench),
      plain: () => comparePlain(bench),
    };
    let isMet = true;
    for (const name of only) isMet = (await rows[name]()) && isMet;
    return isMet;
  } finally {
    await target.stop();
  }
}

function scriptOf(head: string, work: string): string {
  return `import http from "k6/http"; import { sleep } from "k6"; ${head}
    export const options = { scenarios: { load: { executor: "per-vu-iterations", vus: +__ENV.VUS, iterations: +__ENV.EACH } } };
    export default ${work.includes("await") ? "async" : ""} function () { ${work} }`;
}

async function costOf({ target, folder, other }: Bench, variant: Variant, source: string, vus: number, each: number) {
  const manifest = variant === "shared" ? { loadswarm: { shared: Object.keys(PACKAGES) } } : {};
  writeFileSync(join(folder, "package.json"), JSON.stringify(manifest));
  writeFileSync(join(folder, "script.js"), source);
  const variables = [`BASE=${target.urls.plain}`, `VUS=${vus}`, `EACH=${each}`].flatMap((one) => ["-e", one]);
  const argv = [
    ...(variant === "released" ? installedCommand([], other) : installedCommand()),
    "run",
    "script.js",
    "--script-memory",
    "4GiB",
    "--workers",
    "1",
    ...variables,
  ];
  let text = "";
  const before = await target.counted();
  const cost = await measure({ argv, cwd: folder }, TIMEOUT_MS, { onText: (more) => (text += more) });
  const requests = (await target.counted()) - before - 1;
  if (requests !== vus * each || text.includes("VUs shared"))
    throw new Error(`${variant} sent ${requests} requests: ${cost.output}`);
  const heapMB = Number(/heap (\d+)/.exec(text)?.[1]) / 1e6;
  return { cpuSeconds: cost.userSeconds + cost.systemSeconds, peakMB: cost.peakMB, heapMB };
}

/** Returns each variant's costs by round. A short run before each fills the caches of the program and the script. */
async function inTurns(bench: Bench, variants: readonly Variant[], source: string, vus: number, each: number) {
  const costs = variants.map((): Awaited<ReturnType<typeof costOf>>[] => []);
  for (let round = 0; round < bench.rounds; round++)
    for (const variant of round % 2 === 0 ? variants : variants.toReversed()) {
      await costOf(bench, variant, source, 1, 1);
      costs[variants.indexOf(variant)]!.push(await costOf(bench, variant, source, vus, each));
    }
  return costs;
}

function report(title: string, figures: readonly number[], unit: string, max = Number.POSITIVE_INFINITY): boolean {
  const isMet = median(figures) <= max;
  const goal = Number.isFinite(max) ? `, goal at most ${max.toFixed(2)}${isMet ? "" : " MISSED"}` : "";
  console.log(`${title.padEnd(28)} ${withRange(figures, 2)} ${unit}${goal}`);
  return isMet;
}

async function compareCopies(bench: Bench, name: keyof typeof PACKAGES): Promise<boolean> {
  const { head, work, inNode } = PACKAGES[name];
  const source = scriptOf(HEAP_HEAD + head, `${work} ${PRINT_HEAP} sleep(1);`);
  const [copied, shared] = await inTurns(bench, ["copied", "shared"], source, VUS, 2);
  for (const [variant, costs] of [
    ["copied", copied!],
    ["shared", shared!],
  ] as const) {
    report(
      `${name}, ${variant}`,
      costs.map(({ peakMB }) => peakMB),
      `MB at the peak for ${VUS} VUs`,
    );
    report(
      "",
      costs.map(({ cpuSeconds }) => cpuSeconds),
      "CPU-seconds",
    );
  }
  const added = (field: "cpuSeconds" | "peakMB" | "heapMB", scale = 1): number[] =>
    copied!.map((cost, i) => (scale * (cost[field] - shared![i]![field])) / VUS);
  report(`${name}, each copy`, added("peakMB"), "MB resident");
  const fits = report("", added("heapMB"), "MB of heap", MAX_FACTOR * inNode[0]);
  return report("", added("cpuSeconds", 1000), "ms of CPU", MAX_FACTOR * inNode[1]) && fits;
}

const ratiosOf = (costs: { cpuSeconds: number }[], others: { cpuSeconds: number }[]): number[] =>
  costs.map(({ cpuSeconds }, i) => cpuSeconds / others[i]!.cpuSeconds);

async function compareRequests(bench: Bench): Promise<boolean> {
  const source = scriptOf(PACKAGES.axios.head, PACKAGES.axios.work);
  const [copied, shared, released] = await inTurns(
    bench,
    ["copied", "shared", "released"],
    source,
    BUSY_VUS,
    sized(400, 2),
  );
  const maxRatio = MAX_FACTOR * REQUEST_FACTOR_IN_NODE;
  const isCheap = report("axios's requests, copied", ratiosOf(copied!, shared!), "x the CPU of shared", maxRatio);
  return report("axios's requests, shared", ratiosOf(shared!, released!), "x the last release", 1 + NOISE) && isCheap;
}

async function comparePlain(bench: Bench): Promise<boolean> {
  const [own, released] = await inTurns(
    bench,
    ["copied", "released"],
    scriptOf("", "http.get(__ENV.BASE);"),
    BUSY_VUS,
    sized(4000, 2),
  );
  return report("no packages", ratiosOf(own!, released!), "x the last release", 1 + NOISE);
}
