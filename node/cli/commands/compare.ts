// `loadswarm compare` shows how two runs differ and whether that exceeds noise. For more runs, it shows their trend.

import type { FailoverClient } from "../../client/failover.ts";
import { EXIT, LoadswarmError, usageError } from "../../common/errors.ts";
import { printable, printableLines } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { CHANGE_COLUMNS, changeCells, selectChanges } from "../../summary/change-view.ts";
import { caveatsOf, judge, judgeBy } from "../../summary/comparing/baseline.ts";
import { changesOfSums, compare } from "../../summary/comparing/comparison.ts";
import { movedLines } from "../../summary/comparing/moved.ts";
import { LAST_RUNS } from "../../summary/comparing/noise.ts";
import { hasMeasuredNothing, whyUnlike } from "../../summary/comparing/run-figures.ts";
import { type RunTrend, runTrend } from "../../summary/comparing/trend.ts";
import { duration } from "../../summary/format.ts";
import { OF_COMMAND } from "../../summary/judging/denials.ts";
import { denialsOf, find, findingsOf, RULES, warningsOf, warningText } from "../../summary/judging/findings.ts";
import { withOutcome } from "../../summary/judging/judge.ts";
import { verdictOf } from "../../summary/judging/verdict.ts";
import {
  TREND_COLUMNS,
  trendFindings,
  trendMarkdown,
  trendPage,
  trendRows,
} from "../../summary/rendering/trend-report.ts";
import { hasEnded } from "../../summary/state.ts";
import { admitted } from "../follow/baselines.ts";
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
  const judged = maxWorse === null ? (isPair ? viewed(summaries) : null) : gated(positionals, summaries, maxWorse);
  const runs = maxWorse === null ? summaries : [...summaries.slice(0, -1), judged!];
  const trend = runTrend(runs);
  const gate = judged && { summary: judged, hasLimit: maxWorse !== null };
  const outputs = [
    { flag: "--html", file: values.html, render: () => trendPage(runs, trend, gate) },
    { flag: "--markdown", file: values.markdown, render: () => trendMarkdown(trend, gate) },
  ].flatMap(({ file, ...output }) => (file === null ? [] : [{ ...output, file }]));
  const print = (): void => {
    const ofGate = maxWorse === null ? {} : { baseline: judged!.baseline, outcome: judged!.outcome };
    const data = { ...(isPair ? pairData(summaries, judged!) : trend), ...ofGate };
    if (values.json) io.stdout.write(printableLines(`${JSON.stringify(data, null, 2)}\n`));
    else
      textStream.write(
        [isPair ? headsOf(summaries) : trendText(trend), ...(judged ? [changesText(judged)] : [])].join("\n"),
      );
    const notes = maxWorse === null ? (isPair ? caveatsOf(summaries[0]!, summaries[1]!) : []) : judged!.baseline!.notes;
    for (const note of notes) warn(note, io);
    if (maxWorse !== null) io.stderr.write(verdictText(judged!, maxWorse));
  };
  await writeFiles(outputs, print, io);
  return maxWorse === null ? EXIT.pass : judged!.outcome!.exitCode;
}

/** Judges the last run as it would have been judged with the others as its --baseline. */
function gated(names: readonly string[], summaries: readonly Summary[], maxWorse: number): Summary {
  const stored = summaries.at(-1)!;
  const { baseline: _baseline, outcome: _outcome, accepted: _accepted, ...last } = stored;
  if (last.partial || !hasEnded(last)) {
    const why = last.partial ? "is partial, because the agents stopped sending results" : "is not final yet";
    throw new LoadswarmError(
      "UNREACHABLE",
      `the summary of run ${last.run} ${why}`,
      "Repeat the run, or leave out --max-worse.",
    );
  }
  const earlier = summaries.slice(0, -1);
  const named = admitted(
    names,
    earlier,
    earlier.map((one) => whyUnlike(one, last)),
  );
  const unused = named.filter((one) => whyUnlike(one, last) === null).slice(0, -LAST_RUNS);
  const compared = {
    ...last,
    baseline: judge(
      last,
      named.filter((one) => !unused.includes(one)),
      maxWorse,
    ),
  };
  // Only the comparison is new. The run keeps the rest of its outcome, also if its command or an older release has given it.
  const denials = denialsOf(stored);
  const topics = new Set([...denials.map(({ topic }) => topic), "baseline", OF_COMMAND]);
  const rules = RULES.filter(({ claim, topic }) => claim === null || topics.has(topic));
  const foundAgain = new Set(
    find(last, {}, rules).flatMap(({ finding }) => (finding.claim === null ? [] : finding.topic)),
  );
  const isStopPlanned = findingsOf(stored).some(({ topic }) => topic === "stopped as planned");
  const unmet = denials
    .filter(({ topic }) => !foundAgain.has(topic))
    .map(({ text, label, exitCode }) => ({ text, label, exitCode: exitCode || EXIT.rateNotMet }));
  return withOutcome(compared, { unmet, isStopPlanned }, rules);
}

/** Without a limit, any two runs that have measured something can be looked at. */
function viewed(summaries: readonly Summary[]): Summary {
  for (const { run } of summaries.filter(hasMeasuredNothing))
    throw usageError(`run ${run} has no requests to compare`, "See its results: loadswarm report RUN|FILE");
  const [before, after] = summaries as [Summary, Summary];
  return { ...after, baseline: judgeBy(after, { baselines: [before], ofNoise: [[before]] }, null) };
}

function pairData(summaries: readonly Summary[], judged: Summary): object {
  const [before, after] = summaries as [Summary, Summary];
  const warnings = { before: warningsOf(before).map(warningText), after: warningsOf(after).map(warningText) };
  // Programs look an endpoint up by the name that it has in the summary's JSON.
  const changes = [...compare(before, after), ...changesOfSums(before, after)];
  return { before: before.run, after: after.run, changes, moved: judged.baseline!.moved, warnings };
}

function trendText(trend: RunTrend): string {
  const findings = trendFindings(trend).map(({ text }) => `${printable(text)}\n`);
  return `${textTable(TREND_COLUMNS, trendRows(trend))}\n${findings.join("")}`;
}

function changesText({ baseline }: Summary): string {
  const { shown, leftOut } = selectChanges(baseline!.changes ?? [], MAX_ROWS);
  const rest = leftOut === 0 ? "" : `… and ${leftOut} more figures that changed less; --json lists everything\n`;
  const moved = movedLines(baseline!.moved).map((line) => `${printable(line)}\n`);
  return textTable(CHANGE_COLUMNS, shown.map(changeCells)) + rest + moved.join("");
}

function verdictText(judged: Summary, maxWorse: number): string {
  const { result, worse } = judged.baseline!;
  const { word, headline } = verdictOf(judged);
  const names = worse.map(({ metric, statistic }) => `${metric} ${statistic}`).join(", ");
  const lines = [...(result === "failed" ? [`worse by more than ${maxWorse}%: ${names}`] : []), `${word}: ${headline}`];
  return lines.map((line) => `${printable(line)}\n`).join("");
}

function headsOf([before, after]: readonly Summary[]): string {
  return headOf("before", before!) + headOf("after", after!);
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
