// Decides in which row of the summary each series of requests is counted, for the tables and the thresholds alike.

import { withRandomIds } from "../../common/random-ids.ts";
import {
  ANY_SEGMENT,
  endpointIn,
  endpointOf,
  isFrequent,
  MAX_SIBLINGS,
  partsOf,
  valueOf,
} from "../../metrics/series/endpoints.ts";
import type { SeriesKey } from "../../metrics/series/series.ts";
import { sum } from "./sums.ts";

const URL_OR_PATH = /^(?:[a-z]+:\/\/|\/)/;

/** Groups series by their row. The names in `planned` are never replaced with `*`. */
export function byRow<S extends SeriesKey & { readonly count?: number }>(
  all: readonly S[],
  planned: Pick<ReadonlySet<string>, "has"> = new Set(),
): Map<string, S[]> {
  const isFree = (route: string): boolean => !planned.has(route) && URL_OR_PATH.test(route);
  const visits = all.map((series) => ({
    route: routeOf(series),
    url: valueOf(series, "name") ?? "",
    requests: series.count ?? 1,
  }));
  const withIds = withRandomIds(
    visits.filter(({ route }) => isFree(route)),
    isFrequent,
  );
  const routeBySeries = new Map(visits.map(({ route }, i) => [all[i]!, withIds.get(route) ?? route]));
  const byRoute = Map.groupBy(all, (series) => routeBySeries.get(series)!);
  const requestsOf = (route: string): number => sum(byRoute.get(route)!.map(({ count = 1 }) => count));
  const wider = widened(new Set(byRoute.keys().filter(isFree)));
  for (const routes of Map.groupBy(wider.keys(), (route) => wider.get(route)).values()) {
    const counts = routes.map(requestsOf).sort((a, b) => a - b);
    const typical = routes.length === 1 ? 0 : counts[Math.floor((counts.length - 1) / 2)]!;
    for (const route of routes)
      if (!route.includes(ANY_SEGMENT) && isFrequent(requestsOf(route), typical)) wider.delete(route);
  }
  return Map.groupBy(all, (series) => wider.get(routeBySeries.get(series)!) ?? routeBySeries.get(series)!);
}

/** A thread counts the first requests of a frequent route under a `*`, which their URL undoes as long as it is known. */
export function routeOf(series: SeriesKey): string {
  const endpoint = endpointIn(series);
  const name = valueOf(series, "name") ?? "";
  return endpoint.includes(ANY_SEGMENT) && name !== endpoint && URL_OR_PATH.test(name) ? endpointOf(name) : endpoint;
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
