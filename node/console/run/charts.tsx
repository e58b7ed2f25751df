// Shows the charts of a run.

import { h, type VNode } from "preact";
import { useState } from "preact/hooks";
import type { Summary } from "../../core/summary-type.ts";
import { barChartsOf } from "../../summary/rendering/bars.ts";
import { DISTRIBUTION_TITLE, distributionsOf, drawDistribution } from "../../summary/rendering/distribution.ts";
import { LEADING_CHARTS } from "../../summary/rendering/notes.ts";
import { timelineOf } from "../../summary/rendering/timeline.ts";
import { hasEnded } from "../../summary/state.ts";
import { Chart } from "../base/chart.tsx";
import { Empty } from "../base/parts.tsx";

/** `account` is the text about the run, which follows the first charts. */
export function Charts({ summary, account }: { summary: Summary; account: VNode }): VNode {
  const charts = timelineOf(summary).map((chart) => <Chart key={chart.title} {...chart} />);
  if (charts.length === 0)
    return (
      <>
        {account}
        <Empty>{hasEnded(summary) ? "This run sent no load." : "The charts begin with the first results."}</Empty>
      </>
    );
  return (
    <>
      <div class="charts">{charts.slice(0, LEADING_CHARTS)}</div>
      {account}
      <div class="charts">{charts.slice(LEADING_CHARTS)}</div>
      <p class="faint zoom-hint">Drag in a chart to zoom, and double-click to go back.</p>
      <Distribution summary={summary} />
      <div class="charts">
        {barChartsOf(summary).map((chart) => (
          <Bars key={chart.title} {...chart} />
        ))}
      </div>
    </>
  );
}

function Distribution({ summary }: { summary: Summary }): VNode | null {
  const [endpoint, setEndpoint] = useState<string | null>(null);
  const { choices, note } = distributionsOf(summary);
  // In a run with many endpoints, the one that was picked may leave the list while the run goes on.
  const shown = choices.find((one) => one.endpoint === endpoint) ?? choices[0];
  if (shown === undefined) return null;
  return (
    <section class="card distribution">
      <div class="card-head">
        <h2>{DISTRIBUTION_TITLE}</h2>
        {choices.length > 1 && (
          <select
            aria-label="Endpoint"
            onChange={(event) => setEndpoint(choices[event.currentTarget.selectedIndex]!.endpoint)}
          >
            {choices.map((one) => (
              <option key={one.endpoint} selected={one === shown}>
                {one.label}
              </option>
            ))}
          </select>
        )}
      </div>
      {drawDistribution<VNode>(h, shown)}
      {note !== null && <p class="faint">{note}</p>}
    </section>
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
