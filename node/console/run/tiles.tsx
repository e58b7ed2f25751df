// Shows the key figures of a run: the current ones while it is active, and those of the whole run afterwards.

import type { VNode } from "preact";
import type { Summary } from "../../core/summary-type.ts";
import { peakAgents } from "../../summary/agents.ts";
import { hasEnded, isFailing } from "../../summary/exit-code.ts";
import { duration, percent } from "../../summary/format.ts";
import { nounOf, trendOf } from "../../summary/metrics.ts";
import { Tile } from "../base/parts.tsx";
import { counted, number } from "../base/words.ts";
import { completePoints, currentOf } from "./series.ts";

const GENERATOR = { ok: "", strained: "generator strained", bottleneck: "generator was the limit" };

const orDash = (value: number | null | undefined, format = number): string => (value == null ? "–" : format(value));

export function Tiles({ summary }: { summary: Summary }): VNode {
  const { requests, agents, iterations, generator, durationSeconds } = summary;
  const isLive = !hasEnded(summary);
  const points = completePoints(summary);
  const last = points.at(-1);
  const trend = trendOf(summary, "http_req_duration");
  const overall = trend?.count ? trend : null;
  const mean = (count: number) => (durationSeconds === 0 ? null : count / durationSeconds);
  const started = isLive ? currentOf(summary, "started") : mean(iterations.started);
  const planned = isLive ? currentOf(summary, "target") : mean(iterations.scheduled);
  const hasPlannedRate = planned !== null && points.some(({ target }) => target > 0);
  const peakVus = points.reduce((max, { vus = 0 }) => Math.max(max, vus), 0);
  const missing = agents.coverage < 1 ? `${number(agents.reported)} reported` : "";
  const trouble = [agents.lost > 0 ? `${number(agents.lost)} lost` : missing, GENERATOR[generator.verdict]];
  return (
    <dl class="tiles">
      <Tile
        name={nounOf(summary) === "message" ? "Messages per second" : "Requests per second"}
        value={orDash(isLive ? currentOf(summary, "requests") : requests.rate)}
        note={`${number(requests.total)} in total`}
      />
      <Tile
        name="Failures"
        value={requests.total === 0 ? "–" : percent(requests.failed / requests.total)}
        note={counted(requests.failed, nounOf(summary))}
        tone={requests.failed > 0 ? "bad" : ""}
      />
      <Tile
        name="Response time, p95"
        value={orDash(isLive ? last?.p95 || null : overall?.["p(95)"], duration)}
        note={isLive ? `${orDash(overall?.["p(95)"], duration)} overall` : `median ${orDash(overall?.med, duration)}`}
      />
      <Tile
        name="Iterations per second"
        value={orDash(started)}
        note={hasPlannedRate ? `of ${number(planned)} planned` : `${number(iterations.completed)} completed`}
        tone={hasPlannedRate && started! < 0.95 * planned - 1 ? "bad" : ""}
      />
      <Tile
        name="Users (VUs)"
        value={orDash(isLive ? last && (last.vus ?? 0) : peakVus || null)}
        note={isLive ? `at most ${number(peakVus)} so far` : "at the peak"}
      />
      <Tile
        name="Agents"
        value={number(isLive ? ((summary.current ?? last)?.agents ?? peakAgents(summary)) : peakAgents(summary))}
        note={trouble.filter(Boolean).join(", ") || (isLive ? "keeping up" : "kept up")}
        tone={trouble[0] !== "" || generator.verdict === "bottleneck" ? "bad" : trouble[1] === "" ? "" : "warn"}
      />
      <ThresholdTile summary={summary} />
    </dl>
  );
}

function ThresholdTile({ summary }: { summary: Summary }): VNode | null {
  const { thresholds } = summary;
  if (thresholds.length === 0) return null;
  const met = thresholds.filter(({ ok }) => ok).length;
  const best = hasEnded(summary) ? "good" : "";
  return (
    <Tile
      name="Thresholds"
      value={`${met} of ${thresholds.length}`}
      note={hasEnded(summary) ? "met" : "met so far"}
      tone={thresholds.some(isFailing) ? "bad" : met < thresholds.length ? "warn" : best}
    />
  );
}
