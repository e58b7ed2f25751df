// Converts Artillery's phases to an arrival rate.

import { durationMsOf } from "../plan/names.ts";
import { type Values, durationText, listOf, mapOf, numberOf } from "../plan/values.ts";
import type { Place } from "./notes.ts";
import { type Environment, refuseSetting, setting } from "./templates.ts";

export interface Load {
  /** The keys of the plan's scenario that define its executor. */
  readonly executor: Values;
  /** The number of users in the whole run, or null if it depends on a variable that is not set yet. */
  readonly users: number | null;
}

/** A number, or a template such as `{{ env.RATE }}` that the plan fills in later. */
type Amount = number | string;

interface Phase {
  readonly durationMs: Amount;
  readonly from: Amount;
  readonly to: Amount;
  readonly count: number | null;
  readonly maxVUs: Amount | null;
  readonly isPoisson?: boolean;
}

const KEYS = ["name", "duration", "pause", "arrivalRate", "arrivalCount", "rampTo", "maxVusers", "mode"];
/** Artillery runs a single user if a file has no phases. */
const ONE_USER = { duration: 1, arrivalCount: 1 };
const VARIABLE = /^\{\{ env\.\w+ \}\}$/;

export function loadOf(config: Values, env: Environment, configAt: Place): Load {
  const at = configAt.below("phases");
  const written = config["phases"] === undefined ? [ONE_USER] : listOf(config["phases"]);
  const phases = written.map((each, i) => phaseOf({ mode: config["mode"], ...mapOf(setting(each, env)) }, at.below(i)));
  const isKnown = phases.every(({ durationMs, from, to }) => [durationMs, from, to].every(Number.isFinite));
  const total = (sum: number, { durationMs, from, to }: Phase): number =>
    sum + ((+from + +to) / 2) * (+durationMs / 1000);
  const users = isKnown ? Math.round(phases.reduce(total, 0) * 1e6) / 1e6 : null;
  if (users === 0 && !at.notes.some(({ isRefusal }) => isRefusal)) at.refuse("must start at least one user");
  return { executor: at.gives(executorOf(phases)), users };
}

function phaseOf(phase: Values, at: Place): Phase {
  at.noteOthers(phase, KEYS);
  const read = (key: string, parse: (value: unknown) => number | null, wanted: string): Amount => {
    const value = parse(phase[key]);
    if (value !== null && value >= 0) return value;
    // A phase with `arrivalCount` may not use a template, because its rate (count / duration) must be computed now.
    if (VARIABLE.test(String(phase[key])) && phase["arrivalCount"] === undefined) return String(phase[key]);
    refuseSetting(phase[key], wanted, at.below(key));
    return 0;
  };
  const amount = (key: string): Amount | null => (phase[key] === undefined ? null : read(key, numberOf, "a number"));
  const isPause = phase["pause"] !== undefined;
  const durationMs = read(isPause ? "pause" : "duration", durationMsOf, "seconds or a duration such as 5m");
  if (isPause) return { durationMs, from: 0, to: 0, count: null, maxVUs: null };
  const [count, rate, rampTo, maxVUs] = ["arrivalCount", "arrivalRate", "rampTo", "maxVusers"].map(amount);
  if (count === null && rate === null) at.refuse("needs arrivalRate, arrivalCount or pause");
  // Artillery ignores `mode` unless the phase has a constant `arrivalRate`.
  const isPoisson = phase["mode"] === "poisson" && rampTo === null;
  if (count === null)
    return { durationMs, from: rate ?? 0, to: rampTo ?? rate ?? 0, count, maxVUs: maxVUs ?? null, isPoisson };
  const even = durationMs === 0 ? 0 : (Number(count) * 1000) / Number(durationMs);
  return { durationMs, from: even, to: even, count: Number(count), maxVUs: maxVUs ?? null };
}

function executorOf(phases: readonly Phase[]): Values {
  const text = (ms: Amount): string => (typeof ms === "number" ? durationText(ms) : `${ms}s`);
  const limits = new Set(phases.filter(({ from, to }) => from !== 0 || to !== 0).map(({ maxVUs }) => maxVUs));
  const shared = limits.size === 1 && !limits.has(null) ? { maxVUs: [...limits][0] } : {};
  const [only] = phases;
  if (phases.length === 1 && only!.from === only!.to && !only!.isPoisson) {
    const duration = text(only!.durationMs);
    const isWhole = only!.count === null || Number.isInteger(only!.from);
    const rate = isWhole ? { rate: only!.from } : { rate: only!.count, timeUnit: duration };
    return { executor: "constant-arrival-rate", ...rate, duration, ...shared };
  }
  // A stage of zero duration makes the rate jump to the phase's starting rate.
  const stages = phases.flatMap(({ durationMs, from, to, maxVUs, isPoisson }, i) => [
    ...(i === 0 || phases[i - 1]!.to === from ? [] : [{ duration: "0s", target: from }]),
    {
      duration: text(durationMs),
      target: to,
      ...(limits.size > 1 && maxVUs ? { maxVUs } : {}),
      ...(isPoisson && { arrivals: "poisson" }),
    },
  ]);
  return { executor: "ramping-arrival-rate", startRate: only?.from ?? 0, stages, ...shared };
}
