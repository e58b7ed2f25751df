// `loadswarm compare` shows how two runs differ and whether that exceeds noise. For more runs, it shows their trend.

import type { FailoverClient } from "../../client/failover.ts";
import { EXIT, LoadswarmError, usageError } from "../../common/errors.ts";
import type { Io } from "../../common/io.ts";
import { printable, printableLines } from "../../common/printable.ts";
import type { Change, Summary } from "../../core/summary-type.ts";
import { CHANGE_COLUMNS, changeCells, changeText, selectChanges } from "../../summary/change-view.ts";
import { judge, judgeBy } from "../../summary/comparing/baseline.ts";
import { changesOfSums, compare } from "../../summary/comparing/comparison.ts";
import { movedLines } from "../../summary/comparing/moved.ts";
import { LAST_RUNS } from "../../summary/comparing/noise.ts";
import { isSameLoad } from "../../summary/comparing/same-test.ts";
import { type RunTrend, runTrend } from "../../summary/comparing/trend.ts";
import { duration } from "../../summary/format.ts";
import { baselineCode, warningsOf, warningText } from "../../summary/judging/findings.ts";
import {
  TREND_COLUMNS,
  trendFindings,
  trendMarkdown,
  trendPage,
  trendRows,
} from "../../summary/rendering/trend-report.ts";
import { summaryOf } from "../follow/summary-source.ts";
import { clientOf } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { inputFiles } from "../output/input-files.ts";
import { writeFiles } from "../output/output-files.ts";
import { checkOutputs } from "../output/outputs.ts";
import { textTable } from "../output/text-table.ts";
import { warn } from "../warnings.ts";

/** The table has at most this many rows. The JSON has all. */
const MAX_ROWS = 25;

export async function command({ values, positionals, io }: Invocation<"compare">): Promise<number> {
  const maxWorse = values["max-worse"];
  const files = { json: values.json ? "-" : null, junit: null, html: values.html, markdown: values.markdown };
  const textStream = checkOutputs(files, [...positionals, ...inputFiles(values)], io);
  let client: FailoverClient | undefined;
  const summaries: Summary[] = [];
  for (const name of positionals) summaries.push(await summaryOf(name, () => (client ??= clientOf(values, io))));
  const isPair = summaries.length === 2;
  if (isPair) for (const summary of summaries) assertComparable(summary, maxWorse !== null);
  const trend = runTrend(summaries);
  const outputs = [
    { flag: "--html", file: values.html, render: () => trendPage(summaries, trend) },
    { flag: "--markdown", file: values.markdown, render: () => trendMarkdown(trend) },
  ].flatMap(({ file, ...output }) => (file === null ? [] : [{ ...output, file }]));
  const own = { ...io, stdout: values.json ? io.stdout : textStream };
  let code: number = EXIT.pass;
  const print = (): void => {
    code = isPair
      ? printPair(summaries, maxWorse, values.json, own)
      : printTrend(summaries, trend, maxWorse, values.json, own);
  };
  await writeFiles(outputs, print, io);
  return code;
}

/** Prints the trend and returns the exit code. With --max-worse, the earlier runs are the baseline for the last run. */
function printTrend(summaries: Summary[], trend: RunTrend, maxWorse: number | null, isJson: boolean, io: Io): number {
  const last = summaries.at(-1)!;
  const baseline = maxWorse === null ? undefined : judge(last, summaries.slice(-1 - LAST_RUNS, -1), maxWorse);
  const findings = trendFindings(trend).map(({ text }) => `${printable(text)}\n`);
  if (isJson) io.stdout.write(printableLines(`${JSON.stringify({ ...trend, baseline }, null, 2)}\n`));
  else io.stdout.write(`${textTable(TREND_COLUMNS, trendRows(trend))}\n${findings.join("")}`);
  if (baseline === undefined) return EXIT.pass;
  for (const note of baseline.notes) warn(note, io);
  for (const one of baseline.worse) io.stderr.write(`worse by more than ${maxWorse}%: ${printable(changeText(one))}\n`);
  return last.partial ? EXIT.unreachable : baselineCode({ ...last, baseline });
}

/** Prints the comparison of two runs and returns the exit code. */
function printPair(summaries: Summary[], maxWorse: number | null, isJson: boolean, io: Io): number {
  const [before, after] = summaries as [Summary, Summary];
  if (!isSameLoad(before, after)) warn("the two runs had different loads", io);
  const changes = compare(before, after);
  const warnings = { before: warningsOf(before).map(warningText), after: warningsOf(after).map(warningText) };
  const { result, worse, notes, moved } = judgeBy(after, { baselines: [before], ofNoise: [[before]] }, maxWorse);
  // Programs look an endpoint up by the name that it has in the summary's JSON.
  const all = [...changes, ...changesOfSums(before, after)];
  const data = { before: before.run, after: after.run, changes: all, moved, warnings };
  const lines = movedLines(moved).map((line) => `${printable(line)}\n`);
  io.stdout.write(
    isJson ? printableLines(`${JSON.stringify(data, null, 2)}\n`) : text(before, after, changes) + lines.join(""),
  );
  if (result === "none") return EXIT.pass;
  for (const note of notes) warn(note, io);
  if (result === "passed") return EXIT.pass;
  if (result === "incomplete") return EXIT.rateNotMet;
  const names = worse.map(({ metric, statistic }) => `${metric} ${statistic}`).join(", ");
  io.stderr.write(`worse by more than ${maxWorse}%: ${printable(names)}\n`);
  return EXIT.thresholdsFailed;
}

/** Throws USAGE if a run has no requests, and UNREACHABLE if --max-worse is to judge a partial summary. */
function assertComparable({ run, requests, partial }: Summary, hasLimit: boolean): void {
  if (hasLimit && partial) {
    const message = `the summary of run ${run} is partial, because the agents stopped sending results`;
    throw new LoadswarmError("UNREACHABLE", message, "Repeat the run, or leave out --max-worse.");
  }
  if (requests.total === 0)
    throw usageError(`run ${run} has no requests to compare`, "See its results: loadswarm report RUN|FILE");
}

function text(before: Summary, after: Summary, changes: readonly Change[]): string {
  const { shown, leftOut } = selectChanges(changes, MAX_ROWS);
  const rest = leftOut === 0 ? "" : `… and ${leftOut} more figures that changed less; --json lists everything\n`;
  const table = textTable(CHANGE_COLUMNS, shown.map(changeCells));
  return `${headOf("before", before)}${headOf("after", after)}\n${table}${rest}`;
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
