// loadswarm compare: what has changed from one run to another, and what of it may be chance.

import { EXIT, LoadswarmError } from "../../common/errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { type Change, compare, MIN_INTERVALS } from "../../summary/comparison.ts";
import { duration, printable, trim } from "../../summary/format.ts";
import { thresholdValue } from "../../summary/text.ts";
import { summaryOf } from "../client/summary-source.ts";
import type { Invocation } from "../invocation.ts";
import { textTable } from "../output/text-table.ts";

export async function command({ values, positionals, io }: Invocation<"compare">): Promise<number> {
  const most = values["max-worse"];
  const [before, after] = (await Promise.all(positionals.map((name) => summaryOf(name, values.to)))) as [
    Summary,
    Summary,
  ];
  for (const summary of [before, after]) assertComparable(summary, most !== null);
  const changes = compare(before, after);
  const data = { before: before.run, after: after.run, changes };
  io.stdout.write(values.json ? `${JSON.stringify(data, null, 2)}\n` : text(before, after, changes));
  const worse = most === null ? [] : changes.filter((change) => isWorseBy(change, most / 100));
  if (worse.length === 0) return EXIT.pass;
  io.stderr.write(
    printable(
      `worse by more than ${most}%: ${worse.map(({ metric, statistic }) => `${metric} ${statistic}`).join(", ")}\n`,
    ),
  );
  return EXIT.thresholdsFailed;
}

/** @throws LoadswarmError USAGE for a run that has nothing to compare, or too little to judge by */
function assertComparable({ run, requests, series }: Summary, isJudged: boolean): void {
  if (requests.total === 0)
    throw new LoadswarmError(
      "USAGE",
      `run ${run} has no requests to compare`,
      "See what it came to: loadswarm report RUN|FILE",
    );
  if (!isJudged || series.length >= MIN_INTERVALS) return;
  const hint = `Let it last ${MIN_INTERVALS} s at least, or leave out --max-worse.`;
  throw new LoadswarmError("USAGE", `run ${run} is too short to tell a change from chance`, hint);
}

/** What was not there before is worse by more than any part of it. */
function isWorseBy({ change, isWorse, isChance }: Change, most: number): boolean {
  return isWorse && isChance === false && Math.abs(change ?? Number.POSITIVE_INFINITY) > most;
}

function text(before: Summary, after: Summary, changes: readonly Change[]): string {
  const rows = changes.map(({ metric, statistic, before, after, change, noise, isWorse, isChance }) => [
    `${metric} ${statistic}`,
    thresholdValue(metric, statistic, before),
    thresholdValue(metric, statistic, after),
    change === null ? "-" : signed(change),
    noise === null ? "-" : `±${trim(noise * 100)}%`,
    isChance === false ? (isWorse ? "worse" : "better") : "",
  ]);
  return `${headOf("before", before)}${headOf("after", after)}\n${textTable(["", "before", "after", "change", "chance", ""], rows)}`;
}

function headOf(name: string, { run, state, durationSeconds, generator, agents }: Summary): string {
  const missing = agents.coverage < 1 ? `; ${agents.reported} of ${agents.planned} agents reported` : "";
  const doubt =
    generator.verdict === "ok" ? "" : `; its generator was ${generator.verdict}, which may be what is measured`;
  return printable(`${name.padEnd(6)}  ${run}: ${state} after ${duration(durationSeconds * 1000)}${missing}${doubt}\n`);
}

function signed(change: number): string {
  return `${change < 0 ? "" : "+"}${trim(change * 100)}%`;
}
