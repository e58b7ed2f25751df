// Joins the seconds that have signs of one kind of trouble into periods.

import { type Counts, startMsOf } from "../../metrics/series/per-second.ts";
import { isOngoing, type Span, type TimelineInput } from "./found-period.ts";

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

/** Cuts a span at the run's present time. */
export function timesOf({ fromMs, untilMs }: Span, input: TimelineInput): Span & { readonly ongoing: boolean } {
  const endMs = Math.max(fromMs, Math.min(untilMs, input.elapsedMs));
  return { fromMs, untilMs: endMs, ongoing: isOngoing(endMs, input) };
}
