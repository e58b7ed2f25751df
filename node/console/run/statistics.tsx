// Shows a run's current and total figures for each endpoint, and those of its scenarios.

import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import type { Summary, Trend } from "../../core/summary-type.ts";
import { duration, percent, trim } from "../../summary/format.ts";
import { durationsOfRun, protocolOf, protocolsOf } from "../../summary/metrics.ts";
import { currentOf } from "../../summary/rendering/timeline.ts";
import { endpointsOf, rowName } from "../../summary/selection.ts";
import { hasEnded } from "../../summary/state.ts";
import { measuredSeconds } from "../../summary/warm-up.ts";
import { number } from "../../summary/words.ts";
import { Bar, Empty, Notice } from "../base/parts.tsx";
import { figures, Table } from "../base/table.tsx";

/** An endpoint's share of the current rate is estimated from its share of the requests in this many seconds. */
const WINDOW_S = 5;

interface Endpoint {
  readonly name: string;
  readonly protocol: string;
  readonly requests: number;
  readonly failed: number;
  readonly trend: Trend | null;
  readonly currentRate: number | null;
  readonly currentFailed: number | null;
}

/** Returns a summary that is a few seconds older than this one, or null if there has been none. */
export function useEarlier(summary: Summary | null): Summary | null {
  const seen = useRef<Summary[]>([]).current;
  if (summary === null) return null;
  if (seen.at(-1) !== summary) seen.push(summary);
  while (seen.length > 2 && seen[1]!.durationSeconds <= summary.durationSeconds - WINDOW_S) seen.shift();
  return seen.length > 1 ? seen[0]! : null;
}

function rowsOf(summary: Summary, earlier: Summary | null): Endpoint[] {
  // Summaries arrive at uneven times, so take the total rate from the series, and only its split from their difference.
  const part = (field: "requests" | "failed") => {
    const total = field === "requests" ? "total" : "failed";
    const [rate, all] = [currentOf(summary, field), summary.requests[total] - (earlier?.requests[total] ?? 0)];
    return (name: string): number | null => {
      const own = endpointsOf(summary)[name]![field] - ((earlier && endpointsOf(earlier)[name]?.[field]) ?? 0);
      return rate === null ? null : all > 0 ? (rate * Math.max(0, own)) / all : 0;
    };
  };
  const [rateOf, failedOf] = [part("requests"), part("failed")];
  return Object.entries(endpointsOf(summary)).map(([name, step]) => ({
    name,
    protocol: protocolOf(step),
    requests: step.requests,
    failed: step.failed,
    trend: step.duration,
    currentRate: rateOf(name),
    currentFailed: failedOf(name),
  }));
}

export function Statistics(props: { summary: Summary; earlier: Summary | null; isOlder: boolean }): VNode {
  const { summary, earlier, isOlder } = props;
  const rows = rowsOf(summary, earlier);
  if (rows.length === 0) return <Empty>No request has been sent.</Empty>;
  const isLive = !hasEnded(summary);
  const total = {
    name: "Aggregated",
    protocol: "",
    requests: summary.requests.total,
    failed: summary.requests.failed,
    trend: durationsOfRun(summary),
    currentRate: currentOf(summary, "requests"),
    currentFailed: currentOf(summary, "failed"),
  };
  const time = (title: string, field: keyof Trend) =>
    figures<Endpoint>(title, ({ trend }) => (trend?.count ? trend[field] : null), duration);
  const failures = ({ failed, requests }: Endpoint) =>
    failed === 0 ? null : <span class="bad">{`${number(failed)} (${percent(failed / requests)})`}</span>;
  return (
    <>
      {isOlder && (
        <Notice>{`This run has many series, so these figures are from second ${number(Math.floor(summary.durationSeconds))}.`}</Notice>
      )}
      <Table<Endpoint>
        title="Endpoints"
        rows={rows}
        total={total}
        keyOf={({ name }) => name}
        columns={[
          { title: "Name", kind: "wide", value: ({ name }) => rowName(name, summary) },
          protocolsOf(summary).length > 1 && { title: "Type", kind: "text", value: ({ protocol }) => protocol },
          { title: "Requests", value: ({ requests }) => requests },
          { title: "Failures", value: ({ failed }) => failed, cell: failures },
          time("Median", "med"),
          time("p95", "p(95)"),
          time("p99", "p(99)"),
          time("Average", "avg"),
          time("Min", "min"),
          time("Max", "max"),
          { title: "Average RPS", value: ({ requests }) => requests / (measuredSeconds(summary) || 1) },
          isLive && { title: "Current RPS", value: ({ currentRate }) => currentRate },
          isLive && { title: "Current failures/s", value: ({ currentFailed }) => currentFailed },
        ]}
      />
      <Scenarios summary={summary} />
    </>
  );
}

function Scenarios({ summary }: { summary: Summary }): VNode {
  return (
    <Table
      title="Scenarios"
      rows={Object.entries(summary.scenarios).map(([name, scenario]) => ({ name, ...scenario }))}
      keyOf={({ name }) => name}
      columns={[
        { title: "Name", kind: "wide", value: ({ name }) => name },
        { title: "Executor", kind: "text", value: ({ executor }) => executor },
        {
          title: "Progress",
          value: ({ progress }) => progress,
          cell: ({ progress, waitsFor }) => (
            <Bar
              fraction={progress}
              text={waitsFor ? `after ${waitsFor.join(", ")}` : `${Math.floor(100 * progress)}%`}
            />
          ),
        },
        { title: "Scheduled", value: ({ iterations }) => iterations.scheduled },
        { title: "Started", value: ({ iterations }) => iterations.started },
        {
          title: "Per second",
          value: ({ rate = 0 }) => rate,
          cell: ({ rate }) => (rate === undefined ? "" : trim(rate)),
        },
        { title: "Completed", value: ({ iterations }) => iterations.completed },
        { title: "Dropped", value: ({ iterations }) => Object.values(iterations.dropped).reduce((a, b) => a + b, 0) },
        { title: "Lost", value: ({ iterations }) => iterations.lost },
      ]}
    />
  );
}
