// Draws a line chart over the time of a run. The chart is SVG without scripts, because many CI servers block scripts.

import { formatDuration } from "../plan/syntax/units.ts";
import { html, type Markup } from "./markup.ts";

export interface Line {
  readonly name: string;
  /** The CSS class that styles the line. */
  readonly className: string;
  /** The line has one value per interval, which is null if nothing was measured. */
  readonly values: readonly (number | null)[];
}

export interface Chart {
  readonly title: string;
  /** The start of each interval in seconds since the start of the run, in ascending order. */
  readonly atS: readonly number[];
  readonly lines: readonly Line[];
  /** Formats a value with its unit. */
  readonly format: (value: number) => string;
  /** The generator's verdict for each interval, or null if it was `ok`. The verdict is also used as a CSS class. */
  readonly marks: readonly (string | null)[];
  /** These are drawn as vertical lines. */
  readonly events?: readonly ChartEvent[];
  /** If true, the values are integers and the axis gets no fractional ticks. */
  readonly isInteger?: true;
  /** With these ids, each interval is a run of length 1, and the axis counts runs. */
  readonly runs?: readonly string[];
}

export interface ChartEvent {
  readonly atS: number;
  /** The legend names each kind once. The kind is also a CSS class. */
  readonly kind: keyof typeof EVENT_NAMES;
  readonly text: string;
}

const EVENT_NAMES = {
  joined: "agent joined",
  left: "agent left",
  lost: "agent lost",
  scaled: "load changed",
  worse: "worse from here on",
  better: "better from here on",
};

const WIDTH = 960;
const HEIGHT = 200;
const LEFT = 70;
const RIGHT = 26;
const TOP = 10;
const BOTTOM = 24;

const MAX_VALUE_TICKS = 4;
const MAX_TIME_TICKS = 10;
const TIME_STEPS_S = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 14_400, 28_800, 86_400, 604_800];

/** Draws the chart. Hovering over an interval shows its values in a tooltip. */
export function lineChart({ title, atS, lines, format, marks, events = [], isInteger, runs }: Chart): Markup {
  const widthS = intervalS(atS);
  const endS = atS.at(-1)! + widthS;
  const max = Math.max(...lines.flatMap(({ values }) => values.map((value) => value ?? 0)));
  const step = Math.max(valueStep(max), isInteger ? 1 : 0);
  const top = step * Math.max(1, Math.ceil(max / step));
  const x = (seconds: number): number => rounded(LEFT + (seconds / endS) * (WIDTH - LEFT - RIGHT));
  const y = (value: number): number => rounded(TOP + (1 - value / top) * (HEIGHT - TOP - BOTTOM));
  const timeStep = TIME_STEPS_S.find((each) => endS / each <= MAX_TIME_TICKS) ?? endS;
  const values = multiples(step, top).map((value) => {
    const text = html`<text class="value" x="${LEFT - 8}" y="${y(value) + 4}">${format(value)}</text>`;
    return html`<path class="grid" d="M${LEFT} ${y(value)}H${WIDTH - RIGHT}"/>${text}`;
  });
  const ticks = multiples(timeStep, endS).flatMap((at): [number, string][] => {
    if (runs === undefined) return [[at, formatDuration(at * 1000)]];
    return at < endS ? [[at + 0.5, `run ${at + 1}`]] : [];
  });
  const times = ticks.map(([at, text]) => html`<text class="time" x="${x(at)}" y="${HEIGHT - 6}">${text}</text>`);
  const paths = lines.map(
    ({ className, values }) => html`<path class="${className}" d="${pathOf(values, atS, widthS, x, y)}"/>`,
  );
  const intervals = atS.map((from, i) => {
    const texts = lines
      .map(({ name, values }) => `${name} ${values[i] === null ? "-" : format(values[i]!)}`)
      .join(", ");
    const width = rounded(x(from + widthS) - x(from));
    const box = html`<rect x="${x(from)}" width="${width}" y="${TOP}" height="${y(0) - TOP}"/>`;
    const mark = marks[i] ?? null;
    const happened = events.filter((event) => event.atS >= from && event.atS < from + widthS).map(({ text }) => text);
    const note = [...(mark === null ? [] : [`generator ${mark}`]), ...happened].map((text) => `, ${text}`).join("");
    const tooltip = html`<title>${runs?.[i] ?? formatDuration(from * 1000)}: ${texts}${note}</title>`;
    return html`<g class="interval ${mark ?? ""}">${tooltip}${box}</g>`;
  });
  const shown = events.filter((event) => event.atS <= endS);
  const rules = shown.map((event) => html`<path class="event ${event.kind}" d="M${x(event.atS)} ${TOP}V${y(0)}"/>`);
  const swatch = (shape: Markup): Markup => html`<svg viewBox="0 0 20 8">${shape}</svg>`;
  const legend = [
    ...lines.map(
      ({ name, className }) => html`<span>${swatch(html`<path class="${className}" d="M1 4H19"/>`)} ${name}</span>`,
    ),
    ...[...new Set(marks)]
      .filter((mark) => mark !== null)
      .map(
        (mark) => html`<span class="${mark}">${swatch(html`<rect width="20" height="8"/>`)} generator ${mark}</span>`,
      ),
    ...[...new Set(shown.map(({ kind }) => kind))].map(
      (kind) => html`<span>${swatch(html`<path class="event ${kind}" d="M10 -2V10"/>`)} ${EVENT_NAMES[kind]}</span>`,
    ),
  ];
  return html`<figure><figcaption><b>${title}</b> ${legend}</figcaption>
<svg viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="${title} over time">
${values}
${times}
${[...rules, ...paths]}
${intervals}
</svg></figure>`;
}

/** Returns the SVG path of a line, with gaps where intervals are missing or have no value. */
function pathOf(
  values: Line["values"],
  atS: Chart["atS"],
  widthS: number,
  x: (seconds: number) => number,
  y: (value: number) => number,
): string {
  const points = values.map((value, i) => {
    if (value === null) return "";
    const follows = i > 0 && values[i - 1] !== null && atS[i]! - atS[i - 1]! < 1.5 * widthS;
    const at = `${x(atS[i]! + widthS / 2)} ${y(value)}`;
    // The zero-length segment `h0` draws a dot if no further point follows.
    return follows ? `L${at}` : `M${at}h0`;
  });
  return points.join("");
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

/** Returns the distance between ticks on the value axis, which is 1, 2 or 5 times a power of ten. */
function valueStep(max: number): number {
  if (max <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(max / MAX_VALUE_TICKS));
  return power * [1, 2, 5, 10].find((factor) => max / (factor * power) <= MAX_VALUE_TICKS)!;
}

function multiples(step: number, max: number): number[] {
  return Array.from({ length: Math.floor(max / step + 1e-9) + 1 }, (_, i) => i * step);
}

function rounded(at: number): number {
  return Math.round(at * 10) / 10;
}
