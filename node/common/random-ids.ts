// Finds the ids that `endpointOf` has missed, by comparing the values that a run has had in each place of a path.

import { ANY_SEGMENT, ID, isRandomToken, partsOf } from "./url-pattern.ts";

/** A place has ids if so many of its values have one length. With fewer, the files of a folder could be taken for ids. */
const MIN_VALUES = 20;
/** They must also be this part of its values, because among many words some have the same length by chance. */
const MIN_FRACTION = 0.8;
/** Shorter values are codes, such as those of languages. */
const MIN_LENGTH = 4;

export interface Visit {
  readonly route: string;
  /** One URL of the route. It is the route itself if that has no ids, or if its URLs are no longer known. */
  readonly url: string;
  readonly requests: number;
}

interface Path extends Visit {
  readonly parts: string[];
  readonly values: readonly string[];
  start: string;
}

/**
 * Maps each route to one with `{id}` in the places that keep getting new values. A value for which `isFrequent` is true,
 * such as `search` among the ids of orders, keeps its route.
 */
export function withRandomIds(
  visits: readonly Visit[],
  isFrequent: (requests: number, typical: number) => boolean,
): Map<string, string> {
  if (visits.length < MIN_VALUES) return new Map();
  const all = visits.map((visit): Path => ({
    ...visit,
    parts: partsOf(visit.route),
    values: partsOf(visit.url.split(/[?#]/, 1)[0]!),
    start: "",
  }));
  for (let depth = 1, left = all; left.length >= MIN_VALUES; depth++) {
    for (const one of left) one.start += `${one.parts[depth - 1]}/`;
    left = left.filter(({ parts }) => parts.length > depth);
    for (const place of Map.groupBy(left, ({ start }) => start).values())
      if (place.length >= MIN_VALUES) replaceIds(place, depth, isFrequent);
  }
  return new Map(all.map(({ route, parts }) => [route, parts.join("/")]));
}

/** A file's extension and the keys of a query are no part of an id. */
const stemOf = (segment = ""): string => segment.split(/[.?]/, 1)[0]!;

function replaceIds(
  place: readonly Path[],
  depth: number,
  isFrequent: (requests: number, typical: number) => boolean,
): void {
  const requests = new Map<string, number>();
  for (const { parts, values, requests: count } of place) {
    const [part, value] = [stemOf(parts[depth]), stemOf(values[depth])];
    // A number or a UUID is always recognised, so a word beside those is none of them.
    const mayBeRandom = part === ID ? isRandomToken(value) : part !== ANY_SEGMENT && !part.includes("{");
    if (mayBeRandom) requests.set(value, (requests.get(value) ?? 0) + count);
  }
  const byLength = Map.groupBy(requests.keys(), ({ length }) => length);
  const ids = byLength.values().find(({ length }) => length >= Math.max(MIN_VALUES, MIN_FRACTION * requests.size));
  if (ids === undefined || ids[0]!.length < MIN_LENGTH) return;
  const typical = ids.map((id) => requests.get(id)!).sort((a, b) => a - b)[Math.floor(ids.length / 2)]!;
  for (const { parts } of place) {
    const part = stemOf(parts[depth]);
    const isId = part.length === ids[0]!.length && requests.has(part) && !isFrequent(requests.get(part)!, typical);
    if (isId) parts[depth] = ID + parts[depth]!.slice(part.length);
  }
  // A thread has put further values behind a `*`, without their extensions and keys. So those must be the same for all.
  for (const paths of Map.groupBy(place, ({ parts }) => parts.length === depth + 1).values()) {
    const [only, other] = new Set(paths.map(({ parts }) => parts[depth]!).filter((part) => part.startsWith(ID)));
    if (only === undefined || other !== undefined) continue;
    for (const { parts } of paths) if (parts[depth] === ANY_SEGMENT) parts[depth] = only;
  }
}
