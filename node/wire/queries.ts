// Converts result queries and their responses to and from their wire form.

import type { Query, QueryResponse, Part, Scope } from "../core/frame.ts";
import { EMPTY_BITSET, isEmpty } from "../core/view/bitset.ts";
import { bitsetFromWire, bitsetToWire } from "./bitset.ts";
import { count, identifier, type Loose, MAX_TIME_MS, message, messages, number } from "./check.ts";
import { intervalFromWire, pointToWire, totalsFromWire, totalsToWire } from "./reports.ts";

/** The maximum timeout that a query may specify. */
const MAX_TIMEOUT_MS = 60_000;

type Draft<T> = { -readonly [K in keyof T]: T[K] };

export function queryToWire({ scope, isFolded, ...query }: Query): Loose {
  return { ...query, folded: isFolded || undefined, scope: scope && scopeToWire(scope) };
}

/** Decodes a query. A query without a scope requests no time series, so it gets no `fromPoint` or `sinceMs`. */
export function queryFromWire(wire: Loose): Query {
  const query: Draft<Query> = {
    id: count(wire, "id"),
    run: identifier(wire, "run"),
    have: messages(wire, "have").map((entry) => {
      return { member: identifier(entry, "member"), sequence: count(entry, "sequence") };
    }),
  };
  const scope = message(wire, "scope");
  if (scope === null) return query;
  query.scope = scopeFromWire(scope);
  query.fromPoint = count(wire, "fromPoint");
  query.sinceMs = number(wire, "sinceMs", 0, MAX_TIME_MS);
  const fromSecond = count(wire, "fromSecond");
  if (fromSecond > 0) query.fromSecond = fromSecond;
  if (wire["folded"] === true) query.isFolded = true;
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
  const [asked, avoided, silenced] = [bitsetToWire(ask), bitsetToWire(avoid), bitsetToWire(silent)];
  return {
    lineage,
    view,
    ask: asked.bits,
    askGaps: asked.gaps,
    avoid: avoided.bits,
    avoidGaps: avoided.gaps,
    silent: silenced.bits,
    silentGaps: silenced.gaps,
    timeoutMs: Math.ceil(timeoutMs),
  };
}

function scopeFromWire(wire: Loose): Scope {
  return {
    lineage: identifier(wire, "lineage"),
    view: count(wire, "view"),
    ask: bitsetFromWire(wire, "ask", "askGaps"),
    avoid: bitsetFromWire(wire, "avoid", "avoidGaps"),
    silent: bitsetFromWire(wire, "silent", "silentGaps"),
    timeoutMs: count(wire, "timeoutMs", MAX_TIMEOUT_MS),
  };
}

function partToWire({
  heard,
  reported,
  done,
  failed,
  ready = EMPTY_BITSET,
  totals,
  intervals,
  isStale,
  atMs,
}: Part): Loose {
  const sets = [heard, reported, done, failed, ready].map(bitsetToWire);
  return {
    heard: sets[0]!.bits,
    heardGaps: sets[0]!.gaps,
    reported: sets[1]!.bits,
    reportedGaps: sets[1]!.gaps,
    done: sets[2]!.bits,
    doneGaps: sets[2]!.gaps,
    failed: sets[3]!.bits,
    failedGaps: sets[3]!.gaps,
    ready: sets[4]!.bits,
    readyGaps: sets[4]!.gaps,
    stale: isStale || undefined,
    atMs,
    ...totalsToWire(totals),
    intervals: intervals.map(pointToWire),
  };
}

function partFromWire(wire: Loose): Part {
  const ready = bitsetFromWire(wire, "ready", "readyGaps");
  return {
    ...(isEmpty(ready) ? {} : { ready }),
    heard: bitsetFromWire(wire, "heard", "heardGaps"),
    reported: bitsetFromWire(wire, "reported", "reportedGaps"),
    done: bitsetFromWire(wire, "done", "doneGaps"),
    failed: bitsetFromWire(wire, "failed", "failedGaps"),
    totals: totalsFromWire(wire),
    intervals: messages(wire, "intervals").map(intervalFromWire),
    isStale: wire["stale"] === true,
    atMs: number(wire, "atMs", 0, MAX_TIME_MS),
  };
}
