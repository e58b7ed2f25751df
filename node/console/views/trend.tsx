// Shows the trend of a test's runs as `loadswarm compare --html` does.

import type { VNode } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Summary } from "../../core/summary-type.ts";
import {
  lastingText,
  markOf,
  runTrend,
  trendCharts,
  trendNotes,
  type TrendRun,
} from "../../summary/comparing/trend.ts";
import { duration, percent } from "../../summary/format.ts";
import { testName } from "../../summary/run-name.ts";
import { dateText, number, sentence } from "../../summary/words.ts";
import { problemsOf, runPath, send } from "../base/api.ts";
import { useTitle } from "../base/browser.ts";
import { Chart } from "../base/chart.tsx";
import { Empty, Notice, Problems } from "../base/parts.tsx";
import { usePoll } from "../base/poll.ts";
import { type Column, figures, Table } from "../base/table.tsx";
import { isActive, type RunEntry, RunLink } from "./runs.tsx";

/** The view shows this many runs, the newest ones. Each costs a request for its whole summary. */
const MAX_RUNS = 50;
const MAX_NOTICES = 10;

export function Trend({ test }: { test: string }): VNode {
  const listing = usePoll<{ runs: RunEntry[] }>("runs?limit=1000", 10_000);
  const entries = listing.value?.runs.filter((one) => testName(one) === test && !isActive(one));
  const ids = entries?.slice(0, MAX_RUNS).map(({ run }) => run);
  const [summaries, setSummaries] = useState<Summary[] | null>(null);
  const [failure, setFailure] = useState<unknown>(null);
  const known = useRef(new Map<string, Summary>());
  useTitle(`Trend of ${test}`);
  useEffect(() => {
    let isWanted = ids !== undefined;
    const load = async (): Promise<void> => {
      // Fetch one at a time, since the agent may have to gather each summary. Keep the listed id, which links need.
      for (const run of ids ?? [])
        if (isWanted && !known.current.has(run))
          known.current.set(run, { ...(await send<Summary>("GET", runPath(run))), run });
      if (isWanted) setSummaries(ids!.map((run) => known.current.get(run)!).reverse());
    };
    setFailure(null);
    load().catch(setFailure);
    return () => void (isWanted = false);
  }, [ids?.join()]);
  const error = failure ?? listing.error;
  if (error !== null) return <Problems problems={problemsOf(error)} />;
  if (summaries === null) return <Empty>Loading…</Empty>;
  return summaries.length === 0 ? <Empty>No run of this test has ended.</Empty> : <Loaded summaries={summaries} />;
}

function Loaded({ summaries }: { summaries: readonly Summary[] }): VNode {
  const trend = useMemo(() => runTrend(summaries), [summaries]);
  const charts = useMemo(() => trendCharts(summaries, trend), [trend]);
  const columns: Column<TrendRun>[] = [
    { title: "Number", value: (row) => row.number },
    { title: "Run", kind: "wide", value: ({ name, run }) => `${name} ${run}`, cell: (row) => <RunLink {...row} /> },
    { title: "Verdict", kind: "text", value: ({ outcome }) => outcome },
    { title: "Started", value: (row) => row.startedAt, cell: ({ startedAt }) => startedAt && dateText(startedAt) },
    figures("Rate", ({ rate }) => rate, number),
    figures("Failures", ({ failed }) => failed, percent),
    figures("Median", ({ med }) => med, duration),
    figures("p95", ({ p95 }) => p95, duration),
    // The reason why a run was left out can be long, so it comes last and wraps.
    { title: "Trend", kind: "wide", value: (row) => markOf(row, trend) },
  ];
  return (
    <>
      <div class="heading">
        <h1>Trend of {trend.test}</h1>
      </div>
      {trend.changes.slice(-MAX_NOTICES).map((change, i) => (
        <Notice key={i} tone={change.isWorse ? "bad" : ""}>
          {sentence(lastingText(change))}
        </Notice>
      ))}
      {trend.changes.length > MAX_NOTICES && <Notice>The table marks the earlier changes.</Notice>}
      {trendNotes(trend).map((note) => (
        <Notice key={note}>{sentence(note)}</Notice>
      ))}
      <div class="charts">
        {charts.map((chart) => (
          <Chart key={chart.title} {...chart} />
        ))}
      </div>
      <Table title="Newest first" rows={trend.runs.toReversed()} keyOf={({ run }) => run} columns={columns} />
    </>
  );
}
