// Compares two breakpoint searches: which sustains more, by how much, and in which endpoints they differ.

import { signedText, weightOf } from "../change-view.ts";
import type { ChartProps, Line } from "../chart.ts";
import { counted, duration, percent } from "../format.ts";
import { runName } from "../run-name.ts";
import type { Search } from "../search-schema.ts";
import {
  type Answer,
  COLOURS,
  type Comparison,
  endpointsTitle,
  legendOf,
  MAX_ENDPOINTS,
  type Pair,
  ROLES,
  type Side,
  titleOf,
  verdictOf,
} from "./answer.ts";
import { withoutOrigin } from "./same-test.ts";
import { commonUnitOf, loadText, type Measured, measured, UNITS } from "./search-loads.ts";
import { areOfSameTest, differentThresholds, type Threshold, thresholdOf } from "./search-terms.ts";
import { mean } from "./statistics.ts";

/** With fewer requests, an endpoint's p(95) is its slowest one. */
const MIN_REQUESTS = 20;
/** Steps are compared if their loads differ by at most this factor. */
const MAX_LOAD_RATIO = 1.02;
/** If the higher load passed and the lower one failed, the gap can only understate the difference, so it may be wider. */
const MAX_LOAD_RATIO_IF_PASSED = 1.1;
/** An endpoint has changed if its p(95) has by this factor, or its failures have. */
const MIN_CHANGE = 1.1;
/** A search that reaches its precision has a range within this factor, margins included. */
const MAX_NARROW_RATIO = 1.2;

const UNFINISHED = {
  generator: "ended at the generator's limit",
  "max-vus": "ran out of VUs",
  "max-rate": "passed its highest load",
} as const;

/** The comparison with the figures of its answer, which `compare --json` prints. */
export type SearchComparison = Comparison & { readonly unit: string; readonly limits: Pair<Measured> };

/** @throws LoadswarmError USAGE if the searches have no unit in common */
export function compareSearches(searches: Pair<Search>): SearchComparison {
  const unit = commonUnitOf(searches);
  const limits = [measured(searches[0], unit), measured(searches[1], unit)] as const;
  const names = [nameOf(searches[0]), nameOf(searches[1])] as const;
  return {
    title: titleOf(names),
    answer: answerOf(searches, names, limits, UNITS[unit]),
    caveats: caveatsOf(searches, names),
    sides: searches.map((one, i) => sideOf(one, limits[i]!, UNITS[unit], i)),
    charts: chartsOf(searches, limits, legendOf(names), UNITS[unit]),
    ...endpointsOf(limits, UNITS[unit]),
    moved: [],
    unit,
    limits,
  };
}

const endpointNames = ({ steps }: Search): Set<string> =>
  new Set(steps.flatMap(({ endpoints = {} }) => Object.keys(endpoints).map(withoutOrigin)));

/** A search does not store its target, so any test with one endpoint is named like a bare URL. */
function nameOf(search: Search): string {
  const [first, second] = endpointNames(search);
  return runName({ ...search, ...(first && second === undefined && { request: first.replace(/\?.*/s, "") }) });
}

function answerOf(searches: Pair<Search>, names: Pair<string>, limits: Pair<Measured>, unit: string): Answer {
  const [before, after] = limits;
  const amounts = `${amountText(after)} against ${amountText(before)} ${unit}`;
  if (!areOfSameTest(searches))
    return { tone: "warn", verdict: verdictOf(names, "another test than"), evidence: `it sustains ${amounts}` };
  const thresholds = differentThresholds(searches);
  if (thresholds !== null) {
    const own = [1, 0].flatMap((i) => (thresholds[i] ? `only ${searchName(names, i)} had ${thresholds[i]}` : []));
    const evidence = `it sustains ${amounts}, but ${own.join(", and ")}`;
    return { tone: "warn", verdict: verdictOf(names, "judged by other thresholds than"), evidence };
  }
  if (searches.every(({ sustainedRate, limitedBy }) => sustainedRate === 0 && limitedBy === "target")) {
    const verdict = "Neither search found a limit, because even the lowest load failed";
    return { tone: "warn", verdict, evidence: commonStepText(names, limits, unit) ?? amounts };
  }
  if (after.low >= before.high || before.low >= after.high) return rankingOf(names, limits, unit);
  if (before.high === Infinity || after.high === Infinity)
    return { tone: "warn", verdict: `It is not known whether ${whichOf(names)} sustains more`, evidence: amounts };
  const evidence = `it sustains ${amounts}, and the ranges of the limits overlap`;
  return { tone: "", verdict: verdictOf(names, "not clearly different from"), evidence };
}

function commonStepText(names: Pair<string>, limits: Pair<Measured>, unit: string): string | null {
  const pair = commonStepsOf(limits);
  if (pair === undefined) return null;
  const [a, b] = pair;
  const failures = `${percent(b.failedFraction)} failures against ${percent(a.failedFraction)}`;
  const who = names[0] === names[1] ? "it now" : `"${names[1]}"`;
  return `at ${loadsText(pair)} ${unit}, ${who} had ${failures}, and a p(95) of ${duration(b.p95)} against ${duration(a.p95)}`;
}

/** Ranks two limits whose ranges do not overlap. */
function rankingOf(names: Pair<string>, [before, after]: Pair<Measured>, unit: string): Answer {
  const isBetter = after.low >= before.high;
  const [strong, weak] = isBetter ? [after, before] : [before, after];
  // A wide range proves only the distance between the ends that face each other.
  const isBound = !isNarrow(strong) || !isNarrow(weak);
  const [more, less] = isBound ? [strong.low, weak.high] : [strong.sustained, weak.sustained];
  const [least, most] = isBound ? ["at least ", "at most "] : ["", ""];
  const steps = more < 1.5 * less ? 100 : 10;
  // A bound is rounded to its safe side.
  const times = (isBound ? Math.floor : Math.round)((steps * more) / less + 1e-9) / steps;
  const part = Math.max(1, (isBound ? Math.ceil : Math.round)((100 * less) / more - 1e-9));
  const amounts = [after, before].map(isBound ? rangeText : amountText).join(" against ");
  const gain = times === 1 ? "more" : `${least}${times} times as much`;
  const loss = part === 100 ? "less" : `${most}${part}% as much`;
  const evidence = `it sustains ${isBetter ? gain : loss} (${amounts} ${unit})`;
  const verdict = verdictOf(names, isBetter ? "better than" : "worse than");
  return { tone: isBetter ? "good" : "bad", verdict, evidence };
}

const searchName = (names: Pair<string>, i: number): string =>
  names[0] === names[1] ? `the search ${ROLES[i]}` : `the search of "${names[i]}"`;

const whichOf = ([before, after]: Pair<string>): string => (before === after ? "it now" : `"${after}" or "${before}"`);

const isNarrow = ({ low, high }: Measured): boolean => high <= MAX_NARROW_RATIO * low;
const amountText = (limit: Measured): string => (isNarrow(limit) ? loadText(limit.sustained) : rangeText(limit));

function rangeText({ low, high }: Measured): string {
  if (high === Infinity) return `at least ${loadText(low)}`;
  return low === 0 ? `under ${loadText(high)}` : `${loadText(low)} to ${loadText(high)}`;
}

function caveatsOf(searches: Pair<Search>, names: Pair<string>): string[] {
  return searches.flatMap(({ partial, endedBy, limitedBy }, i) => {
    const search = searchName(names, i);
    const causes = [
      ...(partial ? [endedBy === "error" ? "ended with an error" : "was interrupted"] : []),
      ...(limitedBy === null || limitedBy === "target" ? [] : [UNFINISHED[limitedBy]]),
    ];
    if (limitedBy === "target") return partial ? [`${search} ${causes[0]}, so its limit is rough`] : [];
    return [`${search} ${causes.join(" and ") || "ended before any step failed"}, so its limit may be higher`];
  });
}

function sideOf(search: Search, { low, high }: Measured, unit: string, i: number): Side {
  const range = high === Infinity ? `above ${loadText(low)}` : `between ${loadText(low)} and ${loadText(high)}`;
  const facts = `the limit is ${range} ${unit}, found in ${counted(search.steps.length, "step")}`;
  return { role: ROLES[i]!, name: nameOf(search), facts, warnings: [] };
}

function chartsOf(searches: Pair<Search>, limits: Pair<Measured>, names: Pair<string>, unit: string): ChartProps[] {
  const thresholds = searches.flatMap((one) => thresholdOf(one) ?? []);
  const field = thresholds.at(-1)?.field ?? "p95";
  const atS = [...new Set(limits.flatMap(({ steps }) => steps.map(({ load }) => load)))].sort((a, b) => a - b);
  const curves = (figure: Threshold["field"] | "failedFraction"): Line[] =>
    limits.map(({ steps }, i) => {
      const byLoad = Map.groupBy(steps, ({ load }) => load);
      const values = atS.map((at) => (byLoad.has(at) ? mean(byLoad.get(at)!.map((step) => step[figure])) : null));
      return { name: names[i]!, colour: COLOURS[i]!, isSparse: true, values };
    });
  const levels = [...new Set(thresholds.flatMap((one) => (one.field === field ? one.ms : [])))].map((ms): Line => {
    return { name: `threshold of ${duration(ms)}`, colour: "red", isDashed: true, values: atS.map(() => ms) };
  });
  const marks = limits
    .map(({ sustained }, i) => {
      const text = `${names[i]} sustained ${loadText(sustained)} ${unit}`;
      return { atS: sustained, label: loadText(sustained), text, colour: COLOURS[i]! };
    })
    .sort((a, b) => a.atS - b.atS);
  const axis = { atS, marks, formatLoad: loadText };
  const failures = { ...axis, title: `Failures against ${unit}`, lines: curves("failedFraction"), format: percent };
  return [
    {
      ...axis,
      title: `Response time, ${field}, against ${unit}`,
      lines: [...curves(field), ...levels],
      format: duration,
    },
    ...(failures.lines.some(({ values }) => values.some(Boolean)) ? [failures] : []),
  ];
}

type Step = Measured["steps"][number];

/**
 * Picks a step of each search, at the highest common load that one of the targets sustains, because two saturated targets
 * look alike. If neither sustains any, it picks the lowest.
 */
function commonStepsOf([before, after]: Pair<Measured>): Pair<Step> | undefined {
  const gapOf = ([a, b]: Pair<Step>): number => weightOf({ before: a.load, after: b.load });
  const isFair = (pair: Pair<Step>): boolean => {
    const [lower, higher] = pair.toSorted((a, b) => a.load - b.load);
    return gapOf(pair) <= Math.log(higher!.passed && !lower!.passed ? MAX_LOAD_RATIO_IF_PASSED : MAX_LOAD_RATIO);
  };
  const pairs = before.steps
    .flatMap((a) => after.steps.map((b): Pair<Step> => [a, b]))
    .filter(isFair)
    .sort((x, y) => y[0].load - x[0].load || gapOf(x) - gapOf(y));
  return pairs.find((pair) => pair.some(({ passed }) => passed)) ?? pairs.at(-1);
}

const loadsText = (pair: Pair<Step>): string => [...new Set(pair.map(({ load }) => loadText(load)))].join(" and ");

function endpointsOf(limits: Pair<Measured>, unit: string): Pick<Comparison, "tables" | "leftOut"> {
  const [a, b] = commonStepsOf(limits) ?? [];
  if (a?.endpoints === undefined || b?.endpoints === undefined) {
    const why = a === undefined ? "the searches tried no load in common" : "searches before 0.11 did not store them";
    return { tables: [], leftOut: `no endpoint could be compared, because ${why}` };
  }
  const [ofA, ofB] = [a.endpoints, b.endpoints].map(
    (all) => new Map(Object.entries(all).map(([name, one]) => [withoutOrigin(name), one])),
  );
  const names = new Set([...ofA!.keys(), ...ofB!.keys()]);
  const judged = [...names].flatMap((name) => {
    const [x, y] = [ofA!.get(name), ofB!.get(name)];
    if (!x?.p95 || !y?.p95 || Math.min(x.requests, y.requests) < MIN_REQUESTS) return [];
    return [{ name, before: x.p95, after: y.p95, failed: [x, y].map(({ failed, requests }) => failed / requests) }];
  });
  const gapOf = ({ failed }: (typeof judged)[number]): number => Math.round(100 * Math.abs(failed[1]! - failed[0]!));
  const changed = judged.filter((one) => gapOf(one) > 0 || weightOf(one) >= Math.log(MIN_CHANGE));
  const shown = changed.sort((x, y) => gapOf(y) - gapOf(x) || weightOf(y) - weightOf(x)).slice(0, MAX_ENDPOINTS);
  const hasFailed = shown.some(({ failed }) => failed.some(Boolean));
  const rows = shown.map((one) => ({
    cells: [
      one.name,
      ...(hasFailed ? [one.failed.map(percent).join(" to ")] : []),
      ...[one.before, one.after].map(duration),
      signedText({ change: one.after / one.before - 1, noise: null }),
    ],
    tone: "" as const,
  }));
  const columns = ["endpoint", ...(hasFailed ? ["failed"] : []), "p(95) before", "p(95) after", "change"];
  const [rest, at] = [names.size - judged.length, `at ${loadsText([a, b])} ${unit}`];
  return {
    tables: rows.length === 0 ? [] : [{ title: `${endpointsTitle(rows.length)}, ${at}`, columns, rows }],
    leftOut: [
      ...(rows.length === 0 && judged.length > 0 ? [`no endpoint changed ${at}`] : []),
      ...(rest > 0 ? [`${counted(rest, "endpoint")} had too few requests to be compared`] : []),
    ].join("; "),
  };
}
