// Checks a simulated run against its guarantees. Each check finds the worst value and compares it with the bound.

import { DEFAULTS } from "../../node/plan/defaults.ts";
import { plannedVus } from "../../node/plan/schedule/vu-ids.ts";
import type { Plan } from "../../node/plan/types.ts";
import type { Target } from "../agent/target.ts";
import { VU_ITERATION_MS } from "../agent/threads.ts";
import type { PhaseShell } from "../scenarios/phase-shell.ts";
import type { Mark, Guarantee, GuaranteeName } from "../scenarios/scenario.ts";
import { EPOCH_MS, type World } from "../world/world.ts";
import { eachOnce, maxNumber } from "./once.ts";
import { phaseViolations } from "./phases.ts";
import { minAverage, type Meter, SAMPLE_MS, type Series, maxAverage } from "./rate-meter.ts";
import { differenceFromRecorded } from "./recorded-results.ts";
import type { SummaryReply } from "./summary-queries.ts";
import type { ViewWatch } from "./view-watch.ts";
import { vuFindings } from "./vus.ts";
import { zoneShares } from "./zones.ts";

const ALMOST_ALL = 0.99;
/** Shares are multiples of 2^-32, so a sum of many shares may differ from 1 by a rounding error up to this size. */
const ROUNDING = 1e-6;
const SECOND_MS = 1000;
const SECOND_SAMPLES = SECOND_MS / SAMPLE_MS;
/** The "never more" guarantee allows the offered rate to exceed the planned rate by this fraction. */
const MAX_EXCESS = 0.05;
/**
 * The checks ignore this margin at the start and end of the load, because agents' clocks differ by some milliseconds.
 */
const EDGE_MS = 100;
/**
 * A lease may end a few milliseconds before its share does. Lapses shorter than this are left to the "seamless" check.
 */
const LAPSE_SAMPLES = 50 / SAMPLE_MS;

/** The result of checking one guarantee. Its field names, including `promise`, appear in the output of `sim --json`. */
export interface Finding {
  readonly promise: GuaranteeName;
  readonly held: boolean;
  /** The worst measured value, or null if there was nothing to measure. */
  readonly worst: number | null;
  readonly bound: number;
  readonly unit: "x" | "ms" | "";
  readonly detail: string;
}

/** The samples of one plan's load, with its planned start and end in milliseconds since the simulation began. */
export interface Load {
  readonly series: Series;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Everything that was observed during a simulated run. */
export interface Observations {
  readonly world: World;
  readonly meter: Meter;
  readonly plan: Plan;
  readonly loads: readonly Load[];
  /** The highest planned rate in arrivals per second, including any scaling of the run. */
  readonly rate: number;
  /** The simulated target, or null if only shares were simulated. */
  readonly target: Target | null;
  /** The total number of arrivals in the plan. */
  readonly planned: number;
  /** True if the iterations use CPU time, so that they can overload a thread. */
  readonly isComputing: boolean;
  readonly views: ViewWatch;
  readonly marks: readonly Mark[];
  readonly stopAtMs: number | null;
  /** Returns true if the agent with this index was reachable when the run was stopped. */
  readonly wasReachable: (agent: number) => boolean;
  readonly falseLosses: number;
  /** The summaries returned by the agents that were still running at the end. */
  readonly replies: readonly SummaryReply[];
  /** The ids of the runs that the publish requests returned. */
  readonly runs: readonly string[];
  /** How long each publish request took, or Infinity if it got no reply. */
  readonly publishMs: readonly number[];
  /** This is present if the plan has files, a setup and a teardown. */
  readonly phases?: PhaseShell;
}

type CheckResult = Omit<Finding, "promise">;

type Check<P extends GuaranteeName> = (
  guarantee: Extract<Guarantee, { readonly name: P }>,
  observed: Observations,
) => CheckResult;

const CHECKS: { readonly [P in GuaranteeName]: Check<P> } = {
  "never more": neverMore,
  "never twice": ({ isExcepted }, { target }) => {
    if (target === null) return NOT_COUNTED;
    const detail = `${target.duplicates} sent twice`;
    return isExcepted ? { ...NOT_COUNTED, detail } : none(target.duplicates, detail);
  },
  "once again": onceAgain,
  "takes over": takesOver,
  recovers,
  seamless,
  newcomers,
  stops,
  conserves,
  "vu time": vuTime,
  "runs or refuses": runsOrRefuses,
  "same summary": sameSummary,
  answers,
  "one view": oneView,
  "no forks": (_, { views }) =>
    none(views.forks.length, "forks", views.forks[0] && `view ${views.forks[0].number} twice`),
  "no false stops": falseStops,
  "no false losses": ({ except = 0 }, { falseLosses }) =>
    none(Math.max(0, falseLosses - except), "live agents were reported lost"),
  phases: (guarantee, observed) => {
    const violations = phaseViolations(guarantee, observed.phases!, observed);
    return none(violations.length, violations.join("; "));
  },
  "each once": ({ missing: most, onlyOfKilled }, { target, runs, replies, planned, world }) => {
    if (target === null) return NOT_COUNTED;
    const abandoned = world.agents.reduce((sum, { engine }) => sum + engine.abandoned, 0);
    const bound = onlyOfKilled ? Math.min(most, abandoned / planned) : most;
    const { missing, faults } = eachOnce({ target, run: runs[0] ?? "", replies }, planned);
    return {
      held: missing <= bound && faults.length === 0,
      worst: missing,
      bound,
      unit: "x",
      detail: faults.join("; "),
    };
  },
  "small numbers": (_, { target, runs, replies, world }) => {
    if (target === null) return NOT_COUNTED;
    const { highest: worst, duplicates } = target;
    const bound = maxNumber({ target, run: runs[0] ?? "", replies }, world.agents.length);
    return { held: worst < bound && duplicates === 0, worst, bound, unit: "", detail: `${duplicates} sent twice` };
  },
  "zone shares": ({ lost }, observed) => {
    const { worst, faults } = zoneShares(observed, lost);
    const bound = 1 + MAX_EXCESS;
    return { held: worst <= bound && faults.length === 0, worst, bound, unit: "x", detail: faults.join("; ") };
  },
  "one at a time": ({ idleMs: bound }, { target, plan, loads: [load] }) => {
    const vus = plannedVus(plan.scenarios[0]!.executor);
    const { twice, idleMs } = vuFindings(target!, vus, EPOCH_MS + load!.fromMs, EPOCH_MS + load!.untilMs);
    return { held: twice === 0 && idleMs <= bound, worst: idleMs, bound, unit: "ms", detail: `${twice} VUs ran twice` };
  },
  sends: ({ atLeast }, { target, planned, runs }) => {
    const sent = target!.distinct(runs[0] ?? "");
    const detail = `${sent} of ${planned} were sent`;
    return { held: sent >= atLeast * planned, worst: 1 - sent / planned, bound: 1 - atLeast, unit: "x", detail };
  },
  "one run": (_, { runs }) => ({
    ...none(new Set(runs).size, `runs: ${runs.join(" ")}`),
    held: new Set(runs).size === 1,
    bound: 1,
  }),
};

export function checkGuarantees(guarantees: readonly Guarantee[], observed: Observations): Finding[] {
  return guarantees.map((guarantee) => {
    const check = CHECKS[guarantee.name] as Check<GuaranteeName>;
    return { promise: guarantee.name, ...check(guarantee as never, observed) };
  });
}

function none(count: number, what: string, example = ""): CheckResult {
  return {
    held: count === 0,
    worst: count,
    bound: 0,
    unit: "",
    detail: count === 0 ? "" : `${what} ${example}`.trim(),
  };
}

function neverMore({ atMost }: Extract<Guarantee, { name: "never more" }>, observed: Observations): CheckResult {
  let worst = 0;
  let peak = 0;
  for (const { series } of observed.loads) {
    worst = Math.max(worst, maxAverage(series.offered, SECOND_MS).value);
    for (const offered of series.offered) peak = Math.max(peak, offered);
  }
  let detail = `peak ${peak.toFixed(3)}`;
  const { executor } = observed.plan.scenarios[0]!;
  if (observed.target !== null && !("curve" in executor)) {
    // VUs have no rate, and one that was interrupted starts again at once. They send too much only if one runs twice.
    const { twice } = vuFindings(observed.target, plannedVus(executor), 0, 0);
    if (twice > 0) return none(twice, "VUs ran twice");
  } else if (observed.target !== null && observed.loads.length === 1) {
    // A one-second window can hold one arrival more than the rate, depending on where the window starts.
    const counted = Math.max(0, observed.target.worstSecond() - 1) / observed.rate;
    detail += `, counted by the target ${counted.toFixed(3)}`;
    worst = Math.max(worst, counted - overdueAllowed(observed));
  }
  return { held: worst <= atMost + ROUNDING, worst, bound: atMost, unit: "x", detail };
}

/** Returns the seconds of the rate that may be added to a second, because agents stalled or waited for their lease. */
function overdueAllowed({ marks, loads, isComputing }: Observations): number {
  const pausesMs = marks.flatMap(({ kind, atMs }) =>
    kind === "pause"
      ? [(marks.find((later) => later.kind === "resume" && later.atMs > atMs)?.atMs ?? Infinity) - atMs]
      : [],
  );
  const isShortOfCpu = isComputing || marks.some(({ kind }) => kind === "starve" || kind === "saturate");
  const lapsedMs = SAMPLE_MS * loads[0]!.series.lapsed.filter((agents) => agents > 0).length;
  return Math.min(DEFAULTS.lateLimitMs, isShortOfCpu ? Infinity : Math.max(0, ...pausesMs) + lapsedMs) / SECOND_MS;
}

function onceAgain(
  { after, withinMs }: Extract<Guarantee, { name: "once again" }>,
  { loads, marks }: Observations,
): CheckResult {
  let worst: number | null = null;
  for (const { series, untilMs } of loads) {
    for (const { kind, atMs } of marks) {
      if (kind !== after) continue;
      const offered = series.offered.slice(series.indexOf(atMs), series.indexOf(untilMs));
      worst = Math.max(worst ?? 0, SAMPLE_MS * (offered.findLastIndex((part) => part > 1 + MAX_EXCESS) + 1));
    }
  }
  return { held: worst !== null && worst <= withinMs, worst, bound: withinMs, unit: "ms", detail: "" };
}

/**
 * Returns the time from `markMs` until the offered rate stays at 99 % or more, or Infinity if it is still low at
 * `untilMs`.
 */
function recoveryMs({ series, untilMs: toMs }: Load, markMs: number, untilMs: number): number {
  const { offered } = series;
  const end = series.indexOf(Math.min(untilMs, toMs - EDGE_MS));
  const begin = series.indexOf(markMs);
  let lastBad = -1;
  let missing = 0;
  for (let i = begin; i < end; i++) {
    missing += Math.max(0, 1 - offered[i]!);
    if (i - SECOND_SAMPLES >= begin) missing -= Math.max(0, 1 - offered[i - SECOND_SAMPLES]!);
    // Clock differences cause a dip of a few milliseconds at a handoff. A dip counts only if it costs a second more
    // than 1 %.
    if (offered[i]! < ALMOST_ALL && missing > (1 - ALMOST_ALL) * SECOND_SAMPLES) lastBad = i;
  }
  if (lastBad < 0) return 0;
  return lastBad === end - 1 ? Number.POSITIVE_INFINITY : series.timeOf(lastBad + 1) - markMs;
}

function takesOver(
  { after, withinMs }: Extract<Guarantee, { name: "takes over" }>,
  observed: Observations,
): CheckResult {
  let worst = -1;
  let at = 0;
  for (const load of observed.loads) {
    for (const mark of observed.marks) {
      if (!after.includes(mark.kind) || mark.atMs >= load.untilMs) continue;
      const nextMs = Math.min(
        load.untilMs,
        ...observed.marks.filter((one) => one.atMs > mark.atMs).map((one) => one.atMs),
      );
      // A fault that happened before the load is measured from the start of the load.
      const tookMs = recoveryMs(load, Math.max(mark.atMs, load.fromMs), nextMs);
      // The next fault came before the deadline, so this takeover cannot be evaluated.
      if (tookMs === Number.POSITIVE_INFINITY && nextMs - mark.atMs <= withinMs) continue;
      if (tookMs > worst) {
        worst = tookMs;
        at = mark.atMs - load.fromMs;
      }
    }
  }
  const detail = worst > 0 ? `after ${(at / 1000).toFixed(1)} s` : "";
  return { held: worst <= withinMs, worst: worst < 0 ? null : worst, bound: withinMs, unit: "ms", detail };
}

function recovers({ withinMs }: Extract<Guarantee, { name: "recovers" }>, { loads, marks }: Observations): CheckResult {
  const lastMs = Math.max(...marks.map(({ atMs }) => atMs));
  const worst = Math.max(...loads.map((load) => recoveryMs(load, Math.max(lastMs, load.fromMs), load.untilMs)));
  return { held: worst <= withinMs, worst, bound: withinMs, unit: "ms", detail: "" };
}

function seamless(
  { within, fromS = 0 }: Extract<Guarantee, { name: "seamless" }>,
  { loads }: Observations,
): CheckResult {
  let worst = 0;
  let detail = "";
  for (const { series, fromMs, untilMs } of loads) {
    const firstMs = fromMs + Math.max(EDGE_MS, 1000 * fromS);
    const samples = series.offered.slice(series.indexOf(firstMs), series.indexOf(untilMs - EDGE_MS));
    const [max, min] = [maxAverage(samples, SECOND_MS), minAverage(samples, SECOND_MS)];
    for (const { value, index } of [max, min]) {
      if (Math.abs(value - 1) <= worst) continue;
      worst = Math.abs(value - 1);
      detail = `${value.toFixed(4)} at ${(fromS + (index * SAMPLE_MS) / 1000).toFixed(1)} s`;
    }
  }
  return { held: worst <= within + ROUNDING, worst, bound: within, unit: "x", detail };
}

function newcomers({ withinMs }: Extract<Guarantee, { name: "newcomers" }>, observed: Observations): CheckResult {
  let worst: number | null = null;
  let idle = 0;
  const { fromMs, untilMs } = observed.loads[0]!;
  for (const agent of observed.world.agents) {
    const isChecked = agent.startedAtMs >= fromMs && agent.startedAtMs + withinMs < untilMs && agent.isRunning;
    if (!isChecked) continue;
    const tookMs = observed.meter.carriedAtMs(agent.index) - agent.startedAtMs;
    if (tookMs === Number.POSITIVE_INFINITY) idle++;
    worst = Math.max(worst ?? 0, tookMs);
  }
  return {
    held: (worst ?? 0) <= withinMs,
    worst,
    bound: withinMs,
    unit: "ms",
    detail: idle === 0 ? "" : `${idle} never carried load`,
  };
}

function stops(guarantee: Extract<Guarantee, { name: "stops" }>, observed: Observations): CheckResult {
  const { withinMs, isolatedMs } = guarantee;
  const bound = withinMs;
  if (observed.stopAtMs === null)
    return { held: false, worst: null, bound, unit: "ms", detail: "the run was not stopped" };
  let connected = 0;
  let isolated = 0;
  for (const [agent, lastMs] of observed.meter.lastOfferedMs()) {
    const tookMs = lastMs - observed.stopAtMs;
    if (observed.wasReachable(agent)) connected = Math.max(connected, tookMs);
    else isolated = Math.max(isolated, tookMs);
  }
  // An iteration that takes time can send requests for as long as it runs.
  for (const { toMs } of [...(observed.world.target?.periods.values() ?? [])].flat())
    connected = Math.max(connected, Math.round(toMs - EPOCH_MS - observed.stopAtMs));
  const held = connected <= withinMs && isolated <= isolatedMs;
  return {
    held,
    worst: connected,
    bound,
    unit: "ms",
    detail: `isolated ${Math.max(0, isolated)} ms, bound ${isolatedMs}`,
  };
}

const NOT_COUNTED = {
  held: true,
  worst: null,
  bound: 0,
  unit: "",
  detail: "not counted in a swarm of this size",
} as const;

function conserves(_: unknown, { target, planned, replies, runs }: Observations): CheckResult {
  if (target === null) return NOT_COUNTED;
  const missing = planned - target.distinct(runs[0] ?? "");
  const { started = 0, scheduled = 0 } = replies[0]?.summary?.iterations ?? {};
  // An arrival that one agent has sent and another has dropped would fail a run of which nothing is missing.
  const misreported = Math.abs(started - target.timesMs.length) + Math.max(0, scheduled - planned);
  const wrong = target.duplicates + missing + misreported;
  return none(wrong, `${missing} never sent, ${target.duplicates} sent twice, ${misreported} misreported`);
}

function vuTime({ within }: Extract<Guarantee, { name: "vu time" }>, observed: Observations): CheckResult {
  const { target, planned, replies, runs } = observed;
  if (target === null) return NOT_COUNTED;
  const secondsOf = (iterations: number): number => (iterations * VU_ITERATION_MS) / 1000;
  // A hit stands for a whole iteration, unless a ramp or the end of the run has interrupted that iteration.
  const missed = planned - target.distinct(runs[0] ?? "") + Math.round(target.cutShortMs / VU_ITERATION_MS);
  const errors = replies.map(({ summary }) => {
    if (summary?.vuTime === undefined) return Number.POSITIVE_INFINITY;
    const { plannedSeconds, lostSeconds } = summary.vuTime;
    const expected = missed + target.timesMs.length - summary.iterations.started;
    if (expected === 0 && lostSeconds > 0) return Number.POSITIVE_INFINITY;
    const offSeconds = [lostSeconds - secondsOf(expected), plannedSeconds - secondsOf(planned)];
    return Math.max(...offSeconds.map(Math.abs)) / secondsOf(planned);
  });
  const worst = Math.max(...errors);
  const lost = replies[0]?.summary?.vuTime?.lostSeconds;
  const detail = `the target missed ${secondsOf(missed)} of ${secondsOf(planned)} VU-seconds, reported as lost ${lost}`;
  return { held: worst <= within, worst, bound: within, unit: "x", detail };
}

function runsOrRefuses(
  { withinMs }: Extract<Guarantee, { name: "runs or refuses" }>,
  observed: Observations,
): CheckResult {
  const { target, planned, publishMs, runs } = observed;
  const worst = Math.max(...publishMs);
  const missing = target === null ? 0 : planned - target.distinct(runs[0] ?? "");
  const detail = `${publishMs.length - runs.length} refusals, then ${missing} of ${planned} never sent`;
  return { held: worst <= withinMs && missing === 0, worst, bound: withinMs, unit: "ms", detail };
}

function sameSummary(_: unknown, { replies, world, phases }: Observations): CheckResult {
  const texts = new Set(replies.map(({ summary }) => JSON.stringify(summary)));
  const silent = replies.filter(({ summary }) => summary === null).length;
  const differing = Math.max(0, texts.size - 1) + silent;
  const summary = differing === 0 ? replies[0]?.summary : null;
  // An agent that refuses a run or only runs its setup reports on it although its engine records nothing.
  const withoutLoad = [
    ...(phases?.refusing ?? []),
    ...(phases?.attempts ?? []).filter(({ endedMs }) => endedMs !== null).map(({ agent }) => agent),
  ].filter((agent) => !phases!.assigned.has(agent));
  const difference = summary ? differenceFromRecorded(summary, world.agents, withoutLoad.length) : null;
  if (difference !== null) return none(1, `the summary differs from the reports: ${difference}`);
  return none(differing, `${texts.size} different summaries of ${replies.length}, ${silent} without a reply`);
}

/**
 * Checks the time and coverage of summaries. A crashed agent may be missing, since it may not have replicated a report.
 */
function answers(guarantee: Extract<Guarantee, { name: "answers" }>, { replies, world }: Observations): CheckResult {
  const { withinMs, without = 0, withoutPart = 0 } = guarantee;
  const crashed = world.agents.filter(({ state }) => state === "crashed" || state === "unplugged").length;
  const worst = Math.max(0, ...replies.map(({ tookMs }) => tookMs));
  const missing = Math.max(
    0,
    ...replies.map(({ summary }) => (summary === null ? 0 : summary.agents.planned - summary.agents.reported)),
  );
  const detail = missing > 0 ? `results of ${missing} agents missing, ${crashed} crashed` : `asked: ${replies.length}`;
  const max = crashed + Math.max(without, withoutPart * world.agents.length);
  return { held: worst <= withinMs && missing <= max, worst, bound: withinMs, unit: "ms", detail };
}

function oneView({ withinMs }: Extract<Guarantee, { name: "one view" }>, { views, marks }: Observations): CheckResult {
  const last = Math.max(0, ...marks.map((mark) => mark.atMs));
  const worst = views.settledAfterMs(last);
  const detail =
    worst === Number.POSITIVE_INFINITY ? "no agreement by the end" : (views.transitions.at(-1)?.text ?? "");
  return { held: worst <= withinMs, worst, bound: withinMs, unit: "ms", detail };
}

function falseStops(_: unknown, { loads }: Observations): CheckResult {
  let agents = 0;
  for (const { series, fromMs, untilMs } of loads) {
    const lapsed = series.lapsed.slice(series.indexOf(fromMs + SECOND_MS), series.indexOf(untilMs));
    for (let i = LAPSE_SAMPLES; i <= lapsed.length; i++) {
      agents = Math.max(agents, Math.min(...lapsed.slice(i - LAPSE_SAMPLES, i)));
    }
  }
  return none(agents, "agents at once without a lease");
}
