// Keeps per-second counts of a long run's latest seconds. The run's regular intervals are too wide for live figures.

import { packed } from "../../metrics/packed-sketch.ts";
import { type Interval, nonZero, RECENT_SECONDS } from "../../metrics/results.ts";
import type { GeneratorVerdict } from "../../metrics/self-diagnosis.ts";
import { differenceOf, EMPTY_SKETCH, type SketchData } from "../../metrics/sketch.ts";
import {
  INTERVAL_DROPPED,
  INTERVAL_FAILED,
  INTERVAL_FIELDS,
  INTERVAL_REQUESTS,
  INTERVAL_STARTED,
  INTERVAL_VU_MS,
} from "./arena-layout.ts";
import { type Arena, type IntervalCounts, sumCounts } from "./arena.ts";

/** The VU time that a thread had counted up to a swarm time. */
interface Metered {
  readonly ranMs: number;
  readonly untilMs: number;
}

export class RecentSeconds {
  readonly #startAtMs: number;
  #seconds: Interval[] = [];
  #counts = sumCounts([]);
  #durations = EMPTY_SKETCH;
  readonly #metered = new Map<Arena, Metered>();

  constructor(startAtMs: number) {
    this.#startAtMs = startAtMs;
  }

  get all(): readonly Interval[] {
    return this.#seconds;
  }

  /** Records the counts of the second that contains `atMs`. `durations` holds all request durations of the run so far. */
  add(arenas: readonly Arena[], durations: SketchData, verdict: GeneratorVerdict, atMs: number): void {
    const index = Math.floor((atMs - this.#startAtMs) / 1000);
    const previous = this.#seconds.at(-1)?.index ?? index - 1;
    if (index <= previous) return;
    const total = (field: number): number => arenas.reduce((sum, arena) => sum + totalOf(arena, field), 0);
    const counts = {
      started: total(INTERVAL_STARTED),
      dropped: total(INTERVAL_DROPPED),
      requests: total(INTERVAL_REQUESTS),
      failed: total(INTERVAL_FAILED),
    };
    // If a stall has skipped some seconds, spread the counts evenly over them.
    const length = index - previous;
    const share = (field: keyof IntervalCounts): number =>
      Math.max(0, Math.round((counts[field] - this.#counts[field]) / length));
    const inFlight = arenas.reduce((sum, arena) => sum + arena.inFlight(), 0);
    const vus = arenas.reduce((sum, arena) => sum + this.#meanVus(arena, atMs), 0);
    const second = {
      started: share("started"),
      dropped: share("dropped"),
      requests: share("requests"),
      failed: share("failed"),
      duration: packed(differenceOf(durations, this.#durations)),
      judged: 1,
      strained: Number(verdict === "strained"),
      bottleneck: Number(verdict === "bottleneck"),
      agents: Number(share("started") > 0),
      ...nonZero({ vuMs: Math.round(vus * 1000), vus: inFlight }),
    };
    const added = Array.from({ length: Math.min(length, RECENT_SECONDS) }, (_, i) => ({
      ...second,
      index: index - i,
    })).reverse();
    this.#seconds = [...this.#seconds, ...added].slice(-RECENT_SECONDS);
    this.#counts = counts;
    this.#durations = durations;
  }

  /** Returns the mean number of VUs since the last call. It divides by the measured period, which is not exactly 1 s. */
  #meanVus(arena: Arena, atMs: number): number {
    const { scenarios } = arena.shape;
    const ranMs = totalOf(arena, INTERVAL_VU_MS);
    const untilMs = Math.max(...Array.from({ length: scenarios }, (_, i) => arena.meteredUntilMs(i))) || atMs;
    const before = this.#metered.get(arena) ?? { ranMs: 0, untilMs: Math.max(this.#startAtMs, atMs - 1000) };
    this.#metered.set(arena, { ranMs, untilMs });
    return untilMs > before.untilMs ? (ranMs - before.ranMs) / (untilMs - before.untilMs) : 0;
  }
}

function totalOf(arena: Arena, field: number): number {
  const numbers = arena.intervalNumbers();
  let total = 0;
  for (let at = field; at < numbers.length; at += INTERVAL_FIELDS) total += numbers[at]!;
  return total;
}
