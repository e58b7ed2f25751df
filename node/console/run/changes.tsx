// Shows how a run differs from earlier ones, and which observed series changed with it.

import type { VNode } from "preact";
import type { Baseline, Change } from "../../core/summary-type.ts";
import { changeRow } from "../../summary/change-view.ts";
import { MOVED_TITLE, movedCharts } from "../../summary/comparing/moved.ts";
import { heading } from "../../summary/words.ts";
import { Chart } from "../base/chart.tsx";
import { Badge } from "../base/parts.tsx";
import { type Column, Table } from "../base/table.tsx";

const COLUMNS: Column<Change>[] = [
  { title: "Figure", kind: "wide", value: (one) => changeRow(one).figure },
  ...(["before", "after", "change", "noise"] as const).map((field): Column<Change> => ({
    title: heading(field),
    value: (one) => one[field],
    cell: (one) => changeRow(one)[field],
  })),
  {
    title: "Verdict",
    kind: "text",
    value: (one) => changeRow(one).verdict,
    cell: (one) => <Badge text={changeRow(one).verdict} tone={changeRow(one).tone} />,
  },
];

export function Changes({ changes = [], moved = [] }: Pick<Baseline, "changes" | "moved">): VNode {
  return (
    <>
      <Table title="Changes" rows={changes} keyOf={(one) => one.metric + one.statistic} columns={COLUMNS} />
      {moved.length > 0 && <h2>{MOVED_TITLE}</h2>}
      <div class="charts">
        {movedCharts(moved).map((chart) => (
          <Chart key={chart.title} {...chart} />
        ))}
      </div>
    </>
  );
}
