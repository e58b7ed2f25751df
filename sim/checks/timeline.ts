// Turns observations into timeline lines, such as a drop in the offered rate or a new agreement on the view.

import type { Line } from "../scenarios/inject.ts";
import type { Load } from "./invariants.ts";
import { SAMPLE_MS } from "./rate-meter.ts";
import type { ViewWatch } from "./view-watch.ts";

const ALMOST_ALL = 0.99;
const TOO_MUCH = 1.05;
/** A deviation of the rate that is shorter than this gets no line in the timeline. */
const MIN_DEVIATION_MS = 50;
/** This margin at the start and end of the load is ignored, because agents do not start at exactly the same instant. */
const EDGE_MS = 100;

type Level = "too little" | "right" | "too much";

export function observedRate({ series, fromMs, untilMs }: Load): Line[] {
  const lines: Line[] = [];
  const end = series.indexOf(untilMs - EDGE_MS);
  let level: Level = "right";
  let sinceMs = fromMs;
  for (let i = series.indexOf(fromMs + EDGE_MS); i < end; i++) {
    const now = levelOf(series.offered[i]!);
    if (now === level || !lasts(series.offered, i, now)) continue;
    const atMs = series.timeOf(i);
    const value = series.offered[i]!.toFixed(2);
    const after = `after ${((atMs - sinceMs) / 1000).toFixed(2)} s`;
    lines.push({
      atMs,
      text:
        now === "right"
          ? `the offered rate is back to the plan ${after}`
          : `${now} load is offered: ${value} of the rate`,
    });
    level = now;
    sinceMs = atMs;
  }
  return lines;
}

export function observedViews(views: ViewWatch, fromMs: number, untilMs: number): Line[] {
  return views.transitions
    .filter(({ atMs }) => atMs >= fromMs && atMs < untilMs)
    .map(({ atMs, agreed, text }) => ({
      atMs,
      text: agreed ? `all agents agree on the view: ${text}` : "agents disagree on the view",
    }));
}

function levelOf(offered: number): Level {
  return offered < ALMOST_ALL ? "too little" : offered > TOO_MUCH ? "too much" : "right";
}

function lasts(offered: readonly number[], from: number, level: Level): boolean {
  const until = Math.min(offered.length, from + MIN_DEVIATION_MS / SAMPLE_MS);
  for (let i = from; i < until; i++) if (levelOf(offered[i]!) !== level) return false;
  return true;
}
