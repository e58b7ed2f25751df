// Shows the charts of a run, and explains their marks.

import type { VNode } from "preact";
import type { Summary } from "../../core/summary-type.ts";
import { barChartsOf } from "../../summary/rendering/bars.ts";
import { timelineOf } from "../../summary/rendering/timeline.ts";
import { hasEnded } from "../../summary/state.ts";
import { Chart } from "../base/chart.tsx";
import { Empty } from "../base/parts.tsx";

export function Charts({ summary }: { summary: Summary }): VNode {
  const { charts, key } = timelineOf(summary);
  if (charts.length === 0)
    return <Empty>{hasEnded(summary) ? "This run sent no load." : "The charts begin with the first results."}</Empty>;
  return (
    <>
      <div class="charts">
        {charts.map((chart) => (
          <Chart key={chart.title} {...chart} />
        ))}
      </div>
      <ul class="key" aria-label="Events">
        {key.map(({ swatch, text }) => (
          <li key={text}>
            <span class={`swatch ${swatch}`} /> {text}
          </li>
        ))}
        <li class="aside">Drag in a chart to zoom, and double-click to go back.</li>
      </ul>
      <div class="charts">
        {barChartsOf(summary).map((chart) => (
          <Bars key={chart.title} {...chart} />
        ))}
      </div>
    </>
  );
}

function Bars({ title, rows }: ReturnType<typeof barChartsOf>[number]): VNode {
  return (
    <section class="card bars">
      <h2>{title}</h2>
      <ul>
        {rows.map(({ label, text, tone, sizes }) => (
          <li key={label} class={tone}>
            <span>{label}</span>
            <span>{text}</span>
            {sizes.map((size, i) => (
              <span key={i} class="bar">
                <span style={{ width: `${size}%` }} />
              </span>
            ))}
          </li>
        ))}
      </ul>
    </section>
  );
}
