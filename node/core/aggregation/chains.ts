// Joins the seconds that have signs of one kind of trouble into periods.

import { type Counts, startMsOf } from "../../metrics/series/per-second.ts";
import { type Found, isOngoing, type Span, type TimelineInput } from "./found-period.ts";
import { sum } from "./sums.ts";

/** Signs with no more than this many slots between them belong to one period. */
const MAX_GAP_SLOTS = 2;

/** The slots from `first` to `last`, which both have a sign. */
export interface Chain extends Span {
  readonly first: number;
  readonly last: number;
}

export function chainsOf(counts: Counts, maxGapSlots = MAX_GAP_SLOTS): Chain[] {
  const chains: { first: number; last: number }[] = [];
  for (const slot of counts.keys()) {
    const chain = chains.at(-1);
    if (chain !== undefined && slot - chain.last <= maxGapSlots + 1) chain.last = slot;
    else chains.push({ first: slot, last: slot });
  }
  return chains.map(({ first, last }) => ({ first, last, fromMs: startMsOf(first), untilMs: startMsOf(last + 1) }));
}

export const slotsOf = ({ first, last }: Chain): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

export const countIn = (counts: Counts | undefined, chain: Chain): number =>
  sum(slotsOf(chain).map((slot) => counts?.get(slot) ?? 0));

export function foundOf(kind: Found["kind"], { fromMs, untilMs }: Span, input: TimelineInput): Found {
  const endMs = Math.max(fromMs, Math.min(untilMs, input.elapsedMs));
  return { kind, fromMs, untilMs: endMs, isOngoing: isOngoing(endMs, input) };
}
