// Chooses the key figures of a run for the console and the HTML report: the current ones while the run is active, and
// those of the whole run afterwards.

import type { Summary } from "../../core/summary-type.ts";
import { peakAgents } from "../agents.ts";
import { clipped } from "../columns.ts";
import { otherFailuresOf } from "../failures.ts";
import { duration, percent } from "../format.ts";
import type { Outcome } from "../judging/outcome.ts";
import { durationsOfRun, nounOf, successfulDurations } from "../metrics.ts";
import { periodsOf } from "../periods.ts";
import { hasEnded, hasHeld, isFailing } from "../state.ts";
import { measuredIterations, loadSeconds } from "../warm-up.ts";
import { counted, number } from "../words.ts";
import { completePoints, currentOf } from "./timeline.ts";
import { hasOnlyPages, pageName, vitalCell } from "./vitals.ts";

export interface Tile {
  readonly name: string;
  readonly value: string;
  readonly note: string;
  readonly tone?: Outcome["tone"];
}

const GENERATOR = { ok: "", strained: "generator strained", bottleneck: "generator was the limit" };

/** A longer URL would not fit into a tile. */
const MAX_NOTE_COLUMNS = 24;

const orDash = (value: number | null | undefined, format = number): string => (value == null ? "–" : format(value));

export function tilesOf(summary: Summary): Tile[] {
  const { requests, iterations, durationSeconds, scenarios } = summary;
  const isLive = !hasEnded(summary) && !summary.partial;
  const points = completePoints(summary);
  const last = points.at(-1);
  const trend = durationsOfRun(summary);
  const others = otherFailuresOf(summary);
  const overall = trend?.count ? trend : null;
  const mean = (count: number) => (durationSeconds === 0 ? null : count / durationSeconds);
  const planned = isLive ? currentOf(summary, "target") : mean(iterations.scheduled);
  const hasPlannedRate = planned !== null && points.some(({ target }) => target > 0);
  // A planned rate is held against the ledger, which includes the warm-up.
  const seconds = loadSeconds(summary);
  const measured = seconds === 0 ? null : (iterations.started - (summary.warmUp?.iterations ?? 0)) / seconds;
  const ofRun = hasPlannedRate ? mean(iterations.started) : measured;
  const started = isLive ? currentOf(summary, "started") : ofRun;
  const peakVus = points.reduce((max, { vus = 0 }) => Math.max(max, vus), 0);
  const users = {
    name: "Users (VUs)",
    value: orDash(isLive && peakVus > 0 ? (last!.vus ?? 0) : peakVus || null),
    note: !isLive ? "at the peak" : peakVus > 0 ? `at most ${number(peakVus)} so far` : "",
  };
  // Hide VUs for arrival rates, where `vus` samples the iterations in flight and is often 0 against a fast target.
  const hasUsers = Object.values(scenarios).some(({ executor }) => !executor.endsWith("arrival-rate"));
  const ofRequests: Tile[] = [
    {
      name: `${{ request: "Requests", message: "Messages", call: "Calls" }[nounOf(summary)]} per second`,
      value: orDash(isLive ? currentOf(summary, "requests") : requests.rate),
      note: `${number(requests.total)} in total`,
    },
    {
      name: "Failures",
      value: requests.total === 0 ? "–" : percent(requests.failed / requests.total),
      note: counted(requests.failed, nounOf(summary)) + (others === 0 ? "" : ` + ${counted(others, "other failure")}`),
      tone: requests.failed > 0 ? "bad" : "",
    },
    {
      name: "Response time, p95",
      value: orDash(isLive ? last?.p95 || null : overall?.["p(95)"], duration),
      note: isLive ? `${orDash(overall?.["p(95)"], duration)} overall` : `median ${orDash(overall?.med, duration)}`,
    },
    ...successfulTile(summary),
  ];
  return [
    ...(hasOnlyPages(summary) ? [] : ofRequests),
    ...paintTile(summary),
    {
      name: "Iterations per second",
      value: orDash(started),
      note: hasPlannedRate ? `of ${number(planned)} planned` : `${number(measuredIterations(summary))} completed`,
      tone: hasPlannedRate && started! < 0.95 * planned - 1 ? "bad" : "",
    },
    ...tokenTile(summary),
    ...(hasUsers ? [users] : []),
    ...agentTile(summary, isLive ? (summary.current ?? last)?.agents : undefined),
    ...thresholdTile(summary),
  ];
}

function successfulTile(summary: Summary): Tile[] {
  const trend = successfulDurations(summary);
  return trend === null
    ? []
    : [{ name: "Successful only, p95", value: duration(trend["p(95)"]), note: `median ${duration(trend.med)}` }];
}

function paintTile(summary: Summary): Tile[] {
  const [page] = (summary.browser?.pages ?? [])
    .filter(({ lcp }) => lcp)
    .sort((a, b) => b.lcp!["p(75)"] - a.lcp!["p(75)"]);
  if (page === undefined) return [];
  const { text, tone } = vitalCell(page, "lcp");
  return [
    {
      name: "Slowest LCP, p75",
      value: text,
      note: clipped(pageName(page, summary), MAX_NOTE_COLUMNS),
      tone: tone ?? "",
    },
  ];
}

function tokenTile({ metrics }: Summary): Tile[] {
  const tokens = metrics["llm_output_tokens"];
  if (tokens?.type !== "counter") return [];
  return [{ name: "Output tokens per second", value: number(tokens.rate), note: "mean of the run" }];
}

function agentTile(summary: Summary, current = peakAgents(summary)): Tile[] {
  const { agents, generator, partial } = summary;
  // A report made from an Artillery result file has no agents.
  if (agents.planned === 0) return [];
  const missing = agents.coverage < 1 ? `${number(agents.reported)} reported` : "";
  // A short freeze leaves the verdict on the whole run as it was, but the timeline shows it.
  const fellBehind = periodsOf(summary).some(({ kind }) => kind === "overloaded") ? "behind at times" : "";
  const trouble = [
    agents.lost > 0 ? `${number(agents.lost)} lost` : missing,
    GENERATOR[generator.verdict] || fellBehind,
  ];
  const note = trouble.filter(Boolean).join(", ") || (partial ? "" : hasEnded(summary) ? "kept up" : "keeping up");
  const tone = trouble[0] !== "" || generator.verdict === "bottleneck" ? "bad" : trouble[1] === "" ? "" : "warn";
  return [{ name: "Agents", value: number(current), note, tone }];
}

function thresholdTile(summary: Summary): Tile[] {
  const { thresholds } = summary;
  if (thresholds.length === 0) return [];
  const isFinal = hasEnded(summary) && !summary.partial;
  const met = thresholds.filter(hasHeld).length;
  // During the run, a threshold may be without data because its scenario has not started.
  const isShort = isFinal ? met < thresholds.length : thresholds.some(({ ok }) => !ok);
  const tone = thresholds.some(isFailing) ? "bad" : isShort ? "warn" : isFinal ? "good" : "";
  return [{ name: "Thresholds", value: `${met} of ${thresholds.length}`, note: isFinal ? "met" : "met so far", tone }];
}
