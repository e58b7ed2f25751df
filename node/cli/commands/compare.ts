// `loadswarm compare` says which of two runs or two searches is better. For more runs, it shows their trend.

import type { FailoverClient } from "../../client/failover.ts";
import { EXIT, LoadswarmError, usageError } from "../../common/errors.ts";
import { printable, printableLines } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { CHANGE_COLUMNS, changeCells, isJudged, selectChanges, unjudgedTexts } from "../../summary/change-view.ts";
import { answerText, type Comparison, type Pair } from "../../summary/comparing/answer.ts";
import { judge } from "../../summary/comparing/baseline.ts";
import { changesOfSums, compare } from "../../summary/comparing/comparison.ts";
import { movedLines } from "../../summary/comparing/moved.ts";
import { LAST_RUNS } from "../../summary/comparing/noise.ts";
import { hasMeasuredNothing, whyUnlike } from "../../summary/comparing/run-figures.ts";
import { runTrend } from "../../summary/comparing/trend.ts";
import { compareRuns } from "../../summary/comparing/two-runs.ts";
import { compareSearches } from "../../summary/comparing/two-searches.ts";
import { OF_COMMAND } from "../../summary/judging/denials.ts";
import { denialsOf, find, findingsOf, RULES } from "../../summary/judging/findings.ts";
import { withOutcome } from "../../summary/judging/judge.ts";
import { verdictOf } from "../../summary/judging/verdict.ts";
import { comparisonMarkdown, comparisonPage } from "../../summary/rendering/comparison-report.ts";
import { overlaysOf } from "../../summary/rendering/overlay.ts";
import {
  TREND_COLUMNS,
  trendFindings,
  trendMarkdown,
  trendPage,
  trendRows,
} from "../../summary/rendering/trend-report.ts";
import type { Search } from "../../summary/search-schema.ts";
import { hasEnded } from "../../summary/state.ts";
import { sentence } from "../../summary/words.ts";
import { admitted } from "../follow/baselines.ts";
import { isSearch, resultOf } from "../follow/summary-source.ts";
import { clientOf } from "../follow/swarm-source.ts";
import type { Invocation } from "../invocation.ts";
import { inputFiles } from "../output/input-files.ts";
import { wantedOutputs, writeFiles } from "../output/output-files.ts";
import { checkOutputs } from "../output/outputs.ts";
import { textTable } from "../output/text-table.ts";
import { warn } from "../warnings.ts";

/** The table of a gate with several baselines has at most this many rows. The JSON has all. */
const MAX_ROWS = 25;

/** What the command writes in each format. */
interface View {
  readonly text: string;
  readonly data: object;
  readonly caveats: readonly string[];
  page(): string;
  markdown(): string;
}

export async function command({ values, positionals, io }: Invocation<"compare">): Promise<number> {
  const maxWorse = values["max-worse"];
  const files = { json: values.json ? "-" : null, junit: null, html: values.html, markdown: values.markdown };
  const textStream = checkOutputs(files, [...positionals, ...inputFiles(values)], io);
  let client: FailoverClient | undefined;
  const results: (Summary | Search)[] = [];
  for (const name of positionals) results.push(await resultOf(name, () => (client ??= clientOf(values, io))));
  const searches = searchesIn(results, positionals, maxWorse);
  const runs = results as Summary[];
  const judged = maxWorse === null ? null : gated(positionals, runs, maxWorse);
  const view = searches ? ofSearches(searches) : runs.length === 2 ? ofPair(runs, judged) : ofTrend(runs, judged);
  const outputs = wantedOutputs([
    { flag: "--html", file: values.html, render: view.page },
    { flag: "--markdown", file: values.markdown, render: view.markdown },
  ]);
  const print = (): void => {
    const data = { ...view.data, ...(judged && { baseline: judged.baseline, outcome: judged.outcome }) };
    if (values.json) io.stdout.write(printableLines(`${JSON.stringify(data, null, 2)}\n`));
    else textStream.write(view.text);
    for (const note of judged?.baseline!.notes ?? view.caveats) warn(note, io);
    if (judged !== null) io.stderr.write(verdictText(judged, maxWorse!));
  };
  await writeFiles(outputs, print, io);
  return judged?.outcome!.exitCode ?? EXIT.pass;
}

/** Returns null if all results are runs. @throws LoadswarmError USAGE unless they are otherwise two searches */
function searchesIn(
  results: (Summary | Search)[],
  names: readonly string[],
  maxWorse: number | null,
): Pair<Search> | null {
  const searches = results.filter(isSearch);
  if (searches.length === 0) return null;
  if (searches.length < results.length) {
    const [search, run] = [true, false].map((kind) => names[results.findIndex((one) => isSearch(one) === kind)]);
    const message = `${search} is a breakpoint search, but ${run} is a run, which has no limit to compare it with`;
    throw usageError(message, "Give two searches, or only runs.");
  }
  if (searches.length > 2) throw usageError("breakpoint searches have no trend", "Compare two of them at a time.");
  if (maxWorse !== null)
    throw usageError("--max-worse judges runs, but these are breakpoint searches", "Leave it out.");
  return [searches[0]!, searches[1]!];
}

function ofSearches(searches: Pair<Search>): View {
  const comparison = compareSearches(searches);
  const [before, after] = comparison.limits.map(({ sustained, low, high }, i) => {
    return { name: comparison.sides[i]!.name, sustained, range: [low, high] };
  });
  return viewOf(comparison, null, { unit: comparison.unit, before, after });
}

function ofPair(summaries: readonly Summary[], judged: Summary | null): View {
  for (const { run } of judged === null ? summaries.filter(hasMeasuredNothing) : [])
    throw usageError(`run ${run} has no requests to compare`, "See its results: loadswarm report RUN|FILE");
  const runs = [summaries[0]!, summaries[1]!] as const;
  const comparison = { ...compareRuns(runs), charts: overlaysOf(runs) };
  const { sides, moved } = comparison;
  return viewOf(comparison, judged, {
    before: runs[0].run,
    after: runs[1].run,
    // Programs look an endpoint up by the name that it has in the summary's JSON.
    changes: [...compare(...runs), ...changesOfSums(...runs)],
    ...(moved.length > 0 && { moved }),
    warnings: Object.fromEntries(sides.map(({ role, warnings }) => [role, warnings])),
  });
}

function viewOf(comparison: Comparison, judged: Summary | null, data: object): View {
  const { answer, sides, tables, leftOut, moved, caveats } = comparison;
  const heads = sides.flatMap(({ role, name, facts, warnings }) => [
    `${role.padEnd(6)}  ${name}: ${facts}`,
    ...warnings.map((text) => `        ${text}`),
  ]);
  const sections = [
    linesOf([answerText(answer)]),
    linesOf(heads),
    ...tables.map(({ title, columns, rows }) =>
      rows.length === 0
        ? ""
        : linesOf([`${title}:`]) +
          textTable(
            columns,
            rows.map(({ cells }) => cells),
          ),
    ),
    linesOf([...(leftOut === "" ? [] : [sentence(leftOut)]), ...movedLines(moved)]),
  ];
  return {
    text: sections.filter(Boolean).join("\n"),
    data: { answer: answerText(answer), ...data },
    caveats,
    page: () => comparisonPage(comparison, judged),
    markdown: () => comparisonMarkdown(comparison, judged),
  };
}

function ofTrend(summaries: readonly Summary[], judged: Summary | null): View {
  const runs = judged === null ? summaries : [...summaries.slice(0, -1), judged];
  const trend = runTrend(runs);
  const findings = linesOf(trendFindings(trend).map(({ text }) => text));
  return {
    text: [textTable(TREND_COLUMNS, trendRows(trend)), findings, ...(judged ? [changesText(judged)] : [])].join("\n"),
    data: trend,
    caveats: [],
    page: () => trendPage(runs, trend, judged),
    markdown: () => trendMarkdown(trend, judged),
  };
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

function changesText({ baseline }: Summary): string {
  const { changes = [], moved } = baseline!;
  const { shown, leftOut } = selectChanges(changes.filter(isJudged), MAX_ROWS);
  const rest = leftOut === 0 ? [] : [`… and ${leftOut} more figures that changed less; --json lists everything`];
  return (
    textTable(CHANGE_COLUMNS, shown.map(changeCells)) +
    linesOf([...rest, ...unjudgedTexts(changes), ...movedLines(moved)])
  );
}

function verdictText(judged: Summary, maxWorse: number): string {
  const { result, worse } = judged.baseline!;
  const { word, headline } = verdictOf(judged);
  const names = worse.map(({ metric, statistic }) => `${metric} ${statistic}`).join(", ");
  return linesOf([
    ...(result === "failed" ? [`worse by more than ${maxWorse}%: ${names}`] : []),
    `${word}: ${headline}`,
  ]);
}

const linesOf = (lines: readonly string[]): string => lines.map((line) => `${printable(line)}\n`).join("");
