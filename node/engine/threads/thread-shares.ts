// Divides an agent's share of the load among its load threads.
//
// A new share moves the borders between the threads' parts, and the threads learn of it at different moments. If the
// borders moved at once, a thread might already have started an iteration that now belongs to another thread, which
// would start it again. The borders therefore stay where they are until every thread must have learnt of the change.

import { type Segment, stripeAt } from "../../plan/schedule/schedule.ts";
import { cut, overlaps, type Stripe } from "../../plan/schedule/stripe.ts";

/** For each thread, its part of the load over time. All threads' lists change at the same instants. */
export type ThreadShares = readonly (readonly Segment[])[];

/** Splits the agent's load evenly among `count` threads, but keeps the earlier split `known` until `keptUntilMs`. */
export function threadShares(
  segments: readonly Segment[],
  count: number,
  known: ThreadShares = [],
  keptUntilMs = Number.NEGATIVE_INFINITY,
): ThreadShares {
  const planned = segments.map(({ fromMs }) => fromMs);
  const kept = (known[0] ?? []).map(({ fromMs }) => fromMs).filter((fromMs) => fromMs < keptUntilMs);
  const instants = [...new Set([...planned, ...[...kept, keptUntilMs].filter((fromMs) => fromMs > planned[0]!)])];
  const shares = Array.from({ length: count }, (): Segment[] => []);
  for (const fromMs of instants.sort((a, b) => a - b)) {
    const within = stripeAt(segments, fromMs);
    const before = fromMs < keptUntilMs ? known.map((own) => stripeAt(own, fromMs)) : [];
    const parts = before.some((part) => overlaps(part, within))
      ? withSameBorders(before, within)
      : cut(new Array<number>(count).fill(1), within);
    const isChange = parts.some(({ low }, thread) => low !== shares[thread]!.at(-1)?.stripe.low);
    if (isChange || planned.includes(fromMs))
      parts.forEach((part, thread) => shares[thread]!.push({ fromMs, stripe: { ...part, within } }));
  }
  return shares;
}

/** Fits the threads' ranges to the agent's new range. Only the outer borders move, so no load moves between threads. */
function withSameBorders(parts: readonly Stripe[], { low, width }: Stripe): Stripe[] {
  const inner = parts.slice(1).map((part) => Math.min(Math.max(part.low, low), low + width));
  const borders = [low, ...inner, low + width];
  return parts.map((_, thread) => ({ low: borders[thread]!, width: borders[thread + 1]! - borders[thread]! }));
}
