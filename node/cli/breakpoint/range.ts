// Decides in which unit a search measures its load, and which loads it may try.

import { usageError } from "../../common/errors.ts";
import { isNearlyExact } from "../../loader/mix.ts";
import { isPaced, peakOf } from "../../loader/overrides.ts";
import { type Ceiling, ceilingText } from "../../plan/schedule/ceilings.ts";
import { lastScenariosOf } from "../../plan/schedule/sequence.ts";
import { scaledVus } from "../../plan/schedule/vu-time.ts";
import type { Plan } from "../../plan/types.ts";
import { toolOf } from "../tools.ts";

const DEFAULT_RATE = 50;
const DEFAULT_USERS = 10;
const DEFAULT_MAX_USERS = 10_000;

/** The unit of a search's loads. Without one, they are iterations per second. */
export type Unit = "users" | "factor";

interface Bound {
  readonly limit: number;
  /** The flag or the swarm's ceiling that has set the limit. */
  readonly by: string;
}

export interface Range {
  readonly unit?: Unit;
  readonly start: number;
  readonly max: number;
  /** Names what has set `max`, unless that is the usual flag of the unit. */
  readonly ceiling?: string | undefined;
  readonly maxSteps: number;
  /** The load of the test at its peak. A step multiplies every scenario by its own load divided by this. */
  readonly planned: number;
  /** The sum of the test's peak rates. */
  readonly rate: number;
  /** The peak of each scenario that keeps its users in a step. */
  readonly users: readonly number[];
  /** Bounds the iterations per second. It is absent for a tool that has no iterations. */
  readonly maxRate?: Bound;
}

type Flags = Record<"max-rate" | "max-steps", number> & Record<"factor" | "rate" | "vus" | "max-vus", number | null>;

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);
export const rounded = (load: number): number => Number(load.toPrecision(3));
export const maxFlagOf = (unit: Unit | undefined): string => (unit === "users" ? "--max-vus" : "--max-rate");

function termsOf(plan: Plan, flags: Flags): Pick<Range, "unit" | "planned" | "rate" | "users"> {
  const load = lastScenariosOf(plan);
  const rate = sum(load.filter(isPaced).map(({ executor }) => peakOf(executor)));
  const users = load.filter((one) => !isPaced(one)).map(({ executor }) => Math.max(1, peakOf(executor)));
  const wantsUsers = (flags.factor ?? flags.vus ?? flags["max-vus"]) !== null;
  if (hasOnlyUsers(plan)) return { unit: "users", planned: sum(users), rate: 0, users: [sum(users)] };
  if (users.length === 0) return { planned: rate, rate, users };
  if (rate > 0) return { unit: "factor", planned: 1, rate, users };
  // A single scenario has no mix to keep, and a rate finds a limit even if the target only slows down.
  if (load.length === 1 && !wantsUsers) return { planned: users[0]!, rate: users[0]!, users: [] };
  return { unit: "users", planned: sum(users), rate, users };
}

const hasOnlyUsers = (plan: Plan): boolean => toolOf(plan).hooks?.().withUsers !== undefined;

/** @throws LoadswarmError USAGE */
export function rangeOf(plan: Plan, flags: Flags, warn: (text: string) => void): Range {
  const terms = termsOf(plan, flags);
  const { unit, planned, rate, users } = terms;
  if (unit === undefined && (flags.vus ?? flags["max-vus"]) !== null)
    throw usageError("--vus and --max-vus are only for a test with users", "Use --rate and --max-rate.");
  if (unit === "users" && flags.rate !== null) warn("--rate is ignored, because the search raises the test's users");
  const starts = [
    ...(flags.factor === null ? [] : [{ by: "--factor", load: rounded(flags.factor * planned) }]),
    ...(flags.rate === null || rate === 0 ? [] : [{ by: "--rate", load: unit ? flags.rate / rate : flags.rate }]),
    ...(flags.vus === null ? [] : [{ by: "--vus", load: (flags.vus * planned) / sum(users) }]),
  ];
  if (starts.length > 1) throw usageError(`${starts[0]!.by} and ${starts[1]!.by} both set the first step`, "Give one.");
  const maxRate = { limit: flags["max-rate"], by: "--max-rate" };
  const maxVus = { limit: flags["max-vus"] ?? Math.max(DEFAULT_MAX_USERS, flags.vus ?? 0), by: "--max-vus" };
  const open = { ...terms, start: 0, max: Infinity, maxSteps: flags["max-steps"] };
  const range = withinVus(hasOnlyUsers(plan) ? open : withinRate(open, maxRate), maxVus);
  const [asked] = starts;
  const usual = unit === undefined ? DEFAULT_RATE : unit === "users" ? DEFAULT_USERS : 1;
  const bound = range.ceiling ?? maxFlagOf(unit);
  if (asked !== undefined && asked.load > range.max)
    throw usageError(`${bound} is below ${asked.by}`, `The search starts at ${asked.by} and goes up.`);
  const start = nearestLoad(range, asked?.load ?? Math.min(usual, range.max), 0, range.max);
  if (start === null)
    throw usageError(`${bound} is too low to keep the mix of the scenarios with whole users`, `Raise ${bound}.`);
  if (asked !== undefined && !isNearlyExact(start, asked.load))
    warn(`the search starts at ${rounded(start / asked.load)} times ${asked.by}, to keep the mix with whole users`);
  return { ...range, start };
}

function lowered(range: Range, max: number, by: string): Range {
  if (!(max < range.max)) return range;
  return { ...range, max: Math.max(range.start, max), ceiling: by === maxFlagOf(range.unit) ? undefined : by };
}

function withinRate(range: Range, maxRate: Bound): Range {
  const max = range.unit === undefined ? maxRate.limit : (maxRate.limit * range.planned) / range.rate;
  return maxRate.limit < (range.maxRate?.limit ?? Infinity) ? lowered({ ...range, maxRate }, max, maxRate.by) : range;
}

const withinVus = (range: Range, { limit, by }: Bound): Range =>
  lowered(range, (limit * range.planned) / sum(range.users), by);

/** Ends a search at the swarm's ceilings. A start above them stays, so that the swarm refuses it. */
export function withinCeilings(range: Range, ceilings: readonly Ceiling[]): Range {
  return ceilings.reduce((lowest, ceiling) => {
    const bound = { limit: ceiling.limit, by: ceilingText(ceiling) };
    if (ceiling.kind === "vus") return withinVus(lowest, bound);
    return ceiling.kind === "rate" && lowest.maxRate !== undefined ? withinRate(lowest, bound) : lowest;
  }, range);
}

/** Only a step shows how many iterations users start, and so at which load they would reach the highest rate. */
export function afterPass(range: Range, load: number, iterationsPerSecond: number): Range {
  if (range.unit === undefined || range.maxRate === undefined) return range;
  return lowered(range, load * Math.max(1, range.maxRate.limit / iterationsPerSecond), range.maxRate.by);
}

function keepsMix({ unit, planned, users }: Range, load: number): boolean {
  const wholes = users.map((peak) => scaledVus(peak, load / planned));
  if (unit === "users" && sum(wholes) !== load) return false;
  return wholes.every((whole, i) => isNearlyExact(whole, (users[i]! * load) / planned));
}

/** Returns the load nearest to `wanted`, above `low` and up to `high`, at which whole users keep the test's mix. */
export function nearestLoad(range: Range, wanted: number, low: number, high: number): number | null {
  if (range.unit === undefined) return wanted;
  const isUsable = (load: number): boolean => load > low && load <= high && keepsMix(range, load);
  if (isUsable(rounded(wanted))) return rounded(wanted);
  const perUser = range.planned / sum(range.users);
  const loadOf = (users: number): number => (range.unit === "users" ? users : rounded(users * perUser));
  const nearest = Math.round(Math.min(wanted, high) / perUser);
  for (let away = 0; loadOf(nearest - away) > low || loadOf(nearest + away) <= high; away++) {
    const found = [loadOf(nearest - away), loadOf(nearest + away)].find(isUsable);
    if (found !== undefined) return found;
  }
  return null;
}
