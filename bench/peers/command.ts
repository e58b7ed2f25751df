// Implements `npm run bench -- peers`, `row` and `site`, which print a comparison, and `docs`, which publishes one.

import { readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { among, anyText, count, readOptions, someOf } from "../options.ts";
import { chart } from "./chart.ts";
import { compare } from "./compare.ts";
import { inTurns, ratiosOf, type Speed } from "./in-turns.ts";
import { enterLoopbackOnly } from "./loopback-only.ts";
import { measure } from "./measure.ts";
import { cores, pinned, pinSelfToTargetCore } from "./pin.ts";
import { type Comparison, figuresOf, OURS, withRange } from "./results.ts";
import { SITE_WORKLOADS, siteRowOf } from "./site.ts";
import { documentOf, textTable } from "./table.ts";
import { Target } from "./target.ts";
import { commandOf, k6Path, TOOLS } from "./tools.ts";
import { DESCRIPTIONS, RECORDED, WORKLOADS } from "./workloads.ts";

const DOCUMENT = fileURLToPath(new URL("../../docs/benchmarks.md", import.meta.url));
const CHART = fileURLToPath(new URL("../../docs/benchmarks.svg", import.meta.url));
const GENERATED = /(?<=<!-- generated: results -->).*(?=<!-- end: results -->)/s;
const ROUNDS = count(3);

export async function runPeers(args: string[]): Promise<void> {
  const { only, tools, rounds, seconds, json, script } = readOptions(args, {
    only: anyText,
    tools: someOf(TOOLS.map(({ name }) => name)),
    rounds: ROUNDS,
    seconds: count(10),
    json: anyText,
    script: anyText,
  });
  const possible = WORKLOADS.filter((workload) => workload !== "script-given" || script !== undefined);
  const workloads = someOf(
    possible,
    possible.filter((workload) => siteRowOf(workload) === undefined),
  )(only, "--only");
  if (script !== undefined) enterLoopbackOnly();
  const givenScript = script === undefined ? undefined : resolve(script);
  const comparison = await compare({ workloads, tools, givenScript, rounds, seconds }, (line) => console.error(line));
  for (const workload of WORKLOADS) {
    const figures = figuresOf(comparison, workload);
    if (figures.length > 0) console.log(textTable(workload, figures));
  }
  if (json !== undefined) writeFileSync(json, `${JSON.stringify(comparison, null, 1)}\n`);
  const failed = workloads.filter((workload) => !figuresOf(comparison, workload).some(({ tool }) => tool === OURS));
  if (tools.includes(OURS) && failed.length > 0) throw new Error(`loadswarm has no figure for ${failed.join(", ")}.`);
}

/** Compares one workload with one tool, which takes a little over a minute. */
export async function runRow([name = "", ...rest]: string[]): Promise<void> {
  const tool = rest[0]?.startsWith("-") ? undefined : rest.shift();
  const [workload] = among(name, WORKLOADS, "row");
  const peers = TOOLS.filter((each) => each.name !== OURS && each.workloads.includes(workload!)).map(
    (each) => each.name,
  );
  const [peer] = among(tool ?? Object.keys(DESCRIPTIONS[workload!].goals)[0]!, peers, `row ${name}`);
  await runPeers([...rest, "--only", workload!, "--tools", `${OURS},${peer!}`]);
}

/** Compares the scripts for a real site with k6, and prints the table that docs/benchmarks.md has of them. */
export async function runSite(args: string[]): Promise<void> {
  const only = someOf([...SITE_WORKLOADS, ...RECORDED], SITE_WORKLOADS);
  const { only: workloads, rounds, seconds } = readOptions(args, { only, rounds: ROUNDS, seconds: count(3) });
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
      const [ours, k6] = (await inTurns(commands, seconds, target, { rounds })) as [Speed, Speed];
      // nginx counts each of these uploads twice (see `writeSite`).
      const counted = workload === "site-upload" ? 2 : 1;
      const cells = [
        title,
        withRange(ours.byRound.map((speed) => speed / counted)),
        withRange(ratiosOf(ours, k6), 2),
        Math.round(ours.peakMB),
        Math.round(k6.peakMB),
      ];
      console.log(`| ${cells.join(" | ")} |`);
    }
  } finally {
    await target.stop();
  }
}

/** Writes the results that `runPeers` saved as JSON into docs/benchmarks.md and its chart. */
export function writeDocs(args: string[]): void {
  const [file] = readOptions(args, {}, 1).positionals;
  if (file === undefined) throw new Error("docs needs the file that peers --json has saved.");
  const comparison = JSON.parse(readFileSync(file, "utf8")) as Comparison;
  const page = readFileSync(DOCUMENT, "utf8");
  if (!GENERATED.test(page)) throw new Error(`${DOCUMENT} has no generated section for the results.`);
  writeFileSync(
    DOCUMENT,
    page.replace(GENERATED, () => `\n\n${documentOf(comparison)}\n`),
  );
  writeFileSync(CHART, chart(comparison));
}
