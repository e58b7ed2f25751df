// Implements `npm run bench -- peers`, `row` and `site`, which print a comparison, and `docs`, which publishes one.

import { readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { chart } from "./chart.ts";
import { type Choice, compare } from "./compare.ts";
import { enterLoopbackOnly } from "./loopback-only.ts";
import { type Comparison, figuresOf, OURS } from "./results.ts";
import { SITE_ROWS, SITE_WORKLOADS, siteRowOf } from "./site.ts";
import { documentOf, textTable } from "./table.ts";
import { TOOLS } from "./tools.ts";
import { DESCRIPTIONS, WORKLOADS } from "./workloads.ts";

export interface PeersFlags {
  readonly only?: string;
  readonly tools?: string;
  readonly rounds?: string;
  readonly seconds?: string;
  readonly json?: string;
  readonly script?: string;
}

const DOCUMENT = fileURLToPath(new URL("../../docs/benchmarks.md", import.meta.url));
const CHART = fileURLToPath(new URL("../../docs/benchmarks.svg", import.meta.url));
const GENERATED = /(?<=<!-- generated: results -->).*(?=<!-- end: results -->)/s;
const SECONDS = 10;
const ROUNDS = 3;

export async function runPeers(flags: PeersFlags): Promise<void> {
  if (flags.script !== undefined) enterLoopbackOnly();
  const note = (line: string) => console.error(line);
  const comparison = await compare(choiceOf(flags), note);
  for (const workload of WORKLOADS) {
    const figures = figuresOf(comparison, workload);
    if (figures.length > 0) console.log(textTable(workload, figures));
  }
  if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(comparison, null, 1)}\n`);
}

/** Compares one workload with one tool, which takes a little over a minute. */
export async function runRow(name: string, tool: string | undefined, flags: PeersFlags): Promise<void> {
  const [workload] = among(name, WORKLOADS, "row");
  const peers = TOOLS.filter((each) => each.name !== OURS && each.workloads.includes(workload!)).map(
    (each) => each.name,
  );
  const [peer] = among(tool ?? Object.keys(DESCRIPTIONS[workload!].goals)[0]!, peers, `row ${name}`);
  await runPeers({ ...flags, only: workload!, tools: `${OURS},${peer!}` });
}

/** Compares the scripts for a real site with k6, and prints the table that docs/benchmarks.md has of them. */
export async function runSite({ only, rounds = "1", seconds = "9" }: PeersFlags): Promise<void> {
  const workloads = only === undefined ? SITE_WORKLOADS : among(only, SITE_WORKLOADS, "--only");
  const choice = choiceOf({ only: workloads.join(), tools: `${OURS},k6`, rounds, seconds });
  const comparison = await compare(choice, (line) => console.error(line));
  console.log(
    "| Script | Row | loadswarm | k6 | Our ratio | Memory, ours and k6's |\n| --- | --- | ---: | ---: | ---: | ---: |",
  );
  for (const workload of workloads) {
    const [ours, k6] = figuresOf(comparison, workload);
    if (ours === undefined || k6 === undefined) {
      process.exitCode = 1;
      continue;
    }
    // nginx counts each of these uploads twice (see `writeSite`).
    const counted = workload === "site-upload" ? 2 : 1;
    const speeds = [ours, k6].map((each) => Math.round(each.steadyPerCpuSecond / counted).toLocaleString("en-US"));
    const memory = `${ours.peakMB.toFixed(0)} and ${k6.peakMB.toFixed(0)} MB`;
    const cells = [SITE_ROWS[workload].title, `\`${workload}\``, ...speeds, `${k6.steadyRatio.toFixed(2)} x`, memory];
    console.log(`| ${cells.join(" | ")} |`);
  }
}

/** Writes the results that `runPeers` saved as JSON into docs/benchmarks.md and its chart. */
export function writeDocs(file: string): void {
  const comparison = JSON.parse(readFileSync(file, "utf8")) as Comparison;
  const page = readFileSync(DOCUMENT, "utf8");
  if (!GENERATED.test(page)) throw new Error(`${DOCUMENT} has no generated section for the results.`);
  writeFileSync(
    DOCUMENT,
    page.replace(GENERATED, () => `\n\n${documentOf(comparison)}\n`),
  );
  writeFileSync(CHART, chart(comparison));
}

function choiceOf({ only, tools, rounds, seconds, script }: PeersFlags): Choice {
  const names = TOOLS.map(({ name }) => name);
  const possible = WORKLOADS.filter((workload) => workload !== "script-given" || script !== undefined);
  return {
    workloads:
      only === undefined
        ? possible.filter((workload) => siteRowOf(workload) === undefined)
        : among(only, possible, "--only"),
    givenScript: script === undefined ? undefined : resolve(script),
    tools: tools === undefined ? null : among(tools, names, "--tools"),
    rounds: positive(rounds ?? String(ROUNDS), "--rounds"),
    seconds: positive(seconds ?? String(SECONDS), "--seconds"),
  };
}

export function among<T extends string>(list: string, known: readonly T[], flag: string): T[] {
  return list.split(",").map((word) => {
    const found = known.find((each) => each === word);
    if (found === undefined) throw new Error(`${flag}: ${word} is not one of ${known.join(", ")}`);
    return found;
  });
}

export function positive(text: string, flag: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1)
    throw new Error(`${flag} must be a whole number of at least 1, but is ${text}`);
  return value;
}
