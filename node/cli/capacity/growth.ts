// Decides how many agents a running test needs soon, from what it costs now and from its plan.

import type { Summary } from "../../core/summary-type.ts";
import { earliestStartMs, withStarts } from "../../plan/schedule/sequence.ts";
import type { Plan } from "../../plan/types.ts";
import { mean } from "../../summary/comparing/statistics.ts";
import { IDLE_CORES, isSaturated, loadCoresOf, MAX_ROOM, maxUsefulAgents } from "../../summary/judging/cost.ts";
import { completePoints } from "../../summary/rendering/timeline.ts";
import { peakRate } from "./demand.ts";
import { maxVusPerAgent, MIN_MEASURED_VUS } from "./measured.ts";

/** The present load is the mean of this many seconds. */
const WINDOW_SECONDS = 5;
/** Joining and compiling raise the cost for this long, so each new agent would call for another. */
const SETTLING_SECONDS = 25;
/** A test that starts less of its planned iterations is held back by its agents or by its target. */
const MIN_STARTED_FRACTION = 0.9;
/** Agents are added above this part of their memory. They shed load from 0.75. */
const MAX_MEMORY_FRACTION = 0.55;
/** Growing for memory makes room for this many times the present VUs. */
const VU_MARGIN = 1.25;

export interface Wanted {
  readonly agents: number;
  readonly resource: "CPU" | "memory";
}

/** Returns the agents of this size that the load of the next `leadMs` needs, or 0 while the cost is unknown. */
export function agentsWanted(
  plan: Plan,
  summary: Summary,
  size: Readonly<Record<"millicores" | "memoryMiB", number>>,
  leadMs: number,
): Wanted {
  const { current, generator, scenarios, durationSeconds, plannedSeconds = Infinity } = summary;
  const points = completePoints(summary).slice(-WINDOW_SECONDS);
  // An agent that joins in the last seconds would take its share with cold code, and leave no time to make up for that.
  const isEnding = plannedSeconds - durationSeconds < SETTLING_SECONDS;
  if (current === undefined || generator.cores === undefined || points.length === 0 || isEnding)
    return { agents: 0, resource: "CPU" };
  const started = mean(points.map((point) => point.started));
  const due = mean(points.map((point) => point.target));
  // A pod may use more than it has reserved, but only while its node has CPU to spare.
  const cores = { ...generator.cores, available: Math.min(generator.cores.available, size.millicores / 1000) };
  const isSettling = summary.series.some(({ t, joined }) => joined && durationSeconds - t < SETTLING_SECONDS);
  if (isSettling && !isSaturated(cores)) return { agents: 0, resource: "CPU" };
  const iterationMs = (name: string): number => scenarios[name]?.iteration_duration.avg || 1000;
  const timed = timedBy(summary, plan);
  const planned = mean(points.map(({ t }) => peakRate(timed, iterationMs, 1000 * t + 500, 0)));
  const rise = planned === 0 ? 1 : peakRate(timed, iterationMs, 1000 * durationSeconds, leadMs) / planned;
  // A CPU limit makes agents late before they use all of it.
  const isBusy = isSaturated(cores) || points.some((point) => point.generator === "bottleneck");
  // If it is the target that holds the load back, more agents would send no more.
  const isHeldBack = started < MIN_STARTED_FRACTION * due && !isBusy;
  const hasOnlyRates = plan.scenarios.every(({ executor }) => "curve" in executor);
  const rate = isHeldBack ? started : hasOnlyRates ? due : Math.max(started, due);
  const { cpuMsPerIteration, memoryMb = 0 } = generator;
  const nowCores = cpuMsPerIteration === undefined ? cores.load * current.agents : (cpuMsPerIteration * rate) / 1000;
  // If the idle cost were taken to rise with the load, each new agent would call for more.
  const risingCores = Math.max(0, nowCores - IDLE_CORES * Math.ceil(cores.available) * current.agents);
  const neededCores = nowCores + (isHeldBack ? 0 : risingCores * (Math.min(rise, MAX_ROOM) - 1));
  // An agent without a VU sends nothing.
  const vus = mean(points.map((point) => point.vus ?? 0));
  const useful = due > 0 ? maxUsefulAgents(summary, cores.available) : vus * rise;
  const forCpu = Math.ceil(Math.min(neededCores / loadCoresOf(cores), useful));
  // A process keeps its memory when VUs leave, so the most memory is compared with the most VUs that an agent had.
  const excess = (memoryMb * 1e6) / (MAX_MEMORY_FRACTION * size.memoryMiB * 2 ** 20);
  const mostVus = maxVusPerAgent(summary);
  const forMemory = excess < 1 || mostVus < MIN_MEASURED_VUS ? 0 : Math.ceil((VU_MARGIN * vus * excess) / mostVus);
  return forMemory > forCpu ? { agents: forMemory, resource: "memory" } : { agents: forCpu, resource: "CPU" };
}

/** A scenario that still waits for others is taken to start as soon as it can, so that its agents are there in time. */
function timedBy({ scenarios, durationSeconds }: Summary, plan: Plan): Plan {
  const starts = plan.scenarios.map((scenario) => {
    const agreedS = scenarios[scenario.name]?.startSeconds;
    return agreedS === undefined ? Math.max(1000 * durationSeconds, earliestStartMs(scenario)) : 1000 * agreedS;
  });
  return withStarts(plan, starts);
}

/** Returns true if a plan reaches over half of its highest load within `withinMs`. */
export function startsNearPeak(plan: Plan, withinMs: number): boolean {
  return 2 * peakRate(plan, () => 1000, 0, withinMs) > peakRate(plan, () => 1000, 0, Infinity);
}
