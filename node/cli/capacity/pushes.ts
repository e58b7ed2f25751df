// Estimates the series and samples that a swarm pushes by remote write, because receivers have quotas for both.

import { REMOTE_WRITE_DEFAULTS } from "../../agent/config/remote-write-config.ts";
import { MAX_SERIES } from "../../metrics/catalogue/cardinality.ts";
import { type Detail, LEAN_ABOVE_MEMBERS } from "../../metrics/catalogue/run-readings.ts";
import { CLASSIC_SERIES } from "../../metrics/histograms/classic.ts";
import type { HistogramMode } from "../../outputs/remote-write/series-table.ts";
import { formatDuration } from "../../plan/syntax/units.ts";

/** The agents' push options. A missing option has its default value. */
export interface PushSettings {
  readonly intervalMs?: number | undefined;
  readonly histograms?: HistogramMode | undefined;
  readonly detail?: Detail | "auto" | undefined;
}

export interface PushingSwarm extends PushSettings {
  readonly agents: number;
  readonly workers: number;
  /** The size of the test. Defaults to `USUAL_TEST`. */
  readonly test?: { readonly steps: number; readonly scenarios: number } | undefined;
}

export interface Pushes {
  readonly seriesPerAgent: number;
  readonly series: number;
  readonly samplesPerSecond: number;
  readonly samplesPerMinute: number;
  readonly bytesPerSecond: number;
}

const USUAL_TEST = { steps: 20, scenarios: 3 };
/** The numbers of series pushed per agent, scenario and worker. `npm run bench -- dashboards` checks them. */
const AGENT = { numbers: 70, histograms: 3 };
const SCENARIO = { numbers: 7, histograms: 7 };
const WORKER_SERIES = 2;
/** Each step pushes a request count and a check, and more series if it fails. A quarter are assumed to fail. */
const STEP = { numbers: 2.5, histograms: 1.25 };
/** Without request names in the metrics, a scenario's steps together push as many series as this many named steps. */
const UNNAMED_STEPS = 1.6;
/** One series takes this many bytes in a compressed push. */
const SERIES_BYTES = 36;
/** The dashboards work with pushes that are at most this far apart. */
const MAX_INTERVAL_MS = 30_000;
const QUOTAS = [
  ["Mimir", 600_000],
  ["Azure Monitor", 1_000_000],
] as const;

const isLean = ({ agents, detail = "auto" }: PushingSwarm): boolean =>
  detail === "auto" ? agents > LEAN_ABOVE_MEMBERS : detail === "lean";

export function pushesOf(swarm: PushingSwarm): Pushes {
  const { agents, workers, test = USUAL_TEST, intervalMs = REMOTE_WRITE_DEFAULTS.intervalMs } = swarm;
  const isClassic = swarm.histograms === "classic";
  const unnamed = UNNAMED_STEPS * test.scenarios;
  const steps = isLean(swarm) ? Math.min(unnamed, test.steps) : test.steps;
  const numbers = AGENT.numbers + WORKER_SERIES * workers + SCENARIO.numbers * test.scenarios + STEP.numbers * steps;
  // With `--metrics-detail lean`, scenarios share one histogram per request phase, except for the waiting phase.
  const ofScenarios = isLean(swarm) ? SCENARIO.histograms + 2 * test.scenarios : SCENARIO.histograms * test.scenarios;
  const histograms = AGENT.histograms + ofScenarios + STEP.histograms * (isClassic ? unnamed : steps);
  const seriesPerAgent = Math.min(MAX_SERIES, Math.round(numbers + histograms * (isClassic ? CLASSIC_SERIES : 1)));
  const series = seriesPerAgent * agents;
  const samplesPerSecond = (series * 1000) / intervalMs;
  return {
    seriesPerAgent,
    series,
    samplesPerSecond,
    samplesPerMinute: Math.round(60 * samplesPerSecond),
    bytesPerSecond: samplesPerSecond * SERIES_BYTES,
  };
}

/** Describes how much the swarm pushes, which receivers' default quotas it exceeds, and which options reduce it. */
export function pushesSentence(swarm: PushingSwarm): string {
  const { agents, test, intervalMs = REMOTE_WRITE_DEFAULTS.intervalMs } = swarm;
  const { series, samplesPerMinute } = pushesOf(swarm);
  const assumed = test ? "" : ` for a test of ${USUAL_TEST.steps} requests in ${USUAL_TEST.scenarios} scenarios`;
  const exceeded = QUOTAS.filter(([, perMinute]) => samplesPerMinute > perMinute).map(([name]) => name);
  const longerMs = Math.min(MAX_INTERVAL_MS, 3 * intervalMs);
  const longer = pushesOf({ ...swarm, intervalMs: longerMs }).samplesPerMinute;
  const lean = pushesOf({ ...swarm, detail: "lean" }).series;
  const remedies = [
    longer < samplesPerMinute &&
      `--remote-write-interval ${formatDuration(longerMs)} lowers the samples to ${rounded(longer)}`,
    lean < series && `--metrics-detail lean lowers the series to ${rounded(lean)}`,
  ].filter((text) => text !== false);
  return [
    `${agents === 1 ? "1 agent pushes" : `${agents.toLocaleString("en-US")} agents push`} about ${rounded(series)} series`,
    ` and ${rounded(samplesPerMinute)} samples a minute${assumed}`,
    exceeded.length === 0 ? "" : `, which exceeds the default quota of ${exceeded.join(" and of ")}`,
    remedies.length === 0 ? "" : `; ${remedies.join(", and ")}`,
  ].join("");
}

const rounded = (count: number): string => count.toLocaleString("en-US", { maximumSignificantDigits: 2 });
