// Defines the JSON result of a comparison and computes the figures that follow from it.

import type { Pacing } from "./pacing.ts";
import type { Workload } from "./workloads.ts";

export interface Sample {
  readonly round: number;
  readonly workload: Workload;
  readonly tool: string;
  /** The target counted this many requests. */
  readonly requests: number;
  /** The tool was asked to send for this long. */
  readonly seconds: number;
  readonly wallSeconds: number;
  readonly userSeconds: number;
  readonly systemSeconds: number;
  readonly peakMB: number;
  readonly exitCode: number | null;
  /** This figure leaves start-up and exit out. It is null if the run was too short for that. */
  readonly steadyPerCpuSecond: number | null;
  /** Pacing is measured only in the open-loop workload, and only for tools that hold a rate. */
  readonly pacing: Pacing | null;
}

export interface Comparison {
  readonly schema: "loadswarm.bench/2";
  readonly startedAt: string;
  readonly machine: {
    readonly cpu: string;
    readonly cores: number;
    readonly kernel: string;
    readonly node: string;
    readonly nginx: string;
    /** This is true if the target and the generator each had a core to themselves. */
    readonly pinned: boolean;
    /** This is the load average of the minute before the comparison. */
    readonly loadBefore: number;
  };
  readonly settings: { readonly rounds: number; readonly seconds: number; readonly connections: number };
  readonly tools: readonly {
    readonly name: string;
    readonly version: string;
    readonly rate: number | null;
    readonly without: Readonly<Partial<Record<Workload, string>>>;
  }[];
  readonly missing: readonly string[];
  readonly samples: readonly Sample[];
}

export interface Figure {
  readonly tool: string;
  /** This and the other figures are medians over the rounds. */
  readonly perCpuSecond: number;
  /**
   * The ratio divides our figure by the tool's figure of the same round. It is null for loadswarm itself and where no
   * round has both.
   */
  readonly ratio: { readonly median: number; readonly min: number; readonly max: number } | null;
  /** These two are the figure and the ratio after start-up. They are NaN where there is none. */
  readonly steadyPerCpuSecond: number;
  readonly steadyRatio: number;
  readonly userMicros: number;
  readonly systemMicros: number;
  readonly perSecond: number;
  readonly peakMB: number;
  readonly pacing: Pacing | null;
  readonly rounds: number;
  /** These have one value for each round. */
  readonly each: Readonly<Record<"perCpuSecond" | "ratio" | "steadyPerCpuSecond" | "peakMB", readonly number[]>>;
}

export const OURS = "loadswarm";

export function perCpuSecond({ requests, userSeconds, systemSeconds }: Sample): number {
  return requests / (userSeconds + systemSeconds);
}

function steadyOf({ steadyPerCpuSecond }: Sample): number {
  return steadyPerCpuSecond ?? Number.NaN;
}

/** Returns the figures of one workload, with loadswarm first and the other tools from cheapest to most expensive. */
export function figuresOf({ samples }: Comparison, workload: Workload): Figure[] {
  const own = new Map(
    samples.filter((one) => one.workload === workload && one.tool === OURS).map((one) => [one.round, one]),
  );
  const tools = new Set(samples.filter((one) => one.workload === workload).map((one) => one.tool));
  const figures = [...tools].map((tool) => {
    const all = samples.filter((one) => one.workload === workload && one.tool === tool);
    const ratiosOf = (figure: (one: Sample) => number) =>
      all.flatMap((one) => (own.has(one.round) ? [figure(own.get(one.round)!) / figure(one)] : []));
    const ratios = ratiosOf(perCpuSecond);
    const of = (value: (one: Sample) => number) => median(all.map(value));
    const paced = all.flatMap((one) => (one.pacing === null ? [] : [one.pacing]));
    const ratio = { median: median(ratios), min: Math.min(...ratios), max: Math.max(...ratios) };
    return {
      tool,
      perCpuSecond: of(perCpuSecond),
      ratio: tool === OURS || ratios.length === 0 ? null : ratio,
      steadyPerCpuSecond: of(steadyOf),
      steadyRatio: tool === OURS ? Number.NaN : median(ratiosOf(steadyOf)),
      userMicros: of((one) => (one.userSeconds * 1e6) / one.requests),
      systemMicros: of((one) => (one.systemSeconds * 1e6) / one.requests),
      perSecond: of((one) => one.requests / one.seconds),
      peakMB: of((one) => one.peakMB),
      pacing: paced.length === 0 ? null : medianPacing(paced),
      rounds: all.length,
      each: {
        perCpuSecond: all.map(perCpuSecond),
        ratio: ratios,
        steadyPerCpuSecond: all.map(steadyOf),
        peakMB: all.map((one) => one.peakMB),
      },
    };
  });
  return figures.sort((a, b) => Number(b.tool === OURS) - Number(a.tool === OURS) || b.perCpuSecond - a.perCpuSecond);
}

function medianPacing(all: readonly Pacing[]): Pacing {
  const of = (value: (one: Pacing) => number) => median(all.map(value));
  return {
    p50Ms: of((one) => one.p50Ms),
    p99Ms: of((one) => one.p99Ms),
    maxMs: of((one) => one.maxMs),
    variation: of((one) => one.variation),
  };
}

/** Writes the median of the rounds with their range, as in "0.70 (0.68–0.75)". */
export function withRange(values: readonly number[], digits = 0): string {
  const format = { minimumFractionDigits: digits, maximumFractionDigits: digits };
  const [middle, min, max] = [median(values), Math.min(...values), Math.max(...values)].map((value) =>
    value.toLocaleString("en-US", format),
  );
  return `${middle} (${min}–${max})`;
}

/** Returns the median, or NaN for an empty list. */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}
