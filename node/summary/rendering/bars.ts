// Describes the bar charts of the report and the console: the worst endpoints, and the phases of a request.

import type { Summary } from "../../core/summary-type.ts";
import { changeRow, medianChangeOf } from "../change-view.ts";
import { duration } from "../format.ts";
import { trendOf } from "../metrics.ts";
import { endpointsOf, rowName } from "../selection.ts";

/** As many as there are phases, so that the two charts are equally high. */
const MAX_ENDPOINTS = 6;

const PHASES = {
  blocked: "Waiting for a connection",
  connecting: "Connecting",
  tls_handshaking: "TLS handshake",
  sending: "Sending",
  waiting: "Waiting for the first byte",
  receiving: "Receiving",
};

/** A row has one bar for each of its `sizes`. Of two, the first is the baseline's. */
interface BarRow {
  readonly label: string;
  readonly text: string;
  readonly tone: string;
  readonly sizes: readonly number[];
}

/** Returns the charts with their sizes in percent of the longest bar. */
export function barChartsOf(summary: Summary): { title: string; rows: BarRow[] }[] {
  const title = summary.baseline?.changes
    ? "Worst endpoints: median of the baseline and now"
    : "Slowest endpoints: median";
  const charts = [
    { title, rows: endpointRows(summary) },
    { title: "Phases of a request: average", rows: phaseRows(summary) },
  ];
  return charts.flatMap(({ title, rows }) => {
    const all = rows.flatMap(({ sizes }) => sizes).filter((size) => size > 0);
    const scaled = (size: number): number => Math.round((100 * size) / Math.max(...all));
    return all.length < 2 ? [] : [{ title, rows: rows.map((row) => ({ ...row, sizes: row.sizes.map(scaled) })) }];
  });
}

function endpointRows(summary: Summary): BarRow[] {
  const measured = Object.entries(endpointsOf(summary)).filter(([, step]) => step.duration.count > 0);
  const rows = measured.map(([name, step]): BarRow => {
    const label = rowName(name, summary);
    const one = medianChangeOf(summary, name);
    if (one === undefined) return { label, text: duration(step.duration.med), tone: "", sizes: [step.duration.med] };
    const { before, after, change, tone } = changeRow(one);
    return { label, text: `${before} → ${after} (${change})`, tone, sizes: [one.before, one.after] };
  });
  rows.sort((a, b) => Number(b.tone === "bad") - Number(a.tone === "bad") || b.sizes.at(-1)! - a.sizes.at(-1)!);
  return rows.slice(0, MAX_ENDPOINTS);
}

function phaseRows(summary: Summary): BarRow[] {
  return Object.entries(PHASES).flatMap(([phase, label]) => {
    const trend = trendOf(summary, `http_req_${phase}`);
    return trend?.count ? [{ label, text: duration(trend.avg), tone: "", sizes: [trend.avg] }] : [];
  });
}
