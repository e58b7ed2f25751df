// Measures the CPU time and the memory that a run costs this agent, and adds them to the run's reports.

import { availableParallelism } from "node:os";
import { residentBytes } from "../common/own-memory.ts";
import type { LoadEngine } from "../engine/engine.ts";
import { cpuQuota } from "../metrics/catalogue/cgroup.ts";
import type { Snapshot } from "../metrics/results.ts";
import { sortSeries, union } from "../metrics/series/merge.ts";
import { COST, type CostPart, MEMORY, type Series } from "../metrics/series/series.ts";

/** The cost is that of the last seconds, because an iteration gets cheaper as code is optimised and the rate rises. */
const WINDOW_MS = 10_000;
/** Child processes tell their usage once a second, so a shorter window may see none. */
const MIN_WINDOW_MS = 1000;
/** The first seconds go into compiling and connecting, so they count only if the run ends within `WINDOW_MS`. */
const WARM_UP_MS = 5000;
/** A window with this part of the most iterations still counts as the peak of the load. */
const PEAK_FRACTION = 0.9;

/** CPU times since the agent started. `baseMs` is that of the threads which send no load, and depends little on it. */
export interface Usage extends Readonly<Record<"loadMs" | "baseMs" | "memoryBytes", number>> {}

type Sample = Usage & Readonly<Record<"atMs" | "iterations", number>>;
type Window = Readonly<Record<CostPart, number>>;

interface Metered {
  readonly firstMs: number;
  samples: Sample[];
  peak: Window | null;
  maxIterations: number;
  maxBytes: number;
}

/** If the run has code, all its load comes from child processes, and V8's helper threads here serve the main thread alone. */
export function usageOf(engine: Pick<LoadEngine, "sandboxUsage">, hasCode: boolean): Usage {
  const msOf = ({ user, system }: NodeJS.CpuUsage): number => (user + system) / 1000;
  const children = engine.sandboxUsage();
  const ownMs = msOf(process.cpuUsage());
  const baseMs = (hasCode ? ownMs : msOf(process.threadCpuUsage())) + 1000 * (children.mainCpuSeconds ?? 0);
  const loadMs = ownMs + 1000 * children.cpuSeconds - baseMs;
  return { loadMs, baseMs, memoryBytes: residentBytes() + children.residentBytes };
}

export class CostMeter {
  readonly #runs = new Map<string, Metered>();
  readonly #cores = Math.min(availableParallelism(), cpuQuota().cores);

  /** A live report gets the latest window, and the final one that of the peak. The run may use `workers` cores. */
  addTo(snapshot: Snapshot, usage: Usage, workers: number): Snapshot {
    const { atMs, done, totals } = snapshot;
    const iterations = totals.scenarios.reduce((sum, { started }) => sum + started, 0);
    if (iterations === 0) return snapshot;
    const fresh = { firstMs: atMs, samples: [], peak: null, maxIterations: 0, maxBytes: 0 };
    const run = this.#runs.getOrInsert(snapshot.run, fresh);
    const isWarm = atMs - run.firstMs >= WINDOW_MS;
    const usualFromMs = Math.max(atMs - WINDOW_MS, run.firstMs + (isWarm ? WARM_UP_MS : 0));
    // The reports of an overloaded agent may be further apart than a window.
    const fromMs = Math.min(usualFromMs, run.samples.findLast((one) => atMs - one.atMs >= MIN_WINDOW_MS)?.atMs ?? atMs);
    // The usage is that of the whole agent, so it says nothing about one of several runs.
    const isAlone = this.#runs.size === 1;
    run.samples = isAlone ? [...run.samples.filter((one) => one.atMs >= fromMs), { ...usage, atMs, iterations }] : [];
    if (isAlone) run.maxBytes = Math.max(run.maxBytes, usage.memoryBytes);
    const latest = windowOf(run.samples, Math.min(workers, this.#cores));
    if (isWarm && !done && latest !== null) {
      run.maxIterations = Math.max(run.maxIterations, latest.iterations);
      if (latest.iterations >= PEAK_FRACTION * run.maxIterations || latest.loadMs > run.peak!.loadMs) run.peak = latest;
    }
    if (done) this.#runs.delete(snapshot.run);
    const window = done ? (run.peak ?? latest) : isWarm ? latest : null;
    if (window === null) return snapshot;
    const series = union(totals.series ?? [], seriesOf(window, run.maxBytes, atMs));
    return { ...snapshot, totals: { ...totals, series } };
  }
}

function windowOf(samples: readonly Sample[], cores: number): Window | null {
  const gain = (key: keyof Sample): number => Math.max(0, samples.at(-1)![key] - samples[0]![key]);
  if (samples.length === 0 || gain("atMs") < MIN_WINDOW_MS) return null;
  return {
    iterations: gain("iterations"),
    loadMs: gain("loadMs"),
    baseMs: gain("baseMs"),
    elapsedMs: gain("atMs"),
    availableMs: gain("atMs") * cores,
  };
}

function seriesOf(window: Window, value: number, atMs: number): readonly Series[] {
  const counters = Object.entries(window).map(([part, sum]): Series => {
    return { metric: COST + part, tags: [], value: { type: "counter", sum: Math.round(sum) } };
  });
  return sortSeries([
    ...counters,
    { metric: MEMORY, tags: [], value: { type: "gauge", value, atMs, min: value, max: value } },
  ]);
}
