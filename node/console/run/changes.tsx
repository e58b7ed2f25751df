// Shows how a run differs from earlier ones, and which observed series changed with it.

import type { VNode } from "preact";
import type { Baseline, Change, Summary } from "../../core/summary-type.ts";
import { changeRow, isJudged, unjudgedTexts } from "../../summary/change-view.ts";
import { MOVED_TITLE, movedCharts } from "../../summary/comparing/moved.ts";
import { rowName } from "../../summary/selection.ts";
import { heading, sentence } from "../../summary/words.ts";
import { Chart } from "../base/chart.tsx";
import { Badge, Notice } from "../base/parts.tsx";
import { type Column, Table } from "../base/table.tsx";

const COLUMNS: Column<Change>[] = [
  ...(["before", "after", "change"] as const).map((field): Column<Change> => ({
    title: heading(field),
    value: (one) => one[field],
    cell: (one) => changeRow(one)[field],
  })),
  { title: "Range", value: ({ noise }) => noise, cell: (one) => changeRow(one).range },
  {
    title: "Verdict",
    kind: "text",
    value: (one) => changeRow(one).verdict,
    cell: (one) => <Badge text={changeRow(one).verdict} tone={changeRow(one).tone} />,
  },
];

export function Changes({
  changes = [],
  moved = [],
  targets = [],
}: Pick<Baseline, "changes" | "moved"> & Pick<Summary, "targets">): VNode {
  const figure: Column<Change> = {
    title: "Figure",
    kind: "wide",
    value: (one) => rowName(changeRow(one).figure, { targets }),
  };
  return (
    <>
      <Table
        title="Changes"
        rows={changes.filter(isJudged)}
        keyOf={(one) => one.metric + one.statistic}
        columns={[figure, ...COLUMNS]}
      />
      {unjudgedTexts(changes).map((text) => (
        <Notice key={text}>{sentence(text)}</Notice>
      ))}
      {moved.length > 0 && <h2>{MOVED_TITLE}</h2>}
      <div class="charts">
        {movedCharts(moved).map((chart) => (
          <Chart key={chart.title} {...chart} />
        ))}
      </div>
    </>
  );
}
