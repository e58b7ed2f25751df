// Draws the distribution of response times, for both the HTML report and the console. The axis is logarithmic, so that
// a slow tail or a second peak shows beside the usual times.

import { printable } from "../../common/printable.ts";
import type { Histogram, Summary, Trend } from "../../core/summary-type.ts";
import { rounded, valueTicks } from "../chart.ts";
import { duration, percent } from "../format.ts";
import type { ElementMaker } from "../markup.ts";
import { nounOf } from "../metrics.ts";
import { endpointsOf, rowName } from "../selection.ts";
import { counted, number } from "../words.ts";

export const DISTRIBUTION_TITLE = "Distribution of response times";

/** The axis is at least this many bars wide, so that a few equal times do not fill the chart. */
const MIN_SLOTS = 24;
/** A bar is at least this high, in percent, so that a single slow request can be seen. */
const MIN_HEIGHT = 1.5;
/** This many times fit side by side on a phone. */
const MAX_TICKS = 5;
/** The bar of the zeros stands this many bars before the others. */
const ZERO_SLOTS = 4;

/** They have the colours of the same percentiles in the chart over time. */
const MARKS = [
  ["median", "med", "blue"],
  ["p95", "p(95)", "amber"],
  ["p99", "p(99)", "purple"],
] as const;

export interface Distribution {
  /** The name of the endpoint, or null for the whole run. */
  readonly endpoint: string | null;
  readonly label: string;
  readonly noun: string;
  readonly requests: number;
  readonly duration: Trend;
  readonly histogram: Histogram;
}

/** Returns what the reader can pick, the whole run first, and a note if some endpoints are not among it. */
export function distributionsOf(summary: Summary): { choices: Distribution[]; note: string | null } {
  const { distribution, requests, packages } = summary;
  if (distribution === undefined) return { choices: [], note: null };
  const noun = nounOf(summary);
  const hasBoth = packages !== undefined && packages.calls > 0 && packages.calls < requests.total;
  const label = `All ${noun}s${hasBoth ? " and measured calls" : ""}`;
  const rows = Object.entries(endpointsOf(summary)).filter(([, step]) => step.duration.count > 0);
  const endpoints = rows.flatMap(([endpoint, step]): Distribution[] => {
    const { histogram } = step;
    const noun = nounOf({ steps: { step } });
    return histogram === undefined
      ? []
      : [{ ...step, histogram, noun, endpoint, label: printable(rowName(endpoint, summary)) }];
  });
  const note = `The list has the slowest, busiest and most failing ${endpoints.length} of ${counted(rows.length, "endpoint")}.`;
  return {
    choices: [
      { ...distribution, endpoint: null, label, noun, requests: requests.total },
      ...(rows.length > 1 ? endpoints : []),
    ],
    note: endpoints.length < rows.length ? note : null,
  };
}

/** Hovering over a bar shows its bounds and its count. */
export function drawDistribution<T>(h: ElementMaker<T>, one: Distribution): T {
  const { label, noun, requests, duration: trend, histogram } = one;
  const { scale, offset, counts, zeroCount } = histogram;
  const padding = Math.max(1, Math.ceil((MIN_SLOTS - counts.length) / 2));
  const firstSlot = padding + (zeroCount > 0 ? ZERO_SLOTS : 0);
  const slots = firstSlot + counts.length + padding;
  const msAt = (bucket: number): number => 2 ** ((offset + bucket) / 2 ** scale);
  const x = (slot: number): string => `${rounded((100 * slot) / slots)}%`;
  const isZero = (ms: number): boolean => zeroCount > 0 && (counts.length === 0 || ms < msAt(-1));
  const slotOf = (ms: number): number =>
    isZero(ms) ? 0.5 : Math.max(0, Math.min(slots, firstSlot + Math.log2(ms) * 2 ** scale - offset));
  const levels = valueTicks(Math.max(zeroCount, ...counts), true);
  const heightOf = (count: number): number => rounded((100 * count) / levels.at(-1)!);
  const bar = (slot: number, count: number, times: string): T[] => {
    if (count === 0) return [];
    const height = Math.max(MIN_HEIGHT, heightOf(count));
    const title = h("title", {}, `${times}: ${counted(count, noun)} (${percent(count / trend.count)})`);
    return [h("rect", { x: x(slot), y: `${rounded(100 - height)}%`, width: x(1), height: `${height}%` }, title)];
  };
  const bound = (bucket: number): string => duration(Number(msAt(bucket).toPrecision(3)));
  const ticks = counts.length === 0 ? [] : timeTicks(msAt(zeroCount > 0 ? 0 : -padding), msAt(counts.length + padding));
  const shapes = [
    ...levels.flatMap((count) => {
      const y = `${rounded(100 - heightOf(count))}%`;
      const text = h("text", { class: "value", x: -8, y, dy: 4 }, count < 1e5 ? number(count) : COMPACT.format(count));
      return [h("line", { class: "grid", x2: "100%", y1: y, y2: y }), text];
    }),
    ...[...(zeroCount > 0 ? [0] : []), ...ticks].flatMap((ms) => {
      const at = x(slotOf(ms));
      const text = h("text", { x: at, y: "100%", dy: 18 }, duration(ms));
      return [h("line", { class: "grid", x1: at, x2: at, y2: "100%" }), text];
    }),
    ...bar(0, zeroCount, "0s"),
    ...counts.flatMap((count, i) => bar(firstSlot + i, count, `${bound(i)} to ${bound(i + 1)}`)),
    // Each label is higher than the one before it and ends at its own line, so that close marks stay readable.
    ...MARKS.flatMap(([name, statistic, colour], i) => {
      const [at, y] = [x(slotOf(trend[statistic])), -9 - 12 * i];
      const text = h("text", { class: `mark ${colour}`, x: at, y, dx: -3 }, name);
      return [h("line", { class: `mark ${colour}`, x1: at, x2: at, y1: y - 9, y2: "100%" }), text];
    }),
  ];
  const figures = MARKS.map(([name, statistic]) => `${name} ${duration(trend[statistic])}`);
  const key = MARKS.map(([, , colour], i) => h("li", {}, h("span", { class: `swatch ${colour}` }), figures[i]!));
  const untimed = requests - trend.count;
  const caption =
    `${label}: ${counted(trend.count, noun)} from ${duration(trend.min)} to ${duration(trend.max)}` +
    `${untimed > 0 ? `, and ${number(untimed)} without a response time` : ""}. The time axis is logarithmic.`;
  return h(
    "figure",
    {},
    h("svg", { role: "img", "aria-label": `Histogram of response times: ${figures.join(", ")}` }, ...shapes),
    h("ul", { class: "key" }, ...key),
    h("figcaption", { class: "faint" }, caption),
  );
}

const COMPACT = new Intl.NumberFormat("en", { notation: "compact" });

const decades = (...factors: number[]): number[] =>
  [0.001, 0.01, 0.1, 1, 10, 100, 1000].flatMap((power) => factors.map((factor) => factor * power));
const minutes = (...all: number[]): number[] => all.map((count) => count * 60_000);

/** The times with a label in milliseconds, from the densest choice to the sparsest. */
const TICKS_MS = [
  [...decades(1, 2, 5), 10_000, ...minutes(0.5, 1, 2, 5, 10, 30, 60, 120, 300, 600)],
  [...decades(1, 3), 10_000, ...minutes(0.5, 2, 5, 20, 60, 180, 600)],
  [...decades(1), 10_000, ...minutes(1, 10, 60, 600)],
  [0.01, 1, 100, 10_000, ...minutes(10, 600)],
];

/** Returns round times between two bounds. Over a short range the axis is almost linear, and gets even steps. */
function timeTicks(fromMs: number, toMs: number): number[] {
  const within = (all: readonly number[]): number[] => all.filter((ms) => ms >= fromMs && ms <= toMs);
  const ticks = TICKS_MS.map(within).find(({ length }) => length <= MAX_TICKS) ?? within(TICKS_MS.at(-1)!);
  if (ticks.length > 2) return ticks;
  // A step for the whole range could leave a single tick inside it.
  const step = valueTicks(0.75 * (toMs - fromMs))[1]!;
  return within(Array.from({ length: MAX_TICKS }, (_, i) => (Math.ceil(fromMs / step) + i) * step));
}
