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
import { verdictOf as ownVerdictOf } from "../judging/verdict.ts";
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
import { compare, DOUBLING } from "./comparison.ts";
import { whySpoiled } from "./run-figures.ts";
import { hasAsMuchLoad, isSameLoad, loadText, sendsTheSame, withoutOrigin } from "./same-test.ts";

/** The table of the whole run has at most this many rows, which only a test's own metrics, groups and checks exceed. */
const MAX_FIGURES = 12;
const MAX_DETAILS = 100;
const VERDICT = CHANGE_COLUMNS.indexOf("verdict");

const endpointOf = ({ metric }: Change): string | undefined =>
  /^http_req_(?:duration|failed)\{name:(.*)\}$/s.exec(metric)?.[1];

/** The charts are left to the caller, since only pages have them. */
export function compareRuns(runs: Pair<Summary>): Omit<Comparison, "charts"> {
  const [before, after] = runs;
  const names = [runName(before), runName(after)] as const;
  const all = compare(before, after);
  // The only endpoint of a test has the figures of the whole run.
  const hasOneEndpoint = runs.every((one) => Object.keys(endpointsOf(one)).length === 1);
  const changes = all.filter((one) => !hasOneEndpoint || endpointOf(one) === undefined);
  const isOneRequest = hasOneEndpoint && sendsTheSame(before, after);
  const tableOf = (title: string, some: readonly Change[]): ComparisonTable => {
    return { title, columns: CHANGE_COLUMNS, rows: some.map((one) => rowOf(one, runs, all)) };
  };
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
    caveats: caveatsOf(runs, isOneRequest),
    sides: runs.map(sideOf),
    tables: [tableOf(endpointsTitle(shown.length), shown), tableOf("The whole run", whole.shown)],
    details: tableOf("Other figures", selectChanges(rest, MAX_DETAILS).shown),
    leftOut: [
      ...(moreChanged > 0 ? [`${counted(moreChanged, "more endpoint")} changed`] : []),
      ...(whole.leftOut > 0 ? [`${counted(whole.leftOut, "more figure")} changed less`] : []),
      ...unjudgedTexts(changes),
      ...(unshared > 0 && !isOneRequest ? [`${counted(unshared, "endpoint")} had no counterpart`] : []),
    ].join("; "),
    moved: judgeBy(after, { baselines: [before], ofNoise: [[before]] }, null).moved ?? [],
  };
}

const RELATIONS = {
  better: ["good", "better than"],
  worse: ["bad", "worse than"],
  mixed: ["warn", "partly better and partly worse than"],
  same: ["", "not clearly different from"],
  unsure: ["warn", "not clearly better than"],
  notPassed: ["warn", "not better than"],
  otherLoad: ["warn", "not comparable with"],
  otherTest: ["warn", "another test than"],
} as const;

interface Finding {
  readonly relation: keyof typeof RELATIONS;
  readonly evidence: string;
}

/** Starts from what the figures say, and takes back what the loads, the verdicts or the unjudged figures put in doubt. */
function answerOf(runs: Pair<Summary>, names: Pair<string>, changes: readonly Change[]): Answer {
  const [before, after] = runs;
  const telling = changes.filter((one) => !isSetRate(one, runs) && !isTimeOfFailures(one, changes));
  const found = findingOf(runs, telling);
  if (found === null) return { tone: "", verdict: "No answer", evidence: "the runs have no figure in common" };
  let { relation, evidence } = found;
  if (relation !== "otherTest") {
    const isDecided = relation === "better" || relation === "worse";
    if (isDecided && isHelpedByLoad(runs, relation === "worse")) relation = "otherLoad";
    const [hadPassed, hasPassed] = runs.map((one) => ownVerdictOf(one).word === "PASSED");
    if (hadPassed !== hasPassed && relation !== (hasPassed ? "better" : "worse")) {
      evidence += `${relation === "mixed" ? ";" : ", but"} only the run ${ROLES[Number(hasPassed)]} passed`;
      if (relation === "better") relation = "notPassed";
      if (relation === "worse") relation = "mixed";
    }
    const [rise] = byInterest(telling.filter((one) => !isJudged(one) && one.isWorse && weightOf(one) >= DOUBLING));
    if (rise !== undefined && relation !== "worse") {
      const text = rowName(plainText(rise), after);
      evidence += `${evidence.includes(text) ? "" : `; ${text}`}, with too few samples to be judged`;
      if (relation === "better") relation = "unsure";
    }
    if (!isSameLoad(before, after)) evidence += `; ${loadChangeText(runs)}`;
  }
  const [tone, phrase] = RELATIONS[relation];
  return { tone, verdict: verdictOf(names, phrase), evidence };
}

/** A rate that the test has set says nothing about the target. */
const isSetRate = (one: Change, runs: Pair<Summary>): boolean =>
  one.statistic === "rate" && !isOfFailures(one) && !isSameLoad(...runs);

/** Returns true if the run that did better had less load than the other. */
function isHelpedByLoad([before, after]: Pair<Summary>, isWorse: boolean): boolean {
  return !isSameLoad(before, after) && !(isWorse ? hasAsMuchLoad(before, after) : hasAsMuchLoad(after, before));
}

/** Returns the change in the failures of the requests whose time `one` is, if the faster run had clearly more of them. */
function failuresBehind({ metric, isWorse }: Change, changes: readonly Change[]): Change | undefined {
  if (!metric.startsWith("http_req_duration")) return undefined;
  const wanted = metric.replace("http_req_duration", "http_req_failed");
  return changes.find((one) => one.metric === wanted && isClear(one) && one.isWorse !== isWorse);
}

/** If most requests of the faster run failed, its times are those of errors. */
function isTimeOfFailures(one: Change, changes: readonly Change[]): boolean {
  const failures = failuresBehind(one, changes);
  return failures !== undefined && Math.max(failures.before, failures.after) > 0.5;
}

/** Returns the index of the run that had less load, or -1 if neither had clearly less. */
function lighterOf([before, after]: Pair<Summary>): number {
  const hasEnough = [hasAsMuchLoad(before, after), hasAsMuchLoad(after, before)];
  return hasEnough[0] === hasEnough[1] ? -1 : hasEnough.indexOf(false);
}

function loadChangeText(runs: Pair<Summary>): string {
  const [from, to] = runs.map(loadText);
  if (from === to) return `both loads were ${to} on average`;
  return `the load ${["rose", "fell"][lighterOf(runs)] ?? "went"} from ${from} to ${to}`;
}

function findingOf([before, after]: Pair<Summary>, changes: readonly Change[]): Finding | null {
  const ranked = byInterest(changes);
  const [worse, better] = [true, false].map((isWorse) => ranked.find((one) => isClear(one) && one.isWorse === isWorse));
  const textOf = (one: Change): string => rowName(plainText(one), after) + spreadText(one, changes);
  const time =
    ranked.find((one) => isJudged(one) && one.metric.endsWith("_duration")) ??
    ranked.find((one) => one.statistic === "med");
  const first = worse ?? better ?? time ?? ranked[0];
  if (first === undefined) return null;
  if (!sendsTheSame(before, after)) return { relation: "otherTest", evidence: textOf(first) };
  if (worse !== undefined && better !== undefined) {
    // Requests that fail are often fast, so shorter times do not make up for them.
    const isWorse = isOfFailures(worse) && !isOfFailures(better);
    const [lead, other] = isWorse ? [worse, better] : (byInterest([worse, better]) as [Change, Change]);
    return { relation: isWorse ? "worse" : "mixed", evidence: `${textOf(lead)}, but ${textOf(other)}` };
  }
  if (isClear(first)) {
    const also = isOfFailures(first) && time !== undefined && isClear(time) ? `, and ${textOf(time)}` : "";
    return { relation: first.isWorse ? "worse" : "better", evidence: textOf(first) + also };
  }
  const doubt = first.before === first.after || first.isChance === false ? "" : ", which may be chance";
  return { relation: "same", evidence: plainText(first) + doubt };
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

/** A row is neither better nor worse if the load or the failures may have caused its change. */
function rowOf(one: Change, runs: Pair<Summary>, changes: readonly Change[]): ComparisonTable["rows"][number] {
  const cells = changeCells(one).with(0, rowName(figureName(one), runs[1]));
  const { tone } = changeRow(one);
  if (tone === "") return { cells, tone };
  if (isSetRate(one, runs) || isHelpedByLoad(runs, one.isWorse))
    return { cells: cells.with(VERDICT, "other load"), tone: "" };
  const isOfErrors = one.isWorse ? isTimeOfFailures(one, changes) : failuresBehind(one, changes) !== undefined;
  return isOfErrors ? { cells: cells.with(VERDICT, "with failures"), tone: "" } : { cells, tone };
}

function caveatsOf(runs: Pair<Summary>, isOneRequest: boolean): string[] {
  const [before, after] = runs;
  const lighter = ROLES[lighterOf(runs)];
  const ofLoad = lighter === undefined ? "the two runs had different loads" : `the run ${lighter} had less load`;
  const [first, second] = runs.map((one) => withoutOrigin(Object.keys(endpointsOf(one))[0] ?? ""));
  return [
    ...(isSameLoad(before, after) ? [] : [ofLoad]),
    ...(isOneRequest && first !== second ? ["the two runs requested different URLs"] : []),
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
  const { word, reasons } = ownVerdictOf(summary);
  const verdict = word === "PASSED" ? word : `${word}: ${reasons[0]}`;
  return {
    role: ROLES[i]!,
    name: runName(summary),
    facts: `run ${run}, ${state} after ${duration(durationSeconds * 1000)}${missing}${caveat}; ${verdict}`,
    warnings: warningsOf(summary).map(warningText),
  };
}
