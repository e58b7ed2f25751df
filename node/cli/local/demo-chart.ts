// Draws the demo's chart, which compares the hits that the target counted each second with the planned rate.

const BAR_WIDTH = 30;

/** Returns one line of the chart, such as `  7s  ██████████████████████████████  300 of 300/s  <- note`. */
export function chartLine(second: number, hits: number, planned: number, note: string): string {
  const filled = Math.round(Math.min(1.2, hits / planned) * BAR_WIDTH);
  const bar = "█".repeat(filled).padEnd(BAR_WIDTH, "·");
  const remark = note === "" ? "" : `  <- ${note}`;
  return `  ${`${second}s`.padStart(3)}  ${bar}  ${String(hits).padStart(4)} of ${planned}/s${remark}`;
}

export interface Span {
  readonly name: string;
  /** The span covers the whole seconds of the run from `from` up to, but not including, `to`. */
  readonly from: number;
  readonly to: number;
}

export interface SpanRate extends Span {
  /** The rate is the mean number of hits per second. */
  readonly rate: number;
  readonly held: boolean;
  /** The shortfall in iterations, if the span counts as `held` only because they were dropped for being late. */
  readonly droppedLate: number;
}

/**
 * Checks whether the mean rate of each span is within `tolerance` of the plan (0.03 is 3 %). Means are used because the
 * target counts by wall-clock second, so a 50 ms delay on a busy machine moves hits to the next second without changing
 * the rate.
 *
 * `late` is the total number of iterations that the swarm dropped because the machine was too busy. A span also passes
 * if those drops explain its shortfall and the shortfall is at most `maxLate` (0.1 is 10 %).
 */
export function evaluateSpans(
  hits: readonly number[],
  planned: number,
  spans: readonly Span[],
  tolerance: number,
  { late, maxLate } = { late: 0, maxLate: 0 },
): SpanRate[] {
  let unused = late;
  return spans.map((span) => {
    const seconds = Math.max(1, span.to - span.from);
    const rate = hits.slice(span.from, span.to).reduce((sum, each) => sum + each, 0) / seconds;
    if (Math.abs(rate - planned) <= tolerance * planned) return { ...span, rate, held: true, droppedLate: 0 };
    const missing = Math.round((planned - rate) * seconds);
    const held = missing > 0 && missing <= Math.min(unused, maxLate * planned * seconds);
    if (held) unused -= missing;
    return { ...span, rate, held, droppedLate: held ? missing : 0 };
  });
}
