// Builds the summary's tables of requests: by name, and by endpoint where that differs (metrics/series/endpoints.ts).

import {
  ANY_SEGMENT,
  endpointIn,
  isOfEndpoint,
  isOfUrl,
  MAX_SIBLINGS,
  MAX_URLS,
  partsOf,
} from "../../metrics/series/endpoints.ts";
import type { RequestStep } from "../../plan/types.ts";
import type { Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";
import { namesOf, trendOf } from "./metrics.ts";
import { countOf, type RequestSeries, sketchOf } from "./readings.ts";
import { tagOf } from "./series-table.ts";

const URL_OR_PATH = /^(?:[a-z]+:\/\/|\/)/;

/** `steps` has a row for each step of the plan, even if it never ran, and then for each other name in the series. */
export function stepsOf({ planned, readings }: Merged): Pick<Summary, "steps" | "endpoints"> {
  const protocols = new Map(planned.map(({ step }) => [step.name, protocolOf(step)]));
  // Skip series without requests. A script's WebSocket records only bytes, as k6 does not count it as a request.
  const all = readings.requests.all.filter(({ count, unanswered }) => count + unanswered > 0);
  const byName = Map.groupBy(all, (series) => tagOf(series, "name"));
  const wider = widened(new Set(all.map(endpointIn).filter((name) => !protocols.has(name) && URL_OR_PATH.test(name))));
  const byEndpoint = Map.groupBy(all, (series) => wider.get(endpointIn(series)) ?? endpointIn(series));
  if (byName.keys().every((name) => byEndpoint.has(name)))
    return { steps: tableOf(byName, protocols.keys(), protocols) };
  const ungrouped = protocols.keys().filter((name) => byEndpoint.has(name) || !byName.has(name));
  const endpoints = tableOf(byEndpoint, ungrouped, protocols);
  const urls = new Set(all.filter(isOfUrl).map((series) => tagOf(series, "name")));
  return urls.size > MAX_URLS || all.some(isOfEndpoint)
    ? { steps: endpoints }
    : { steps: tableOf(byName, protocols.keys(), protocols), endpoints };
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
      const duration = trendOf(sketchOf(series, "duration"));
      const wasNeverLate = series.every((one) => one.latency === one.duration);
      const row = {
        protocol: protocols.get(name) ?? (tagOf(series[0]!, "protocol") || "http"),
        requests: countOf(series, "count"),
        failed: countOf(series, "failed"),
        duration,
        latency: wasNeverLate ? { ...duration } : trendOf(sketchOf(series, "latency")),
        waiting: trendOf(sketchOf(series, "waiting")),
      };
      return [name, row];
    }),
  );
}

/**
 * Replaces each segment that has too many siblings with `*`, and returns the endpoints that have changed. A thread does so
 * only for the values after its first ones, and every thread has seen other values first.
 */
function widened(endpoints: ReadonlySet<string>): Map<string, string> {
  if (endpoints.size <= MAX_SIBLINGS) return new Map();
  const all = Array.from(endpoints, (endpoint) => ({ endpoint, parts: partsOf(endpoint), start: "" }));
  for (let depth = 1, left = all; left.length > 0; depth++) {
    for (const one of left) one.start += `${one.parts[depth - 1]}/`;
    left = left.filter(({ parts }) => parts.length > depth);
    for (const siblings of Map.groupBy(left, ({ start, parts }) => `${parts.length === depth + 1} ${start}`).values())
      if (new Set(siblings.map(({ parts }) => parts[depth])).size > MAX_SIBLINGS)
        for (const { parts } of siblings) parts[depth] = ANY_SEGMENT;
  }
  return new Map(all.map(({ endpoint, parts }) => [endpoint, parts.join("/")]));
}
