// Lines over the time of a run, as SVG without a script: it shows wherever pages may not run any, as on many CI servers.

import { formatDuration } from "../plan/syntax/units.ts";
import { html, type Markup } from "./markup.ts";

export interface Line {
  readonly name: string;
  /** Its look, by class. */
  readonly look: string;
  /** Of each interval; null where there was nothing to measure. */
  readonly values: readonly (number | null)[];
}

export interface Chart {
  readonly title: string;
  /** Where intervals begin, in seconds from the start of the run, rising. */
  readonly atS: readonly number[];
  readonly lines: readonly Line[];
  /** A value with its unit. */
  readonly shown: (value: number) => string;
  /** What the generator said of itself where it was not well, which is also a class; null for the other intervals. */
  readonly marks: readonly (string | null)[];
  /** There are no halves of them. */
  readonly isWhole?: true;
}

const WIDTH = 960;
const HEIGHT = 200;
const LEFT = 70;
const RIGHT = 26;
const TOP = 10;
const BOTTOM = 24;

const MAX_VALUES = 4;
const MAX_TIMES = 10;
const TIME_STEPS_S = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 14_400, 28_800, 86_400, 604_800];

/** Whoever points at an interval is told its values. */
export function lineChart({ title, atS, lines, shown, marks, isWhole }: Chart): Markup {
  const widthS = intervalS(atS);
  const endS = atS.at(-1)! + widthS;
  const most = Math.max(...lines.flatMap(({ values }) => values.map((value) => value ?? 0)));
  const step = Math.max(valueStep(most), isWhole ? 1 : 0);
  const top = step * Math.max(1, Math.ceil(most / step));
  const x = (seconds: number): number => rounded(LEFT + (seconds / endS) * (WIDTH - LEFT - RIGHT));
  const y = (value: number): number => rounded(TOP + (1 - value / top) * (HEIGHT - TOP - BOTTOM));
  const timeStep = TIME_STEPS_S.find((each) => endS / each <= MAX_TIMES) ?? endS;
  const values = multiples(step, top).map((value) => {
    const text = html`<text class="value" x="${LEFT - 8}" y="${y(value) + 4}">${shown(value)}</text>`;
    return html`<path class="grid" d="M${LEFT} ${y(value)}H${WIDTH - RIGHT}" />${text}`;
  });
  const times = multiples(timeStep, endS).map(
    (time) => html`<text class="time" x="${x(time)}" y="${HEIGHT - 6}">${formatDuration(time * 1000)}</text>`,
  );
  const paths = lines.map(
    ({ look, values }) => html`<path class="${look}" d="${pathOf(values, atS, widthS, x, y)}" />`,
  );
  const intervals = atS.map((from, i) => {
    const told = lines.map(({ name, values }) => `${name} ${values[i] === null ? "-" : shown(values[i]!)}`).join(", ");
    const box = html`<rect
      x="${x(from)}"
      width="${rounded(x(from + widthS) - x(from))}"
      y="${TOP}"
      height="${y(0) - TOP}"
    />`;
    const mark = marks[i] ?? null;
    const note = mark === null ? "" : `, generator ${mark}`;
    return html`<g class="interval ${mark ?? ""}"
      ><title>${formatDuration(from * 1000)}: ${told}${note}</title>${box}</g
    >`;
  });
  const legend = [
    ...lines.map(
      ({ name, look }) =>
        html`<span
          ><svg viewBox="0 0 20 8"><path class="${look}" d="M1 4H19" /></svg> ${name}</span
        >`,
    ),
    ...[...new Set(marks)].flatMap((mark) =>
      mark === null
        ? []
        : [
            html`<span class="${mark}"
              ><svg viewBox="0 0 20 8"><rect width="20" height="8" /></svg> generator ${mark}</span
            >`,
          ],
    ),
  ];
  return html`<figure>
    <figcaption><b>${title}</b> ${legend}</figcaption>
    <svg viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="${title} over time">
      ${values} ${times} ${paths} ${intervals}
    </svg>
  </figure>`;
}

/** Where intervals are missing, or had nothing to measure, the line is broken. */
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
    // A line of no length is a dot, where nothing else follows.
    return follows ? `L${at}` : `M${at}h0`;
  });
  return points.join("");
}

/** How long an interval is; what is missing among them does not count. */
export function intervalS(atS: readonly number[]): number {
  return atS.reduce(
    (least, at, i) => (i === 0 ? least : Math.min(least, at - atS[i - 1]!)),
    atS.length > 1 ? Number.POSITIVE_INFINITY : 1,
  );
}

/** 1, 2 or 5 times a power of ten. */
function valueStep(most: number): number {
  if (most <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(most / MAX_VALUES));
  return power * [1, 2, 5, 10].find((factor) => most / (factor * power) <= MAX_VALUES)!;
}

function multiples(step: number, most: number): number[] {
  return Array.from({ length: Math.floor(most / step + 1e-9) + 1 }, (_, i) => i * step);
}

function rounded(at: number): number {
  return Math.round(at * 10) / 10;
}
