// `loadswarm compare` shows the differences between two runs and whether each one exceeds noise.

import { EXIT, LoadswarmError } from "../../common/errors.ts";
import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { type Change, compare, MIN_INTERVALS } from "../../summary/comparison.ts";
import { duration, trim } from "../../summary/format.ts";
import { thresholdValue } from "../../summary/metrics.ts";
import { select } from "../../summary/selection.ts";
import { warningsOf, warningText } from "../../summary/warnings.ts";
import { summaryOf } from "../follow/summary-source.ts";
import { clientOf } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { textTable } from "../output/text-table.ts";

/** The table has this many rows: the five of the whole run, and the steps that changed most. */
const MAX_ROWS = 25;

export async function command({ values, positionals, io }: Invocation<"compare">): Promise<number> {
  const maxWorse = values["max-worse"];
  const [before, after] = (await Promise.all(
    positionals.map((name) => summaryOf(name, () => clientOf(values, io))),
  )) as [Summary, Summary];
  for (const summary of [before, after]) assertComparable(summary, maxWorse !== null);
  const changes = compare(before, after);
  const warnings = { before: warningsOf(before).map(warningText), after: warningsOf(after).map(warningText) };
  const data = { before: before.run, after: after.run, changes, warnings };
  io.stdout.write(values.json ? `${JSON.stringify(data, null, 2)}\n` : text(before, after, changes));
  const worse = maxWorse === null ? [] : changes.filter((change) => isWorseBy(change, maxWorse / 100));
  if (worse.length === 0) return EXIT.pass;
  const names = worse.map(({ metric, statistic }) => `${metric} ${statistic}`).join(", ");
  io.stderr.write(`worse by more than ${maxWorse}%: ${printable(names)}\n`);
  return EXIT.thresholdsFailed;
}

/**
 * Throws USAGE if a run has no requests, or if it is too short for the noise estimate that --max-worse needs. Throws
 * UNREACHABLE if --max-worse is to judge a partial summary, which must never pass.
 */
function assertComparable({ run, requests, series, partial }: Summary, hasLimit: boolean): void {
  if (hasLimit && partial) {
    const message = `the summary of run ${run} is partial, because the agents stopped sending results`;
    throw new LoadswarmError("UNREACHABLE", message, "Repeat the run, or leave out --max-worse.");
  }
  if (requests.total === 0)
    throw new LoadswarmError(
      "USAGE",
      `run ${run} has no requests to compare`,
      "See its results: loadswarm report RUN|FILE",
    );
  if (!hasLimit || series.length >= MIN_INTERVALS) return;
  const hint = `Run for at least ${MIN_INTERVALS} s, or leave out --max-worse.`;
  throw new LoadswarmError("USAGE", `run ${run} is too short to distinguish a change from noise`, hint);
}

/** Returns true if a change is a regression beyond both noise and the limit. A rise from zero exceeds every limit. */
function isWorseBy({ change, isWorse, isChance }: Change, maxWorse: number): boolean {
  return isWorse && isChance === false && Math.abs(change ?? Number.POSITIVE_INFINITY) > maxWorse;
}

function text(before: Summary, after: Summary, changes: readonly Change[]): string {
  const { shown, leftOut } = select(changes, MAX_ROWS, ({ metric, change }) =>
    metric.includes("{") ? Math.abs(Math.log1p(change ?? 0)) : Number.MAX_VALUE,
  );
  const rest = leftOut === 0 ? "" : `… and ${leftOut} more steps that changed less; --json lists everything\n`;
  const rows = shown.map(({ metric, statistic, before, after, change, noise, isWorse, isChance }) => [
    `${metric} ${statistic}`,
    thresholdValue(metric, statistic, before),
    thresholdValue(metric, statistic, after),
    change === null ? "-" : signed(change),
    noise === null ? "-" : `±${trim(noise * 100)}%`,
    isChance === false ? (isWorse ? "worse" : "better") : "",
  ]);
  return `${headOf("before", before)}${headOf("after", after)}\n${textTable(["", "before", "after", "change", "noise", ""], rows)}${rest}`;
}

function headOf(name: string, summary: Summary): string {
  const { run, state, durationSeconds, generator, agents } = summary;
  const missing = agents.coverage < 1 ? `; ${agents.reported} of ${agents.planned} agents reported` : "";
  const caveat =
    generator.verdict === "ok" ? "" : `; its generator was ${generator.verdict}, which may distort the results`;
  const lines = [
    `${name.padEnd(6)}  ${run}: ${state} after ${duration(durationSeconds * 1000)}${missing}${caveat}`,
    ...warningsOf(summary).map((warning) => `        ${warningText(warning)}`),
  ];
  return lines.map((line) => `${printable(line)}\n`).join("");
}

function signed(change: number): string {
  return `${change < 0 ? "" : "+"}${trim(change * 100)}%`;
}
