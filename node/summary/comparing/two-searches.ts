// Compares two breakpoint searches: which sustains more, by how much, and in which endpoints they differ.

import { readExpression } from "../../plan/syntax/thresholds.ts";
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
import { mean } from "./statistics.ts";

/** With fewer requests, an endpoint's p(95) is its slowest one. */
const MIN_REQUESTS = 20;
/** Endpoints are compared between steps whose loads differ by at most this factor. */
const MAX_LOAD_RATIO = 1.1;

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
    answer: answerOf(names, limits, UNITS[unit]),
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

function answerOf(names: Pair<string>, [before, after]: Pair<Measured>, unit: string): Answer {
  const isBetter = after.low >= before.high;
  if (!isBetter && before.low < after.high) {
    const amounts = `${amountText(after)} against ${amountText(before)} ${unit}`;
    if (before.high === Infinity || after.high === Infinity)
      return { tone: "warn", verdict: `It is not known whether ${whichOf(names)} sustains more`, evidence: amounts };
    const evidence = `it sustains ${amounts}, and the ranges of the limits overlap`;
    return { tone: "", verdict: verdictOf(names, "not clearly different from"), evidence };
  }
  const [strong, weak] = isBetter ? [after, before] : [before, after];
  // If a search has not found both ends of its limit, only the ends that face each other are known.
  const isBound = strong.high === Infinity || weak.sustained === 0;
  const [more, less] = isBound ? [strong.low, weak.high] : [strong.sustained, weak.sustained];
  const [least, most] = isBound ? ["at least ", "at most "] : ["", ""];
  const steps = more < 1.5 * less ? 100 : 10;
  // A bound is rounded to its safe side.
  const times = (isBound ? Math.floor : Math.round)((steps * more) / less + 1e-9) / steps;
  const part = Math.max(1, (isBound ? Math.ceil : Math.round)((100 * less) / more - 1e-9));
  const [ofStrong, ofWeak] = [least + loadText(more), most + loadText(less)];
  const evidence = isBetter
    ? `it sustains ${times === 1 ? "more" : `${least}${times} times as much`} (${ofStrong} against ${ofWeak} ${unit})`
    : `it sustains ${part === 100 ? "less" : `${most}${part}% as much`} (${ofWeak} against ${ofStrong} ${unit})`;
  const verdict = verdictOf(names, isBetter ? "better than" : "worse than");
  return { tone: isBetter ? "good" : "bad", verdict, evidence };
}

const whichOf = ([before, after]: Pair<string>): string => (before === after ? "it now" : `"${after}" or "${before}"`);

function amountText({ sustained, high }: Measured): string {
  if (high === Infinity) return `at least ${loadText(sustained)}`;
  return sustained === 0 ? `under ${loadText(high)}` : loadText(sustained);
}

function caveatsOf(searches: Pair<Search>, names: Pair<string>): string[] {
  const [a, b] = searches.map(endpointNames) as [Set<string>, Set<string>];
  const areOther = a.size > 0 && b.size > 0 ? a.isDisjointFrom(b) : searches[0].plan !== searches[1].plan;
  const [x, y] = searches.map(thresholdOf);
  return [
    ...(areOther ? ["the searches are of different tests"] : []),
    ...(x && y && x.text !== y.text ? [`the searches had different thresholds, ${x.text} and ${y.text}`] : []),
    ...searches.flatMap(({ partial, limitedBy }, i) => {
      const search = names[0] === names[1] ? `the search ${ROLES[i]}` : `the search of "${names[i]}"`;
      if (limitedBy === "target") return partial ? [`${search} was interrupted, so its limit is rough`] : [];
      return [
        `${search} ${limitedBy === null ? "ended before any step failed" : UNFINISHED[limitedBy]}, so its limit may be higher`,
      ];
    }),
  ];
}

function sideOf(search: Search, { low, high }: Measured, unit: string, i: number): Side {
  const range = high === Infinity ? `above ${loadText(low)}` : `between ${loadText(low)} and ${loadText(high)}`;
  const facts = `the limit is ${range} ${unit}, found in ${counted(search.steps.length, "step")}`;
  return { role: ROLES[i]!, name: nameOf(search), facts, warnings: [] };
}

interface Threshold {
  readonly field: "p50" | "p95" | "p99";
  readonly ms: number;
  readonly text: string;
}

/** Finds the threshold on response times. A file without `thresholds` has it only in the reason of a step that crossed it. */
function thresholdOf({ steps }: Search): Threshold | undefined {
  const texts = steps.flatMap(({ thresholds, reason = "" }) =>
    thresholds === undefined
      ? (/^http_req_duration (.+?) is /.exec(reason)?.[1] ?? [])
      : thresholds.flatMap(({ metric, expression }) => (metric === "http_req_duration" ? expression : [])),
  );
  const all = texts.flatMap((text): Threshold[] => {
    const read = readExpression(text, "http_req_duration");
    if (!read.ok) return [];
    const { aggregator, bound: ms } = read.value;
    const name = aggregator === "med" ? "p50" : typeof aggregator === "object" && `p${aggregator.percentile}`;
    const field = (["p50", "p95", "p99"] as const).find((one) => one === name);
    return field === undefined ? [] : [{ field, ms, text: `${field} under ${duration(ms)}` }];
  });
  return all.find(({ field }) => field === "p95") ?? all[0];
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

/** Compares the endpoints at the highest load that both searches have tried. */
function endpointsOf([before, after]: Pair<Measured>, unit: string): Pick<Comparison, "tables" | "leftOut"> {
  const pairs = before.steps
    .flatMap((a) => after.steps.map((b) => ({ a, b, gap: weightOf({ before: a.load, after: b.load }) })))
    .filter(({ gap }) => gap <= Math.log(MAX_LOAD_RATIO))
    .sort((x, y) => y.a.load - x.a.load || x.gap - y.gap);
  const { a, b } = pairs[0] ?? {};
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
  const shown = judged.sort((x, y) => gapOf(y) - gapOf(x) || weightOf(y) - weightOf(x)).slice(0, MAX_ENDPOINTS);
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
  const rest = names.size - judged.length;
  return {
    tables: [{ title: `${endpointsTitle(rows.length)}, at ${loadText(a.load)} ${unit}`, columns, rows }],
    leftOut: rest === 0 ? "" : `${counted(rest, "endpoint")} had too few requests to be compared`,
  };
}
