// Puts changes into words and rows. The terminal, Markdown, the report and the console all show these.

import type { Change, Regression, Summary } from "../core/summary-type.ts";
import { counted, percent } from "./format.ts";
import { baseName, thresholdValue } from "./metrics.ts";
import { select, type Selection } from "./selection.ts";

/** Names a figure, as in `search p(95)`. */
export function figureName({ metric, statistic }: Pick<Change, "metric" | "statistic">): string {
  const [, base, tag, name] = /^(\w+)\{(name|check|group):(.*)\}$/s.exec(metric) ?? [];
  if (base === "http_req_duration" && tag === "name") return `${name} ${statistic}`;
  if (base === "http_req_failed" && tag === "name") return `${name} failures`;
  if (base === "checks" && tag === "check") return `check "${name}" ${statistic}`;
  if (base === "group_duration" && tag === "group") return `group ${name!.replace(/^::/, "")} ${statistic}`;
  return `${metric} ${statistic}`;
}

function valueText({ metric, statistic }: Regression, value: number): string {
  return statistic === "failures" ? percent(value) : thresholdValue(metric, statistic, value);
}

export const isOfFailures = ({ metric, statistic }: Pick<Change, "metric" | "statistic">): boolean =>
  statistic === "failures" || baseName(metric) === "http_req_failed";

/** Formats the size of a change in whole percent, or with two digits if its noise reaches ten percentage points. */
export function sizeText(change: number, noise: number | null = null): string {
  const size = 100 * Math.abs(change);
  // Whole percent would show a small change as none, and a large fall as a fall to nothing.
  if (size < 0.5) return `${Number(size.toPrecision(1))}%`;
  if (change > -1 && change <= -0.995) return `${Math.floor(10 * size) / 10}%`;
  const isRough = noise === null || noise * (1 + change) >= 0.1;
  return `${isRough ? Number(Math.round(size).toPrecision(2)) : Math.round(size)}%`;
}

const signOf = (value: number): string => (value < 0 ? "-" : "+");

export function signedText({ change, noise }: Pick<Regression, "change" | "noise">): string {
  return change === null ? "-" : signOf(change) + sizeText(change, noise);
}

/** Describes a change, as in `search p(95) went from 100ms to 125ms (+25%)`. */
export function changeText(one: Regression, name = figureName(one), verb = "went"): string {
  const size = one.change === null ? "" : ` (${signedText(one)})`;
  return `${name} ${verb} from ${valueText(one, one.before)} to ${valueText(one, one.after)}${size}`;
}

export const CHANGE_COLUMNS = ["figure", "before", "after", "change", "range", "verdict"] as const;

/** A share of failures often rises from 0, so it changes by percentage points. */
function extentOf(one: Change): Record<"change" | "range", string> {
  const { before, after, noise } = one;
  const points = (value: number): string => signOf(value - before) + percent(Math.abs(value - before)).slice(0, -1);
  if (isOfFailures(one))
    return { change: `${points(after)} points`, range: one.range?.map(points).join(" to ") ?? "-" };
  // A comparison from before 0.11 has only the noise, which is a factor in both directions.
  const range = one.range ?? (noise === null ? [] : [after / (1 + noise), after * (1 + noise)]);
  const ends = range.map((value) => signedText({ change: value / before - 1, noise }));
  return { change: signedText(one), range: ends.join(" to ") || "-" };
}

export type Tone = "good" | "bad" | "";

export function changeRow(one: Change): Record<(typeof CHANGE_COLUMNS)[number], string> & { tone: Tone } {
  const { before, after, isChance, isWorse } = one;
  const row = { figure: figureName(one), before: valueText(one, before), after: valueText(one, after) };
  if (before === after) return { ...row, change: "-", range: "-", verdict: "same", tone: "" };
  const verdict = isChance === false ? (isWorse ? "worse" : "better") : isChance ? "within noise" : "too few samples";
  return { ...row, ...extentOf(one), verdict, tone: isChance !== false ? "" : isWorse ? "bad" : "good" };
}

export function changeCells(one: Change): string[] {
  const row = changeRow(one);
  return CHANGE_COLUMNS.map((column) => row[column]);
}

export const sizeOf = ({ change }: Regression): number => Math.abs(change ?? Number.MAX_VALUE);

/** Selects the figures that are worse, those of the whole run, and those that changed most. */
export function selectChanges(changes: readonly Change[], limit: number): Selection<Change> {
  const ifWorse = (one: Change): number => (one.isWorse && one.isChance === false ? sizeOf(one) : 0);
  return select(changes, limit, ifWorse, (one) => Number(!isOfPart(one)), sizeOf);
}

export const isJudged = ({ isChance }: Change): boolean => isChance !== null;

/** Counts the figures that have too few samples. No table lists them. */
export function unjudgedTexts(changes: readonly Change[] = []): string[] {
  const count = changes.length - changes.filter(isJudged).length;
  return count === 0 ? [] : [`${counted(count, "figure")} had too few samples to be judged`];
}

/** A change smaller than this is not reported as an answer, however significant it is. */
const MIN_CHANGE = 0.05;

export const isClear = (one: Change): boolean => one.isChance === false && sizeOf(one) >= MIN_CHANGE;

export const isOfPart = ({ metric }: Regression): boolean => metric.includes("{");

/** The figures of the whole run in plain words. People ask about them in this order. */
const PLAIN_NAMES = new Map([
  ["http_req_failed rate", "failed requests"],
  ["iterations failures", "failed iterations"],
  ["checks failures", "failed checks"],
  ["http_req_duration p(95)", "p(95)"],
  ["http_req_duration med", "the median"],
  ["http_req_duration p(99)", "p(99)"],
  ["http_reqs rate", "the request rate"],
]);

/** Compares the sizes of changes by their factors, so that a halving counts like a doubling. */
export const weightOf = ({ before, after }: Pick<Change, "before" | "after">): number =>
  before === after ? 0 : Math.min(Number.MAX_VALUE, Math.abs(Math.log(after / before)));

/** Sorts the figures of the whole run to the front, and the others by the size of their change. */
export function byInterest(changes: readonly Change[]): Change[] {
  const keys = [...PLAIN_NAMES.keys()];
  const rankOf = (one: Change): number => keys.indexOf(figureName(one)) + 1 || keys.length + 1 + Number(isOfPart(one));
  return changes.toSorted((a, b) => rankOf(a) - rankOf(b) || weightOf(b) - weightOf(a));
}

/** Describes a change in plain words, as in `p(95) fell from 7.2s to 500ms (-93%)`. */
export function plainText(one: Change): string {
  const name = PLAIN_NAMES.get(figureName(one)) ?? figureName(one);
  if (one.before === one.after) return `${name} stayed at ${valueText(one, one.after)}`;
  return changeText(isOfFailures(one) ? { ...one, change: null } : one, name, one.after > one.before ? "rose" : "fell");
}

export function medianChangeOf({ baseline }: Summary, endpoint: string): Change | undefined {
  const wanted = `http_req_duration{name:${endpoint}}`;
  return baseline?.changes?.find(({ metric, statistic }) => metric === wanted && statistic === "med");
}
