// Describes a line chart, and draws it for the HTML reports. It is SVG without scripts, because many CI servers block
// scripts. The console draws the same description with uPlot.

import { element, type ElementMaker, html, type Markup } from "./markup.ts";
import { clock } from "./words.ts";

/** Each colour is a variable of the style sheet. */
export type Colour = "blue" | "green" | "amber" | "red" | "purple" | "faint";

export interface Line {
  readonly name: string;
  readonly colour: Colour;
  /** A value is null if nothing was measured. */
  readonly values: readonly (number | null)[];
  readonly isDashed?: boolean;
  readonly isFilled?: boolean;
  /** The values are few, so each gets a dot, and the line joins them across gaps. */
  readonly isSparse?: boolean;
}

export interface Mark {
  readonly atS: number;
  /** The label is drawn in the chart, and the text in its legend. Marks and bands with the same text share an entry. */
  readonly label: string;
  readonly text: string;
  readonly colour: Colour;
}

export interface Band {
  readonly fromS: number;
  readonly toS: number;
  readonly text: string;
  readonly colour: Colour;
}

export interface ChartProps {
  readonly title: string;
  /** The time of each point in seconds since the start of the run, in ascending order. */
  readonly atS: readonly number[];
  readonly lines: readonly Line[];
  readonly marks?: readonly Mark[];
  readonly bands?: readonly Band[];
  readonly isInteger?: boolean;
  /** If true, `atS` has the numbers of runs instead of seconds. */
  readonly isOverRuns?: boolean;
  /** If set, `atS` holds loads instead of seconds, and this formats them. Only the reports of searches use it. */
  readonly formatLoad?: (load: number) => string;
  format(value: number): string;
}

export const TIME_STEPS_S = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21_600, 86_400, 604_800];

/** Coordinates are percentages of the plot, so that a chart fits any width while its labels keep their size. */
const FULL = 100;
const MAX_VALUE_TICKS = 4;
/** The number of time labels, or of event labels, that fit side by side on a phone. */
const MAX_LABELS = 5;
/** A label that is centred further to the right would be cut off on a phone. */
const LAST_CENTRED = 90;

/** Draws the chart. Hovering over a point shows its values in a tooltip. */
export function lineChart(chart: ChartProps): Markup {
  const { title, atS, lines, format, marks = [], bands = [], isInteger, isOverRuns, formatLoad } = chart;
  const place = formatLoad ?? (isOverRuns ? (at: number): string => `run ${at}` : clock);
  const isOverTime = place === clock;
  const first = isOverRuns ? atS[0]! : 0;
  const span = Math.max(1, atS.at(-1)! - first);
  const all = lines.flatMap(({ values }) => values.map((value) => value ?? 0));
  const levels = valueTicks(Math.max(0, ...all), isInteger, Math.min(0, ...all));
  const [bottom, top] = [levels[0]!, levels.at(-1)!];
  const x = (at: number): number => rounded(FULL * Math.min(1, Math.max(0, (at - first) / span)));
  const y = (value: number): number => rounded(FULL * (1 - (value - bottom) / (top - bottom)));
  const box = (from: number, to: number): Markup => html`x="${x(from)}" width="${rounded(x(to) - x(from))}"`;
  const timeStep = TIME_STEPS_S.find((each) => span / each < MAX_LABELS) ?? span;
  const ticks = multiples(isOverTime ? timeStep : Math.max(1, valueStep(span)), span).map((at) => first + at);
  const grid = [...levels.map((value) => `M0 ${y(value)}H${FULL}`), ...ticks.map((at) => `M${x(at)} 0V${FULL}`)];
  const shapes = [
    html`<path class="grid" d="${grid.join("")}"/>`,
    ...bands.map(({ fromS, toS, colour }) => html`<rect class="band ${colour}" ${box(fromS, toS)} height="${FULL}"/>`),
    ...marks.map((mark) => html`<path class="mark ${mark.colour}" d="M${x(mark.atS)} 0V${FULL}"/>`),
    ...lines.flatMap((line) => shapesOf(line, atS, isOverTime, x, y)),
    ...atS.map((at, i) => {
      const texts = lines.map(({ name, values }) => `${name} ${values[i] === null ? "–" : format(values[i]!)}`);
      const near = box(((atS[i - 1] ?? first) + at) / 2, (at + (atS[i + 1] ?? first + span)) / 2);
      return html`<rect ${near} height="${FULL}"><title>${place(at)}: ${texts.join(", ")}</title></rect>`;
    }),
  ];
  let takenUntil = 0;
  const labels = [
    ...levels.map((value) => html`<text class="value" x="-8" y="${y(value)}%" dy="4">${format(value)}</text>`),
    ...ticks.map((at) => html`<text class="time" x="${x(at)}%" y="100%" dy="18">${place(at)}</text>`),
    ...marks.flatMap(({ atS, label, colour }) => {
      if (x(atS) < takenUntil) return [];
      takenUntil = x(atS) + FULL / (MAX_LABELS - 1);
      return [
        html`<text class="mark ${colour}${x(atS) > LAST_CENTRED ? " end" : ""}" x="${x(atS)}%" y="-4">${label}</text>`,
      ];
    }),
  ];
  const legend = lines.map((line) => html`<li><span class="swatch line ${classOf(line)}"></span>${line.name}</li>`);
  const name = `${title} ${formatLoad ? "against the rate" : "over time"}`;
  return html`<section class="card chart"><h2>${title}</h2><svg role="img" aria-label="${name}">
<svg viewBox="0 0 ${FULL} ${FULL}" preserveAspectRatio="none">${shapes}</svg>${labels}</svg>
<ul class="key">${legend}</ul>${eventKey(element, chart)}</section>`;
}

/** Returns the indices of the values that have no neighbour, and so get a dot. */
export function loneIndices(values: ArrayLike<number | null | undefined>): number[] {
  return Array.from(values).flatMap((value, i) =>
    value != null && values[i - 1] == null && values[i + 1] == null ? i : [],
  );
}

/** Returns the legend of a chart's bands and marks, or an empty list if it has none. */
export function eventKey<T>(h: ElementMaker<T>, { bands = [], marks = [] }: ChartProps): T[] {
  const swatches = new Map<string, string>();
  for (const { text, colour } of marks) swatches.set(text, `swatch ${colour}`);
  for (const { text, colour } of bands) swatches.set(text, `swatch band ${colour}`);
  const entries = [...swatches].map(([text, swatch]) => h("li", {}, h("span", { class: swatch }), text));
  return entries.length === 0 ? [] : [h("ul", { class: "key events" }, ...entries)];
}

const classOf = ({ colour, isDashed }: Line): string => (isDashed ? `${colour} dashed` : colour);

/** Returns a line's SVG paths, with its area or dots. The line has gaps at null values and missing intervals. */
function shapesOf(
  line: Line,
  atS: readonly number[],
  isOverTime: boolean,
  x: (at: number) => number,
  y: (value: number) => number,
): Markup[] {
  const parts: number[][] = [];
  for (const [i, value] of line.values.entries()) {
    if (value === null) continue;
    // Two points have a gap if they are much further apart than their neighbours. A live run's spacing is not constant.
    const beside = [i - 1, i + 1].filter((to) => to > 0 && to < atS.length).map((to) => atS[to]! - atS[to - 1]!);
    const isAfterGap = isOverTime && beside.length > 0 && atS[i]! - atS[i - 1]! > 1.5 * Math.max(...beside);
    if (line.isSparse ? parts.length > 0 : parts.at(-1)?.at(-1) === i - 1 && !isAfterGap) parts.at(-1)!.push(i);
    else parts.push([i]);
  }
  const point = (i: number): string => `${x(atS[i]!)} ${y(line.values[i]!)}`;
  // The zero-length segment `h0` draws a dot.
  const through = (part: number[]): string => `M${part.map(point).join("L")}h0`;
  const area = (part: number[]): string => `${through(part)}V${FULL}H${x(atS[part[0]!]!)}`;
  const path = (kind: string, pieces: string[]) =>
    html`<path class="${kind} ${classOf(line)}" d="${pieces.join("")}"/>`;
  // A point between two gaps has no line to be seen by.
  const dotted = (isOverTime || line.isDashed) && !line.isSparse ? parts.filter(({ length }) => length === 1) : parts;
  const dots = dotted.flat().map((i) => through([i]));
  return [
    path("line", parts.map(through)),
    ...(line.isFilled ? [path("area", parts.map(area))] : []),
    ...(dots.length === 0 ? [] : [path("dots", dots)]),
  ];
}

/**
 * Returns the length of an interval. It uses the smallest distance between starts, because intervals may be missing.
 */
export function intervalS(atS: readonly number[]): number {
  return atS.reduce(
    (min, at, i) => (i === 0 ? min : Math.min(min, at - atS[i - 1]!)),
    atS.length > 1 ? Number.POSITIVE_INFINITY : 1,
  );
}

/** Returns the round values of an axis, from `min` or just below it to `max` or just above it. They include 0. */
export function valueTicks(max: number, isInteger = false, min = 0): number[] {
  const step = Math.max(valueStep(max - min), isInteger ? 1 : 0);
  const negative = multiples(step, step * Math.ceil(-min / step))
    .slice(1)
    .map((value) => -value);
  return [...negative.toReversed(), ...multiples(step, step * Math.max(min < 0 ? 0 : 1, Math.ceil(max / step)))];
}

/** Returns the distance between ticks on an axis, which is 1, 2 or 5 times a power of ten. */
function valueStep(max: number): number {
  if (max <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(max / MAX_VALUE_TICKS));
  return power * [1, 2, 5, 10].find((factor) => max / (factor * power) <= MAX_VALUE_TICKS)!;
}

function multiples(step: number, max: number): number[] {
  return Array.from({ length: Math.floor(max / step + 1e-9) + 1 }, (_, i) => i * step);
}

export function rounded(at: number): number {
  return Math.round(at * 100) / 100;
}
