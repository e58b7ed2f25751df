// Shows the results of a run by the target's instance, and the agents that stand out.

import type { VNode } from "preact";
import { printable } from "../../common/printable.ts";
import type { Summary } from "../../core/summary-type.ts";
import { type PartColumn, type PartRow, partTables } from "../../summary/judging/outliers.ts";
import { heading } from "../../summary/words.ts";
import { Table } from "../base/table.tsx";

function named({ label, finding }: PartRow): VNode {
  return (
    <>
      {printable(label)}
      {finding !== null && (
        <p>
          <span class="warn">{finding}</span>
        </p>
      )}
    </>
  );
}

export function Outliers({ summary }: { summary: Summary }): VNode {
  const figureOf = ({ title, value, text }: PartColumn) => ({ title: heading(title), value, cell: text });
  return (
    <>
      {partTables(summary).map(({ title, noun, rows, columns }) => (
        <Table<PartRow>
          key={title}
          title={title}
          rows={rows}
          keyOf={({ label }) => label}
          columns={[
            { title: heading(noun), kind: "wide", value: ({ label }) => label, cell: named },
            ...columns.map(figureOf),
          ]}
        />
      ))}
    </>
  );
}
