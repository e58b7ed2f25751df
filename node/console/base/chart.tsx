// Draws a run's time series with uPlot, with marks for events and shaded bands for intervals that had problems.

import { h, type VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { type ChartProps, eventKey, loneIndices, TIME_STEPS_S } from "../../summary/chart.ts";
import { clock } from "../../summary/words.ts";

const HEIGHT_PX = 200;

const colourOf = (name: string): string => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);

export function Chart(props: ChartProps): VNode {
  const { title, atS, lines } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const latest = useRef(props);
  latest.current = props;
  const data = [atS, ...lines.map(({ values }) => values)] as uPlot.AlignedData;
  const shape = [document.documentElement.dataset["theme"], ...lines.map(({ name }) => name)].join();
  useLayoutEffect(() => {
    const element = box.current!;
    const made = new uPlot(
      optionsOf(() => latest.current, element.clientWidth),
      data,
      element,
    );
    plot.current = made;
    const observer = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT_PX }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [shape]);
  useLayoutEffect(() => {
    const made = plot.current!;
    const { min, max } = made.scales["x"]!;
    // New data must not undo the user's zoom.
    const isZoomed = min != null && max != null && (min > made.data[0][0]! || max < made.data[0].at(-1)!);
    made.setData(data, !isZoomed);
    if (isZoomed) made.setScale("x", { min, max });
  });
  return (
    <section class="card chart">
      <h2>{title}</h2>
      <div ref={box} />
      {eventKey<VNode>(h, props)}
    </section>
  );
}

function optionsOf(props: () => ChartProps, width: number): uPlot.Options {
  const { lines, format, isInteger, isOverRuns } = props();
  const place = isOverRuns ? (at: number): string => `run ${at}` : clock;
  const grid = { stroke: colourOf("line"), width: 1 };
  const axis = { stroke: colourOf("faint"), grid, ticks: { show: false }, gap: 8, font: "12px system-ui, sans-serif" };
  const wholeSteps = [1, 2, 5].flatMap((step) => Array.from({ length: 10 }, (_, power) => step * 10 ** power));
  // Without a cursor, the legend shows the newest values.
  const shown = (plot: uPlot, series: number, index: number | null) => plot.data[series]?.at(index ?? -1) ?? null;
  const valueIn =
    (text: (value: number) => string): uPlot.Series.Value =>
    (plot, _value, series, index) => {
      const value = shown(plot, series, index);
      return value === null ? "–" : text(value);
    };
  return {
    width,
    height: HEIGHT_PX,
    padding: [18, 14, 0, 0],
    cursor: { y: false, sync: { key: "run" } },
    scales: {
      x: {
        time: false,
        range: (plot, min, max) => {
          // The first point stands at the end of its interval, but a mark or a band may begin with the run.
          const from = !isOverRuns && min <= plot.data[0][0]! ? 0 : min;
          return [from, Math.max(max, from + 1)];
        },
      },
      y: { range: (_plot, min, max) => [Math.min(0, min * 1.08), max > 0 ? max * 1.08 : min < 0 ? 0 : 1] },
    },
    axes: [
      { ...axis, size: 28, space: 64, incrs: TIME_STEPS_S, values: (_plot, ticks) => ticks.map(place) },
      {
        ...axis,
        size: 62,
        values: (_plot, ticks) => ticks.map((tick) => format(tick)),
        ...(isInteger ? { incrs: wholeSteps.sort((a, b) => a - b) } : {}),
      },
    ],
    series: [
      { label: "at", value: valueIn(place) },
      ...lines.map(({ name, colour, isDashed, isFilled, isSparse = false }) => ({
        label: name,
        stroke: colourOf(colour),
        width: 2,
        value: valueIn(format),
        spanGaps: isSparse,
        points: {
          show: true,
          fill: colourOf(colour),
          filter: (plot: uPlot, series: number) =>
            isSparse || isOverRuns === true || plot.data[0].length < 3 ? null : loneIndices(plot.data[series]!),
        },
        ...(isDashed ? { dash: [6, 5] } : {}),
        ...(isFilled ? { fill: `${colourOf(colour)}1c` } : {}),
      })),
    ],
    hooks: { drawAxes: [(plot) => drawEvents(plot, props())] },
  };
}

function drawEvents(plot: uPlot, { marks = [], bands = [] }: ChartProps): void {
  const { ctx, bbox } = plot;
  const [left, right, scale] = [bbox.left, bbox.left + bbox.width, uPlot.pxRatio];
  const xOf = (atS: number) => Math.round(plot.valToPos(atS, "x", true));
  ctx.save();
  for (const { fromS, toS, colour } of bands) {
    const [from, to] = [Math.max(left, xOf(fromS)), Math.min(right, xOf(toS))];
    ctx.fillStyle = `${colourOf(colour)}2a`;
    if (to > from) ctx.fillRect(from, bbox.top, to - from, bbox.height);
  }
  ctx.font = `600 ${11 * scale}px system-ui, sans-serif`;
  ctx.textAlign = "center";
  ctx.textBaseline = "bottom";
  let takenUntil = 0;
  for (const { atS, label, colour } of marks) {
    const [x, half] = [xOf(atS), ctx.measureText(label).width / 2];
    if (x < left || x > right) continue;
    ctx.fillStyle = colourOf(colour);
    ctx.fillRect(x, bbox.top, scale, bbox.height);
    if (x - half < takenUntil) continue;
    ctx.fillText(label, Math.min(x, ctx.canvas.width - half), bbox.top - 2 * scale);
    takenUntil = x + half + 4 * scale;
  }
  ctx.restore();
}
