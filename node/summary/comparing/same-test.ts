// Decides whether two runs are of the same test, and whether they had the same load.

import type { Summary } from "../../core/summary-type.ts";
import { counted } from "../format.ts";
import { requestOf } from "../run-name.ts";

/** Without `loadId`, two runs had the same load if their amounts differ by at most this factor, since peaks are sampled. */
const MAX_LOAD_RATIO = 1.1;
/** Mean loads that differ by less than this factor count as equal, since runs do not end at exactly the planned time. */
const MAX_MEAN_RATIO = 1.02;
/** With fewer points, the time series may have missed the peak of the VUs. */
const MIN_POINTS_FOR_PEAK = 3;

/** What is known of a scenario both from a plan and from a summary. `arrivals` is 0 unless it has an arrival rate. */
export interface ScenarioLoad {
  readonly executor: string;
  readonly loadId?: string | undefined;
  readonly arrivals: number;
}

export function scenarioLoadsOf({ scenarios }: Summary): ScenarioLoad[] {
  return Object.values(scenarios).map(({ executor, loadId, iterations }) => {
    return { executor, loadId, arrivals: executor.endsWith("-arrival-rate") ? iterations.scheduled : 0 };
  });
}

export function areSameScenarios(a: readonly ScenarioLoad[], b: readonly ScenarioLoad[]): boolean {
  const hasIds = [...a, ...b].every(({ loadId }) => loadId !== undefined);
  const [x, y] = [a, b].map((all) => all.map(({ executor, loadId }) => (hasIds ? loadId : executor)).sort());
  const arrivalsOf = (all: readonly ScenarioLoad[]): number => all.reduce((sum, { arrivals }) => sum + arrivals, 0);
  return x!.join() === y!.join() && (hasIds || areNear(arrivalsOf(a), arrivalsOf(b)));
}

export function isSameLoad(a: Summary, b: Summary): boolean {
  const changesOf = ({ changes = [], factor: own }: Summary): string =>
    [own, ...changes.map(({ factor, vus }) => vus ?? factor)].join();
  const [ofA, ofB] = [scenarioLoadsOf(a), scenarioLoadsOf(b)];
  if (!areSameScenarios(ofA, ofB) || changesOf(a) !== changesOf(b)) return false;
  if ([...ofA, ...ofB].every(({ loadId }) => loadId !== undefined)) return true;
  const amounts = amountsOf(b);
  return amountsOf(a).every((amount, i) => areNear(amount, amounts[i]!));
}

/** Returns the mean arrivals per second and the mean users of a run. Each is 0 if no scenario sets it. */
function meanLoadOf(summary: Summary): [rate: number, users: number] {
  const { durationSeconds, vuTime } = summary;
  const arrivals = scenarioLoadsOf(summary).reduce((sum, one) => sum + one.arrivals, 0);
  const users = (vuTime?.plannedSeconds ?? 0) / durationSeconds || (arrivals > 0 ? 0 : peakOf(summary, "vus"));
  return [arrivals / durationSeconds || 0, users];
}

/** Returns true if `a` had at least the load of `b`, on average and at its peak. Users and rates compare by their requests. */
export function hasAsMuchLoad(a: Summary, b: Summary): boolean {
  const [ofA, ofB] = [meanLoadOf(a), meanLoadOf(b)];
  const haveSameUnits = ofA.some(Boolean) && ofA.every((amount, i) => amount > 0 === ofB[i]! > 0);
  if (!haveSameUnits) return a.requests.rate * MAX_MEAN_RATIO >= b.requests.rate;
  return (["target", "plannedVUs"] as const).every((field, i) => {
    const [x, y] = [peakOf(a, field), peakOf(b, field)];
    return ofA[i]! * MAX_MEAN_RATIO >= ofB[i]! && (x >= y || areNear(x, y));
  });
}

/** Describes the mean load of a run, as in `50/s and 4 users`. */
export function loadText(summary: Summary): string {
  const rounded = (amount: number): number => Number(amount.toFixed(amount < 1 ? 3 : 1));
  const [rate, users] = meanLoadOf(summary).map(rounded) as [number, number];
  const parts = [...(rate > 0 ? [`${rate}/s`] : []), ...(users > 0 ? [counted(users, "user")] : [])];
  return parts.join(" and ") || `${rounded(summary.requests.rate)} requests/s`;
}

function peakOf({ series }: Summary, field: "target" | "plannedVUs" | "vus"): number {
  return series.reduce((max, point) => Math.max(max, point[field] ?? 0), 0);
}

/** Returns the numbers that show the load of a run in the summaries of earlier releases. */
function amountsOf(summary: Summary): number[] {
  const { series, scenarios, iterations, vuTime } = summary;
  const isFixed = Object.values(scenarios).every(({ executor }) => executor.endsWith("-iterations"));
  if (isFixed) return [iterations.scheduled, series.length < MIN_POINTS_FOR_PEAK ? 0 : peakOf(summary, "vus")];
  return [peakOf(summary, "target"), peakOf(summary, "plannedVUs"), vuTime?.plannedSeconds ?? 0];
}

/** 0 stands for an amount that is unknown, such as the VUs in a summary of 0.1.0. */
function areNear(x: number, y: number): boolean {
  return x === 0 || y === 0 || Math.max(x / y, y / x) <= MAX_LOAD_RATIO;
}

/**
 * Tells apart tests that have the same name, such as two files called script.js. A test may be moved, edited or aimed
 * at a new host, so two of three must agree: its file, its target and its requests. If a run does not say from which
 * file it came, the requests decide.
 */
export function isSameTest(a: Summary, b: Summary): boolean {
  if (a.plan !== b.plan) return false;
  const hasSameRequests = sendsTheSame(a, b);
  const [x, y] = [a.baseline?.source, b.baseline?.source];
  if (x === undefined || y === undefined) return hasSameRequests;
  const hasSameFile = x.some((hash) => y.includes(hash));
  const hasSameTarget = a.targets?.some((target) => b.targets?.includes(target)) ?? b.targets === undefined;
  return [hasSameFile, hasSameTarget, hasSameRequests].filter(Boolean).length >= 2;
}

/** Returns true if two runs had the same method and path, or else most of their requests, whatever their hosts. */
export function sendsTheSame(a: Summary, b: Summary): boolean {
  const [x, y] = [requestOf(a), requestOf(b)];
  if (x !== null && y !== null) return x === y;
  const [ofA, ofB] = [subjectsOf(a), subjectsOf(b)];
  return ofA.intersection(ofB).size > Math.min(ofA.size, ofB.size) / 2 || ofA.size + ofB.size === 0;
}

/** Returns the names of a run's steps without their hosts, queries and ids. Without steps, it uses what else has a name. */
function subjectsOf({ steps, checks, groups = [] }: Summary): Set<string> {
  const names = Object.keys(steps).map(subjectOf);
  return new Set(names.length > 0 ? names : [...Object.keys(checks), ...groups]);
}

export function subjectOf(name: string): string {
  return withoutOrigin(name)
    .replace(/\?.*/s, "")
    .replace(/\/[\w-]*\d[\w-]*/g, "/0");
}

/** A script's requests are named by their URLs, which change with the host that is tested. */
export function withoutOrigin(name: string): string {
  return name.replace(/\b[a-z]{2,8}:\/\/[^/?}]*/, "");
}
