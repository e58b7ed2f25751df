// Converts result queries and their responses to and from their wire form.

import type { Query, QueryResponse, Part, Scope } from "../core/frame.ts";
import { EMPTY_BITSET, isEmpty } from "../core/view/bitset.ts";
import { bitsetFromWire, bitsetsToWire } from "./bitset.ts";
import { count, identifier, type Loose, message, messages, timeMs } from "./check.ts";
import { subjectFromWire, subjectToWire } from "./questions.ts";
import { intervalFromWire, pointToWire, totalsFromWire, totalsToWire } from "./reports.ts";

/** The maximum timeout that a query may specify. */
const MAX_TIMEOUT_MS = 60_000;

type Draft<T> = { -readonly [K in keyof T]: T[K] };

export function queryToWire({ scope, isFolded, ...query }: Query): Loose {
  return { ...query, run: subjectToWire(query), folded: isFolded || undefined, scope: scope && scopeToWire(scope) };
}

/** Decodes a query. A query without a scope requests no time series, so it gets no `fromPoint` or `sinceMs`. */
export function queryFromWire(wire: Loose): Query {
  const query: Draft<Query> = {
    id: count(wire, "id"),
    ...subjectFromWire(identifier(wire, "run")),
    have: messages(wire, "have").map((entry) => {
      return { member: identifier(entry, "member"), sequence: count(entry, "sequence") };
    }),
  };
  const scope = message(wire, "scope");
  if (scope === null) return query;
  query.scope = scopeFromWire(scope);
  query.fromPoint = count(wire, "fromPoint");
  query.sinceMs = timeMs(wire, "sinceMs");
  const fromSecond = count(wire, "fromSecond");
  if (fromSecond > 0) query.fromSecond = fromSecond;
  if (wire["folded"] === true) query.isFolded = true;
  if (wire["withExchanges"] === true) query.withExchanges = true;
  return query;
}

export function queryResponseToWire({ id, more, part }: QueryResponse): Loose {
  return { id, more: more || undefined, part: part && partToWire(part) };
}

export function queryResponseFromWire(wire: Loose): QueryResponse {
  const queryResponse: Draft<QueryResponse> = { id: count(wire, "id") };
  if (wire["more"] === true) queryResponse.more = true;
  const part = message(wire, "part");
  if (part !== null) queryResponse.part = partFromWire(part);
  return queryResponse;
}

function scopeToWire({ lineage, view, ask, avoid, silent, timeoutMs }: Scope): Loose {
  return { lineage, view, ...bitsetsToWire({ ask, avoid, silent }), timeoutMs: Math.ceil(timeoutMs) };
}

function scopeFromWire(wire: Loose): Scope {
  return {
    lineage: identifier(wire, "lineage"),
    view: count(wire, "view"),
    ask: bitsetFromWire(wire, "ask"),
    avoid: bitsetFromWire(wire, "avoid"),
    silent: bitsetFromWire(wire, "silent"),
    timeoutMs: count(wire, "timeoutMs", MAX_TIMEOUT_MS),
  };
}

function partToWire(part: Part): Loose {
  const { heard, reported, done, failed, ready = EMPTY_BITSET, totals, intervals, isStale, atMs } = part;
  return {
    ...bitsetsToWire({ heard, reported, done, failed, ready }),
    stale: isStale || undefined,
    atMs,
    ...totalsToWire(totals),
    intervals: intervals.map(pointToWire),
  };
}

function partFromWire(wire: Loose): Part {
  const ready = bitsetFromWire(wire, "ready");
  return {
    ...(isEmpty(ready) ? {} : { ready }),
    heard: bitsetFromWire(wire, "heard"),
    reported: bitsetFromWire(wire, "reported"),
    done: bitsetFromWire(wire, "done"),
    failed: bitsetFromWire(wire, "failed"),
    totals: totalsFromWire(wire),
    intervals: messages(wire, "intervals").map(intervalFromWire),
    isStale: wire["stale"] === true,
    atMs: timeMs(wire, "atMs"),
  };
}
