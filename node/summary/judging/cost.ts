// Says what a run has cost its agents, and how many agents a load needs at that cost.

import type { Summary } from "../../core/summary-type.ts";
import { counted } from "../format.ts";
import { isHeldUpByTarget } from "./happened.ts";

/** Agents are sized to use this part of their CPU. With more, iterations wait for each other and start late. */
const MAX_CPU_FRACTION = 0.7;
/** A shorter run measures mostly its own start, so only its JSON has the cost. */
export const MIN_MEASURED_SECONDS = 15;
/** The cost at a low rate says little about a load that is more than this many times as high. */
export const MAX_ROOM = 10;

/**
 * A load thread uses `IDLE_CORES` at any rate. Waking it for an iteration costs up to `WAKE_UP_MS`, until the iterations
 * are so many that they share their wake-ups. Then both together take `MAX_OVERHEAD_CORES`, and no longer rise.
 */
export const IDLE_CORES = 0.03;
const WAKE_UP_MS = 0.1;
const MAX_OVERHEAD_CORES = 0.12;
/** At most this part of a measured cost is taken for overhead, because a faster machine has less of it. */
const MAX_OVERHEAD_FRACTION = 0.5;

type Cores = NonNullable<Summary["generator"]["cores"]>;

/** Returns the cores that one agent has for load. A main thread that is busy for a while takes at most half. */
export function loadCoresOf({ base, available }: Cores): number {
  return MAX_CPU_FRACTION * Math.max(available - base, available / 2);
}

/** Estimates the part of an agent's `load` cores that would not rise with more iterations. */
export function overheadCoresOf({ load, available }: Cores, cpuMsPerIteration = Infinity): number {
  const threads = Math.ceil(available);
  const wakingCores = (load * WAKE_UP_MS) / cpuMsPerIteration;
  return Math.min(IDLE_CORES * threads + wakingCores, MAX_OVERHEAD_CORES * threads, MAX_OVERHEAD_FRACTION * load);
}

export function isSaturated(cores: Cores): boolean {
  return cores.load > loadCoresOf(cores);
}

/** Returns how many agents of `cores` each a script's `maxVUs` can keep busy, or Infinity. A VU uses at most one core. */
export function maxUsefulAgents({ scenarios, generator }: Summary, cores = generator.cores?.available ?? 1): number {
  const limits = Object.values(scenarios).map(({ maxVUs = Infinity }) => maxVUs);
  const vus = limits.reduce((sum, limit) => sum + limit, 0) || Infinity;
  return Math.ceil(vus / Math.max(1, Math.floor(cores)));
}

/** A scenario that starts less than this part of its iterations is behind. Brief stalls cost less. */
const MIN_STARTED_FRACTION = 0.95;

export function hasTooFewVus(summary: Summary): boolean {
  const agents = summary.current?.agents ?? Math.max(1, ...summary.series.map((point) => point.agents));
  // The spare VUs of a scenario that keeps up are of no use to one that does not.
  const behind = Object.entries(summary.scenarios).filter(
    ([, { iterations }]) => iterations.started < MIN_STARTED_FRACTION * iterations.scheduled,
  );
  const scenarios = behind.length > 0 ? Object.fromEntries(behind) : summary.scenarios;
  return maxUsefulAgents({ ...summary, scenarios }) <= agents;
}

/** Returns the cost, and either the room that was left or the agents that the test needs. It may be empty. */
export function costTexts(summary: Summary): string[] {
  const { generator, series, durationSeconds } = summary;
  const { cpuMsPerIteration, memoryMb, cores } = generator;
  if (cores === undefined || durationSeconds < MIN_MEASURED_SECONDS) return [];
  const short = (value: number): number => Number(value.toPrecision(2));
  const agents = Math.max(1, ...series.map((point) => point.agents));
  const isBusy = isSaturated(cores) || generator.verdict === "bottleneck";
  // Load that agents with CPU to spare did not start was held back by the target, and needs no more of them.
  const rates = series.map(({ target, started }) => (isBusy ? target : Math.min(target, started)));
  const plannedCores = ((cpuMsPerIteration ?? 0) * Math.max(0, ...rates)) / 1000;
  // VUs have no planned rate, and they send less when they wait for a core, so their need is only a lower bound.
  const needed = Math.max(plannedCores, cores.load * agents) / loadCoresOf(cores);
  const overhead = overheadCoresOf(cores, cpuMsPerIteration) / loadCoresOf(cores);
  const factor = (1 - overhead) / (needed / agents - overhead);
  const room = factor > MAX_ROOM ? `over ${MAX_ROOM}` : `about ${short(factor)}`;
  const cpu = cpuMsPerIteration === undefined ? "" : `${short(cpuMsPerIteration)}ms of CPU per iteration, `;
  const cost = `${cpu}${memoryMb} MB per agent`;
  // Agents do not measure Chromium, so they cannot say how much room is left.
  if (summary.browser !== undefined) return [`${cost}, without the browser`];
  // The cost of waiting for a silent target says nothing about the agents that the test needs.
  if (isHeldUpByTarget(summary)) return [cost];
  // Agents that were the limit had no room, even if other work on their machines kept their own use low. Nor
  // had agents whose own delays are in the results, or that had to wait for a core.
  const wasShort = generator.verdict === "bottleneck" || (generator.readDelay ?? generator.pauses) !== undefined;
  if (needed <= agents && (wasShort || summary.agents.shortOfCpu?.length)) return [cost];
  if (needed <= agents) return [cost, `there was CPU for ${room} times this load`];
  const size = `${plannedCores > 0 ? "about" : "at least"} ${counted(Math.ceil(needed), "agent")} of this size`;
  return [cost, `the test needs ${size}${Math.ceil(needed) > maxUsefulAgents(summary) ? ", and a higher maxVUs" : ""}`];
}
