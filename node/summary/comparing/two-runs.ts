// Compares two runs: which is better, by how much, and in which endpoints.

import type { Change, Summary } from "../../core/summary-type.ts";
import {
  byInterest,
  CHANGE_COLUMNS,
  changeCells,
  changeRow,
  figureName,
  isClear,
  isJudged,
  isOfFailures,
  isOfPart,
  plainText,
  selectChanges,
  unjudgedTexts,
  weightOf,
} from "../change-view.ts";
import { counted, duration } from "../format.ts";
import { warningsOf, warningText } from "../judging/findings.ts";
import { runName } from "../run-name.ts";
import { endpointsOf, rowName } from "../selection.ts";
import {
  type Answer,
  type Comparison,
  type ComparisonTable,
  endpointsTitle,
  MAX_ENDPOINTS,
  type Pair,
  ROLES,
  type Side,
  titleOf,
  verdictOf,
} from "./answer.ts";
import { judgeBy, notesOnWarmUp } from "./baseline.ts";
import { compare } from "./comparison.ts";
import { whySpoiled } from "./run-figures.ts";
import { isSameLoad, sendsTheSame } from "./same-test.ts";

/** The table of the whole run has at most this many rows, which only a test's own metrics, groups and checks exceed. */
const MAX_FIGURES = 12;
const MAX_DETAILS = 100;

const endpointOf = ({ metric }: Change): string | undefined =>
  /^http_req_(?:duration|failed)\{name:(.*)\}$/s.exec(metric)?.[1];

/** The charts are left to the caller, since only pages have them. */
export function compareRuns(runs: Pair<Summary>): Omit<Comparison, "charts"> {
  const [before, after] = runs;
  const names = [runName(before), runName(after)] as const;
  const all = compare(before, after);
  // The only endpoint of a test has the figures of the whole run.
  const hasOneEndpoint = runs.every((one) => Object.keys(endpointsOf(one)).length === 1);
  const changes = all
    .filter((one) => !hasOneEndpoint || endpointOf(one) === undefined)
    // A rate that the test has set says nothing about the target.
    .filter((one) => isSameLoad(before, after) || one.statistic !== "rate" || isOfFailures(one));
  const endpoints = mostChanged(changes);
  const shown = endpoints.slice(0, MAX_ENDPOINTS);
  const others = changes.filter(
    (one) => isJudged(one) && endpointOf(one) === undefined && (!isOfPart(one) || isClear(one)),
  );
  const whole = selectChanges(others, MAX_FIGURES);
  const rest = changes.filter((one) => isJudged(one) && !shown.includes(one) && !whole.shown.includes(one));
  const shared = new Set(all.flatMap((one) => endpointOf(one) ?? []));
  const unshared = runs.reduce((sum, one) => sum + Math.max(0, Object.keys(endpointsOf(one)).length - shared.size), 0);
  const moreChanged = endpoints.slice(MAX_ENDPOINTS).filter(isClear).length;
  return {
    title: titleOf(names),
    answer: answerOf(runs, names, changes),
    caveats: caveatsOf(runs),
    sides: runs.map(sideOf),
    tables: [tableOf(endpointsTitle(shown.length), shown, after), tableOf("The whole run", whole.shown, after)],
    details: tableOf("Other figures", selectChanges(rest, MAX_DETAILS).shown, after),
    leftOut: [
      ...(moreChanged > 0 ? [`${counted(moreChanged, "more endpoint")} changed`] : []),
      ...(whole.leftOut > 0 ? [`${counted(whole.leftOut, "more figure")} changed less`] : []),
      ...unjudgedTexts(changes),
      ...(unshared > 0 ? [`${counted(unshared, "endpoint")} had no counterpart`] : []),
    ].join("; "),
    moved: judgeBy(after, { baselines: [before], ofNoise: [[before]] }, null).moved ?? [],
  };
}

function answerOf([before, after]: Pair<Summary>, names: Pair<string>, changes: readonly Change[]): Answer {
  const ranked = byInterest(changes);
  const [worse, better] = [true, false].map((isWorse) => ranked.find((one) => isClear(one) && one.isWorse === isWorse));
  const textOf = (one: Change): string => rowName(plainText(one), after) + spreadText(one, changes);
  const time =
    ranked.find((one) => isJudged(one) && one.metric.endsWith("_duration")) ??
    ranked.find((one) => one.statistic === "med");
  const first = worse ?? better ?? time ?? ranked[0];
  if (first === undefined) return { tone: "", verdict: "No answer", evidence: "the runs have no figure in common" };
  if (!sendsTheSame(before, after))
    return { tone: "warn", verdict: verdictOf(names, "another test than"), evidence: textOf(first) };
  if (worse !== undefined && better !== undefined) {
    // Requests that fail are often fast, so shorter times do not make up for them.
    const isWorse = isOfFailures(worse) && !isOfFailures(better);
    const [lead, other] = isWorse ? [worse, better] : (byInterest([worse, better]) as [Change, Change]);
    const verdict = verdictOf(names, isWorse ? "worse than" : "partly better and partly worse than");
    return { tone: isWorse ? "bad" : "warn", verdict, evidence: `${textOf(lead)}, but ${textOf(other)}` };
  }
  if (isClear(first)) {
    const [tone, relation] = first.isWorse ? (["bad", "worse than"] as const) : (["good", "better than"] as const);
    const also = isOfFailures(first) && time !== undefined && isClear(time) ? `, and ${textOf(time)}` : "";
    return { tone, verdict: verdictOf(names, relation), evidence: textOf(first) + also };
  }
  const doubt = first.before === first.after || first.isChance === false ? "" : ", which may be chance";
  return { tone: "", verdict: verdictOf(names, "not clearly different from"), evidence: plainText(first) + doubt };
}

/** Says in how many endpoints the times or the failures have moved like those of the whole run. */
function spreadText(whole: Change, changes: readonly Change[]): string {
  const alike = changes.filter((one) => isJudged(one) && one.metric.startsWith(`${whole.metric}{name:`));
  const countOf = (some: readonly Change[]): number => new Set(some.map(endpointOf)).size;
  const moved = countOf(alike.filter((one) => isClear(one) && one.isWorse === whole.isWorse));
  const total = countOf(changes.filter((one) => endpointOf(one) !== undefined));
  if (moved === 0 || total < 2) return "";
  return `, in ${moved === total ? "all" : `${moved} of`} ${total} endpoints`;
}

/** Returns one figure for each endpoint, the one that changed most. Failures come before times. */
function mostChanged(changes: readonly Change[]): Change[] {
  const rankOf = (one: Change): number => (isClear(one) ? 1 + Number(isOfFailures(one)) : 0);
  const ranked = changes
    .filter((one) => isJudged(one) && endpointOf(one) !== undefined && (isClear(one) || !isOfFailures(one)))
    .filter(({ before, after }) => before !== after)
    .sort((a, b) => rankOf(b) - rankOf(a) || weightOf(b) - weightOf(a));
  return Array.from(Map.groupBy(ranked, endpointOf).values(), ([first]) => first!);
}

function tableOf(title: string, changes: readonly Change[], summary: Summary): ComparisonTable {
  const rows = changes.map((one) => ({
    cells: changeCells(one).with(0, rowName(figureName(one), summary)),
    tone: changeRow(one).tone,
  }));
  return { title, columns: CHANGE_COLUMNS, rows };
}

function caveatsOf([before, after]: Pair<Summary>): string[] {
  return [
    ...(isSameLoad(before, after) ? [] : ["the two runs had different loads"]),
    ...[before, after].flatMap((one, i) => {
      const why = whySpoiled(one);
      return why === null ? [] : [`the run ${ROLES[i]} ${why}, so its figures may not be the target's`];
    }),
    ...notesOnWarmUp(after, [before]),
  ];
}

function sideOf(summary: Summary, i: number): Side {
  const { run, state, durationSeconds, generator, agents } = summary;
  const missing = agents.coverage < 1 ? `; ${agents.reported} of ${agents.planned} agents reported` : "";
  const caveat =
    generator.verdict === "ok" ? "" : `; its generator was ${generator.verdict}, which may distort the results`;
  return {
    role: ROLES[i]!,
    name: runName(summary),
    facts: `run ${run}, ${state} after ${duration(durationSeconds * 1000)}${missing}${caveat}`,
    warnings: warningsOf(summary).map(warningText),
  };
}
