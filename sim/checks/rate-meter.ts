// Samples the fraction of each plan's rate that all agents together offer.

import type { World } from "../world/world.ts";

export const SAMPLE_MS = 10;

/** The samples of one plan, taken `SAMPLE_MS` apart. A value of 1 means the full planned rate. */
export class Series {
  readonly plan: string;
  /** The time of the first sample, in milliseconds since the simulation began. */
  readonly fromMs: number;
  readonly offered: number[] = [];
  /** For each sample, the number of agents that hold a share but may not offer it because their lease has ended. */
  readonly lapsed: number[] = [];

  constructor(plan: string, fromMs: number) {
    this.plan = plan;
    this.fromMs = fromMs;
  }

  /** Returns the index of the first sample at or after `elapsedMs`. */
  indexOf(elapsedMs: number): number {
    return Math.max(0, Math.min(this.offered.length, Math.ceil((elapsedMs - this.fromMs) / SAMPLE_MS)));
  }

  timeOf(index: number): number {
    return this.fromMs + index * SAMPLE_MS;
  }
}

/** The totals over all agents for one plan at one instant. */
interface Sum {
  offered: number;
  lapsed: number;
}

export class Meter {
  /** For each zone, the fraction of the rate that its agents offered in each sample. */
  readonly byZone = new Map<string, number[]>();
  readonly #world: World;
  readonly #series = new Map<string, Series>();
  readonly #sums = new Map<string, Sum>();
  /** When each agent first and last offered load, in milliseconds since the simulation began, by agent index. */
  readonly #firstMs: (number | undefined)[] = [];
  readonly #lastMs: (number | undefined)[] = [];
  #agent = 0;
  #zone: number[] | undefined;
  #nowMs = 0;
  /** The most recently used plan is cached, because the next lookup is nearly always for the same plan. */
  #plan = "";
  #sum: Sum | undefined;

  constructor(world: World) {
    this.#world = world;
  }

  get series(): Series[] {
    return [...this.#series.values()];
  }

  of(plan: string): Series | undefined {
    return this.#series.get(plan);
  }

  /** Returns the time at which an agent first offered load, or Infinity if it never did. */
  carriedAtMs(agent: number): number {
    return this.#firstMs[agent] ?? Number.POSITIVE_INFINITY;
  }

  /** Returns the index of each agent that has offered load, together with the last time at which it did. */
  lastOfferedMs(): [number, number][] {
    return [...this.#lastMs.entries()].flatMap(([agent, lastMs]) => (lastMs === undefined ? [] : [[agent, lastMs]]));
  }

  /** Starts sampling a plan at the current time. */
  watch(plan: string): void {
    if (this.#series.has(plan)) return;
    this.#series.set(plan, new Series(plan, this.#world.elapsedMs));
    this.#sums.set(plan, { offered: 0, lapsed: 0 });
    this.#plan = "";
    this.#sum = undefined;
  }

  sample(): void {
    for (const sum of this.#sums.values()) sum.offered = sum.lapsed = 0;
    for (const samples of this.byZone.values()) samples.push(0);
    this.#nowMs = this.#world.elapsedMs;
    for (const agent of this.#world.agents) {
      if (!agent.isRunning || agent.isFrozen) continue;
      this.#agent = agent.index;
      this.#zone = agent.zone === "" ? undefined : this.byZone.getOrInsert(agent.zone, [0]);
      agent.engine.shares(agent.clock.at(this.#nowMs), this.#take);
    }
    for (const [plan, series] of this.#series) {
      const { offered, lapsed } = this.#sums.get(plan)!;
      series.offered.push(offered);
      series.lapsed.push(lapsed);
    }
  }

  readonly #take = (plan: string, held: number, offered: number): void => {
    if (plan !== this.#plan) {
      this.#plan = plan;
      this.#sum = this.#sums.get(plan);
    }
    const sum = this.#sum;
    if (sum === undefined) return;
    sum.offered += offered;
    if (this.#zone !== undefined) this.#zone[this.#zone.length - 1]! += offered;
    if (offered > 0) {
      this.#firstMs[this.#agent] ??= this.#nowMs;
      this.#lastMs[this.#agent] = this.#nowMs;
    }
    if (held > 0 && offered === 0) sum.lapsed++;
  };
}

/** Returns the highest average over any sliding window of `widthMs`, and the index of that window's first sample. */
export function maxAverage(samples: readonly number[], widthMs: number): { value: number; index: number } {
  const width = Math.max(1, Math.round(widthMs / SAMPLE_MS));
  let sum = 0;
  let worst = { value: 0, index: 0 };
  for (let i = 0; i < samples.length; i++) {
    sum += samples[i]!;
    if (i >= width) sum -= samples[i - width]!;
    const value = sum / Math.min(width, i + 1);
    if (i >= width - 1 && value > worst.value) worst = { value, index: i - width + 1 };
  }
  return worst;
}

/** Returns the lowest average over any sliding window of `widthMs`, and the index of that window's first sample. */
export function minAverage(samples: readonly number[], widthMs: number): { value: number; index: number } {
  const { value, index } = maxAverage(
    samples.map((sample) => 1e6 - sample),
    widthMs,
  );
  return { value: 1e6 - value, index };
}
