// Says what a run has cost its agents, and how many agents a load needs at that cost.

import type { Summary } from "../core/summary-type.ts";
import { counted } from "./format.ts";

/** Agents are sized to use this part of their CPU. With more, iterations wait for each other and start late. */
export const MAX_CPU_FRACTION = 0.8;
/** A shorter run measures mostly its own start, so only its JSON has the cost. */
export const MIN_MEASURED_SECONDS = 15;
/** The cost at a low rate says little about a load that is more than this many times as high. */
const MAX_ROOM = 10;

type Cores = NonNullable<Summary["generator"]["cores"]>;

/** Returns the cores that one agent has for load. A main thread that is busy for a while takes at most half. */
export function loadCoresOf({ base, available }: Cores): number {
  return Math.max(MAX_CPU_FRACTION * available - base, (MAX_CPU_FRACTION * available) / 2);
}

export function isSaturated(cores: Cores): boolean {
  return cores.load > loadCoresOf(cores);
}

/** Returns the cost, and either the room that was left or the agents that the test needs. It may be empty. */
export function costTexts({ generator, series, durationSeconds }: Summary): string[] {
  const { cpuMsPerIteration, memoryMb, cores } = generator;
  if (cores === undefined || durationSeconds < MIN_MEASURED_SECONDS) return [];
  const short = (value: number): number => Number(value.toPrecision(2));
  const agents = Math.max(1, ...series.map((point) => point.agents));
  const plannedCores = ((cpuMsPerIteration ?? 0) * Math.max(0, ...series.map(({ target }) => target))) / 1000;
  // VUs have no planned rate, and they send less when they wait for a core, so their need is only a lower bound.
  const needed = Math.max(plannedCores, cores.load * agents) / loadCoresOf(cores);
  const room = agents / needed > MAX_ROOM ? `over ${MAX_ROOM}` : `about ${short(agents / needed)}`;
  const cpu = cpuMsPerIteration === undefined ? "" : `${short(cpuMsPerIteration)}ms of CPU per iteration, `;
  return [
    `${cpu}${memoryMb} MB per agent`,
    needed <= agents
      ? `there was CPU for ${room} times this load`
      : `the test needs ${plannedCores > 0 ? "about" : "at least"} ${counted(Math.ceil(needed), "agent")} of this size`,
  ];
}
