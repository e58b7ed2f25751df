// Compares two runs as `loadswarm compare --html` does.

import { h, type VNode } from "preact";
import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import type { ComparisonTable } from "../../summary/comparing/answer.ts";
import { compareRuns } from "../../summary/comparing/two-runs.ts";
import { drawComparison } from "../../summary/rendering/comparison.ts";
import { overlaysOf } from "../../summary/rendering/overlay.ts";
import { hasEnded } from "../../summary/state.ts";
import { heading } from "../../summary/words.ts";
import { runPath } from "../base/api.ts";
import { linkTo, useTitle } from "../base/browser.ts";
import { Chart } from "../base/chart.tsx";
import { Badge, Empty, Problems } from "../base/parts.tsx";
import { usePoll } from "../base/poll.ts";
import { type Column, Table } from "../base/table.tsx";

export function Compare({ runs }: { runs: readonly [before: string, after: string] }): VNode {
  const first = usePoll<Summary>(runPath(runs[0]), 3000, hasEnded);
  const second = usePoll<Summary>(runPath(runs[1]), 3000, hasEnded);
  useTitle("Comparison");
  const [before, after, error] = [first.value, second.value, first.error ?? second.error];
  if (before === null || after === null)
    return error === null ? <Empty>Loading…</Empty> : <Problems problems={error.problems} />;
  const comparison = { ...compareRuns([before, after]), charts: overlaysOf([before, after]) };
  return (
    <>
      <div class="heading">
        <h1>{printable(comparison.title)}</h1>
        <div class="controls">
          <a href={linkTo("runs", runs[0])}>Run before</a>
          <a href={linkTo("runs", runs[1])}>Run after</a>
          <a href={linkTo("compare", runs[1], runs[0])}>Swap before and after</a>
        </div>
      </div>
      {drawComparison<VNode>(h, comparison, {
        chart: (chart) => <Chart key={chart.title} {...chart} />,
        table: (table) => [<Figures key={table.title} {...table} />],
      })}
    </>
  );
}

function Figures({ title, columns, rows }: ComparisonTable): VNode {
  const drawn = columns.map((name, i): Column<(typeof rows)[number]> => ({
    title: heading(name),
    value: ({ cells }) => cells[i]!,
    ...(i === 0 && { kind: "wide" }),
    ...(i === columns.length - 1 && {
      kind: "text",
      cell: ({ cells, tone }) => <Badge text={cells[i]!} tone={tone} />,
    }),
  }));
  return <Table title={title} rows={rows} keyOf={({ cells }) => cells[0]!} columns={drawn} />;
}
