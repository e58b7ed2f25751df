// Shows the failures, slowest requests, thresholds, checks and metrics of a run.

import { Fragment, type VNode } from "preact";
import { printable } from "../../common/printable.ts";
import { traceUrlOf } from "../../common/trace-link.ts";
import type { Failure, SlowRequest, Summary, ThresholdResult, Trend } from "../../core/summary-type.ts";
import { commonText, spanText } from "../../summary/examples.ts";
import { causeOf, sampleOf } from "../../summary/failures.ts";
import { bytes, duration, percent } from "../../summary/format.ts";
import { hintFor } from "../../summary/judging/hints.ts";
import { measuredText, metricTablesOf, trendValue } from "../../summary/metrics.ts";
import { rowName } from "../../summary/selection.ts";
import { hasEnded, isFailing, kindText, lacksData } from "../../summary/state.ts";
import { heading, number, sentence } from "../../summary/words.ts";
import { Badge, Bar, Empty } from "../base/parts.tsx";
import { type Column, figures, Table } from "../base/table.tsx";
import { OpenableExample, type RunAccess, SlowestRequests } from "./examples.tsx";

const NAME: Column<{ name: string }> = { title: "Name", kind: "wide", value: ({ name }) => name };
const nameOf = ({ name }: { name: string }): string => name;

export function Failures({ summary, access }: { summary: Summary; access: RunAccess }): VNode {
  return (
    <>
      <FailureTable summary={summary} access={access} />
      <SlowestRequests summary={summary} access={access} />
    </>
  );
}

function FailureTable({ summary, access }: { summary: Summary; access: RunAccess }): VNode {
  const { failures = [], traceLink } = summary;
  if (failures.length === 0) return <Empty>Nothing has failed.</Empty>;
  const explained = (failure: Failure) => (
    <>
      <span class="bad">{causeOf(failure)}</span>
      {commonText(failure) !== null && (
        <p>
          <strong>{sentence(commonText(failure)!)}</strong>
        </p>
      )}
      {spanText(failure) !== null && <p class="faint">{sentence(spanText(failure)!)}</p>}
      {sampleOf(failure) !== null && <code class="sample">{sampleOf(failure)}</code>}
      {failure.traceId !== undefined && <p>trace {traceOf(traceLink, failure.traceId)}</p>}
      {hintFor(failure, summary) !== null && <p class="faint">{hintFor(failure, summary)}</p>}
      {failure.examples?.map((example) => (
        <OpenableExample key={example.id} example={example} access={access} />
      ))}
    </>
  );
  return (
    <Table<Failure>
      title="Failures"
      rows={failures}
      keyOf={({ name, kind, status, reason }) => JSON.stringify([name, kind, status, reason])}
      columns={[
        { title: "Count", value: ({ count }) => count },
        {
          title: "Name",
          kind: "text",
          value: nameOf,
          cell: ({ name }) => <span class="name">{rowName(name, summary)}</span>,
        },
        { title: "Reason and sample", kind: "wide", value: causeOf, cell: explained },
      ]}
    />
  );
}

export function Slowest({ summary }: { summary: Summary }): VNode {
  const { slowest = [], traceLink } = summary;
  if (slowest.length === 0) return <Empty>No sampled request has had a response.</Empty>;
  return (
    <Table<SlowRequest>
      title="Slowest sampled requests"
      rows={slowest}
      keyOf={(request) => JSON.stringify(request)}
      columns={[
        { ...NAME, value: ({ name }) => rowName(name, summary) },
        figures("Duration", ({ durationMs }) => durationMs, duration),
        { title: "Started", value: ({ atMs }) => atMs, cell: ({ atMs }) => new Date(atMs).toLocaleTimeString() },
        { title: "Agent", kind: "text", value: ({ agent }) => agent },
        {
          title: "Trace",
          kind: "text",
          value: ({ traceId }) => traceId,
          cell: (row) => traceOf(traceLink, row.traceId),
        },
      ]}
    />
  );
}

function traceOf(link: string | undefined, traceId: string): VNode {
  const url = traceUrlOf(link, traceId);
  if (url === null) return <code>{traceId}</code>;
  return (
    <a href={url} target="_blank" rel="noreferrer">
      {traceId}
    </a>
  );
}

export function Thresholds({ summary }: { summary: Summary }): VNode {
  const badge = (result: ThresholdResult) => {
    if (!result.ok)
      return isFailing(result) ? <Badge text="failed" tone="bad" /> : <Badge text="warning" tone="warn" />;
    if (lacksData(result)) return <Badge text="no data" tone="" />;
    return hasEnded(summary) ? <Badge text="passed" tone="good" /> : <Badge text="met so far" tone="" />;
  };
  return (
    <Table<ThresholdResult>
      title="Thresholds"
      rows={summary.thresholds}
      keyOf={({ metric, expression, level }) => `${metric} ${expression} ${level}`}
      columns={[
        { title: "Metric", kind: "wide", value: ({ metric }) => metric },
        { title: "Must be", kind: "text", value: (result) => result.expression + kindText(result) },
        { title: "Is", value: ({ value }) => value, cell: (result) => measuredText(result, summary) },
        { title: "Result", value: ({ ok }) => Number(!ok), cell: badge },
      ]}
    />
  );
}

export function Checks({ summary }: { summary: Summary }): VNode {
  const checks = Object.entries(summary.checks).map(([name, { passes, fails }]) => {
    return { name, passes, fails, share: passes + fails === 0 ? null : passes / (passes + fails) };
  });
  if (checks.length === 0) return <Empty>This run has no checks.</Empty>;
  return (
    <Table
      title="Checks"
      rows={checks}
      keyOf={nameOf}
      columns={[
        NAME,
        { title: "Passed", value: ({ passes }) => passes },
        { title: "Failed", value: ({ fails }) => fails },
        {
          title: "Success",
          value: ({ share }) => share,
          cell: ({ share }) =>
            share === null ? "never ran" : <Bar fraction={share} text={percent(share)} tone="good" />,
        },
      ]}
    />
  );
}

type NamedTrend = Trend & { name: string };

const TREND_COLUMNS: Column<NamedTrend>[] = [
  NAME,
  { title: "Count", value: ({ count }) => count },
  ...(["avg", "min", "med", "p(90)", "p(95)", "p(99)", "p(99.9)", "max"] as const).map((field) => ({
    title: heading(field),
    value: (trend: NamedTrend) => trend[field],
    cell: (trend: NamedTrend) => trendValue(trend.name, trend, field),
  })),
];

export function Metrics({ summary }: { summary: Summary }): VNode {
  const { status, requests } = summary;
  const traffic = [
    ...Object.entries(status).map(([code, count]) => ({ name: `Status ${printable(code)}`, text: number(count) })),
    { name: "Requests without a response", text: number(requests.unanswered) },
    { name: "Received", text: bytes(requests.bytesReceived) },
    { name: "Sent", text: bytes(requests.bytesSent) },
  ];
  const value: Column<{ text: string }> = { title: "Value", kind: "text", value: ({ text }) => text };
  const type: Column<{ type: string }> = { title: "Type", kind: "text", value: ({ type }) => type };
  return (
    <>
      {metricTablesOf(summary).map(({ titles, trends, others }) => (
        <Fragment key={titles[0]}>
          <Table title={titles[0]} rows={trends} keyOf={nameOf} columns={TREND_COLUMNS} />
          <Table title={titles[1]} rows={others} keyOf={nameOf} columns={[NAME, type, value]} />
        </Fragment>
      ))}
      <Table title="Responses" rows={traffic} keyOf={nameOf} columns={[NAME, value]} />
    </>
  );
}
