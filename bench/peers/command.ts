// Implements `npm run bench -- peers`, `row` and `site`, which print a comparison, and `docs`, which publishes one.

import { readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { chart } from "./chart.ts";
import { type Choice, compare } from "./compare.ts";
import { inTurns } from "./in-turns.ts";
import { enterLoopbackOnly } from "./loopback-only.ts";
import { measure } from "./measure.ts";
import { cores, pinned, pinSelfToTargetCore } from "./pin.ts";
import { type Comparison, figuresOf, OURS, withRange } from "./results.ts";
import { SITE_WORKLOADS, siteRowOf } from "./site.ts";
import { documentOf, textTable } from "./table.ts";
import { Target } from "./target.ts";
import { commandOf, k6Path, TOOLS } from "./tools.ts";
import { DESCRIPTIONS, RECORDED, WORKLOADS } from "./workloads.ts";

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
export async function runSite({ only, seconds = "5", rounds = String(ROUNDS) }: PeersFlags): Promise<void> {
  const workloads = only === undefined ? SITE_WORKLOADS : among(only, [...SITE_WORKLOADS, ...RECORDED], "--only");
  const tools = [OURS, "k6"].map((name) => TOOLS.find((tool) => tool.name === name)!);
  const pins = cores();
  pinSelfToTargetCore(pins);
  const target = await Target.start(pins.target);
  console.log(
    "| Script | Requests/CPU-s | Times k6's | Memory in MB | k6's memory |\n| --- | ---: | ---: | ---: | ---: |",
  );
  try {
    for (const workload of workloads) {
      const { port, title } = DESCRIPTIONS[workload];
      const task = { workload, url: target.urls[port], rate: 0, target, givenScript: undefined };
      const commands = tools.map((tool) => (testSeconds: number) => {
        const command = commandOf(tool, k6Path(), { ...task, seconds: testSeconds });
        return { ...command, argv: pinned(pins.generator, command.argv) };
      });
      // The first start fills the compile cache.
      if (workload === workloads[0]) await measure(commands[0]!(1), 60_000);
      const speeds = await Array.fromAsync({ length: positive(rounds, "--rounds") }, () =>
        inTurns(commands, positive(seconds, "--seconds"), target),
      );
      // nginx counts each of these uploads twice (see `writeSite`).
      const counted = workload === "site-upload" ? 2 : 1;
      const cells = [
        title,
        withRange(speeds.map(([ours]) => ours!.perCpuSecond / counted)),
        withRange(
          speeds.map(([ours, k6]) => ours!.perCpuSecond / k6!.perCpuSecond),
          2,
        ),
        withRange(speeds.map(([ours]) => ours!.peakMB)),
        withRange(speeds.map(([, k6]) => k6!.peakMB)),
      ];
      console.log(`| ${cells.join(" | ")} |`);
    }
  } finally {
    await target.stop();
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
