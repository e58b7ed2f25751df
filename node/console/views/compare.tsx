// Compares two runs as `loadswarm compare` does, and draws them over each other.

import type { VNode } from "preact";
import type { SeriesPoint, Summary } from "../../core/summary-type.ts";
import { TARGET_PREFIX } from "../../plan/syntax/observe.ts";
import { agentCountText } from "../../summary/agents.ts";
import { caveatsOf } from "../../summary/comparing/baseline.ts";
import { compare } from "../../summary/comparing/comparison.ts";
import { duration } from "../../summary/format.ts";
import { outcomeOf } from "../../summary/judging/outcome.ts";
import { queriedAt, queryNamesIn } from "../../summary/queried.ts";
import { completePoints } from "../../summary/rendering/timeline.ts";
import { hasEnded } from "../../summary/state.ts";
import { clock, counted, dateText, number, sentence } from "../../summary/words.ts";
import { runPath } from "../base/api.ts";
import { linkTo, useTitle } from "../base/browser.ts";
import { Chart } from "../base/chart.tsx";
import { Badge, Empty, Notice, Problems } from "../base/parts.tsx";
import { usePoll } from "../base/poll.ts";
import { Changes } from "../run/changes.tsx";

export function Compare({ runs }: { runs: readonly [before: string, after: string] }): VNode {
  const first = usePoll<Summary>(runPath(runs[0]), 3000, hasEnded);
  const second = usePoll<Summary>(runPath(runs[1]), 3000, hasEnded);
  useTitle("Comparison");
  const [before, after, error] = [first.value, second.value, first.error ?? second.error];
  if (before === null || after === null)
    return error === null ? <Empty>Loading…</Empty> : <Problems problems={error.problems} />;
  return (
    <>
      <div class="heading">
        <h1>Comparison</h1>
        <a href={linkTo("compare", runs[1], runs[0])}>Swap before and after</a>
      </div>
      <div class="charts">
        <Side name="Before" run={runs[0]} summary={before} />
        <Side name="After" run={runs[1]} summary={after} />
      </div>
      {before.plan !== after.plan && <Notice tone="warn">These are runs of different plans.</Notice>}
      {caveatsOf(before, after).map((text) => (
        <Notice key={text} tone="warn">
          {sentence(text)}
        </Notice>
      ))}
      {!(hasEnded(before) && hasEnded(after)) && <Notice tone="warn">One of the runs has not ended.</Notice>}
      <Notice>Two runs show only the noise within them. From run to run, figures may differ by more.</Notice>
      <Changes changes={compare(before, after)} />
      <Overlays before={completePoints(before)} after={completePoints(after)} />
    </>
  );
}

function Side({ name, run, summary }: { name: string; run: string; summary: Summary }): VNode {
  const { startedAt, durationSeconds, requests } = summary;
  const facts = [startedAt && dateText(startedAt), clock(durationSeconds), counted(requests.total, "request")];
  return (
    <section class="card side">
      <h2>
        {name}: <a href={linkTo("runs", run)}>{run}</a> <Badge {...outcomeOf(summary)} />
      </h2>
      <p class="faint">{[...facts, agentCountText(summary)].filter(Boolean).join(" · ")}</p>
    </section>
  );
}

function Overlays({ before, after }: Record<"before" | "after", readonly SeriesPoint[]>): VNode | null {
  const atS = [...new Set([...before, ...after].map(({ t }) => t))].sort((a, b) => a - b);
  if (atS.length === 0) return null;
  // Hold each value until the next point, because runs of different lengths have intervals of different widths.
  const along = (points: readonly SeriesPoint[], value: (point: SeriesPoint) => number | null) =>
    atS.map((at) => {
      const point = at > (points.at(-1)?.t ?? -1) ? undefined : points.findLast(({ t }) => t <= at);
      return point === undefined ? null : value(point);
    });
  const chart = (title: string, format: (value: number) => string, value: (point: SeriesPoint) => number | null) => {
    const lines = [
      { name: "before", colour: "faint", isDashed: true, values: along(before, value) },
      { name: "after", colour: "blue", values: along(after, value) },
    ] as const;
    return <Chart key={title} title={title} atS={atS} lines={lines} format={format} />;
  };
  return (
    <div class="charts">
      {chart("Response time, p95", duration, ({ p95 }) => p95 || null)}
      {chart("Response time, median", duration, ({ p50 }) => p50 || null)}
      {chart("Requests per second", number, ({ requests }) => requests ?? null)}
      {chart("Failures per second", number, ({ failed }) => failed)}
      {queryNamesIn([...before, ...after]).map((name) =>
        chart(TARGET_PREFIX + name, number, (point) => queriedAt(point, name) ?? null),
      )}
    </div>
  );
}
