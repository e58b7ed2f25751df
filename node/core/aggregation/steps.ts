// Builds the summary's tables of requests: by name, and by endpoint where that differs (metrics/series/endpoints.ts).

import { isOfEndpoint, isOfUrl, MAX_URLS } from "../../metrics/series/endpoints.ts";
import type { RequestStep } from "../../plan/types.ts";
import type { Step, Summary } from "../summary-type.ts";
import { byRow } from "./endpoint-rows.ts";
import { histogramOf, rowsWithHistogram } from "./histograms.ts";
import type { Merged } from "./merge-reports.ts";
import { namesOf, trendOf } from "./metrics.ts";
import { countOf, type RequestSeries, responseTimesOf } from "./readings.ts";
import { tagOf } from "./series-table.ts";

/** `steps` has a row for each step of the plan, even if it never ran, and then for each other name in the series. */
export function stepsOf({ planned, readings }: Merged, isFinal: boolean): Pick<Summary, "steps" | "endpoints"> {
  const protocols = new Map(planned.map(({ step }) => [step.name, protocolOf(step)]));
  // Skip series without requests. A script's WebSocket records only bytes, as k6 does not count it as a request.
  const all = readings.steps.all.filter(({ count, unanswered }) => count + unanswered > 0);
  const byName = Map.groupBy(all, (series) => tagOf(series, "name"));
  const byEndpoint = byRow(all, protocols);
  if (byName.keys().every((name) => byEndpoint.has(name)))
    return { steps: withHistograms(tableOf(byName, protocols.keys(), protocols), byName, isFinal) };
  const ungrouped = protocols.keys().filter((name) => byEndpoint.has(name) || !byName.has(name));
  const endpoints = withHistograms(tableOf(byEndpoint, ungrouped, protocols), byEndpoint, isFinal);
  const urls = new Set(all.filter(isOfUrl).map((series) => tagOf(series, "name")));
  return urls.size > MAX_URLS || all.some(isOfEndpoint)
    ? { steps: endpoints }
    : { steps: tableOf(byName, protocols.keys(), protocols), endpoints };
}

/** Adds the histograms to a new table. An endpoint with several methods is shown by method, so those rows get them. */
function withHistograms(
  table: Summary["steps"],
  groups: ReadonlyMap<string, RequestSeries>,
  isFinal: boolean,
): Summary["steps"] {
  const seriesOf = new Map<Step, RequestSeries>();
  for (const [name, row] of Object.entries(table)) {
    const series = groups.get(name) ?? [];
    if (row.methods === undefined) seriesOf.set(row, series);
    for (const [method, own] of Object.entries(row.methods ?? {}))
      seriesOf.set(
        own,
        series.filter((one) => tagOf(one, "method") === method),
      );
  }
  for (const row of rowsWithHistogram([...seriesOf.keys()], isFinal))
    row.histogram = histogramOf(responseTimesOf(seriesOf.get(row)!, "duration"));
  return table;
}

function protocolOf({ protocol, url }: RequestStep): string {
  return protocol === "socket" ? url.slice(0, url.indexOf(":")) : protocol;
}

function tableOf(
  groups: ReadonlyMap<string, RequestSeries>,
  first: Iterable<string>,
  protocols: ReadonlyMap<string, string>,
): Summary["steps"] {
  return Object.fromEntries(
    namesOf(first, groups.keys()).map((name) => {
      const series = groups.get(name) ?? [];
      const protocol = protocols.get(name) ?? (tagOf(series[0]!, "protocol") || "http");
      const byMethod = Map.groupBy(series, (one) => tagOf(one, "method"));
      if (byMethod.size < 2 || byMethod.has("")) return [name, rowOf(series, protocol)];
      const methods = namesOf([], byMethod.keys()).map((method) => [method, rowOf(byMethod.get(method)!, protocol)]);
      return [name, { ...rowOf(series, protocol), methods: Object.fromEntries(methods) }];
    }),
  );
}

function rowOf(series: RequestSeries, protocol: string): Step {
  const duration = trendOf(responseTimesOf(series, "duration"));
  const wasNeverLate = series.every((one) => one.latency === one.duration);
  return {
    protocol,
    requests: countOf(series, "count"),
    failed: countOf(series, "failed"),
    duration,
    latency: wasNeverLate ? { ...duration } : trendOf(responseTimesOf(series, "latency")),
    waiting: trendOf(responseTimesOf(series, "waiting")),
  };
}
