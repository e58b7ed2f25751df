// Describes a plan's data table for the examples of failures.

import type { RowSource } from "../../common/actor.ts";
import { plannedVus } from "../../plan/schedule/vu-ids.ts";
import { lineOf } from "../../plan/syntax/row-lines.ts";
import type { DataTable, Scenario } from "../../plan/types.ts";

/** With `isPerVu`, each VU of the scenario keeps one row. */
export function rowSourceOf(
  name: string,
  table: Pick<DataTable, "rowCount"> & { readonly rows: readonly unknown[]; readonly source?: DataTable["source"] },
  scenario?: Pick<Scenario, "executor">,
  isPerVu = false,
): RowSource {
  const { source, rows, rowCount = rows.length } = table;
  const lines = source !== undefined && source.lines.length >= 3 ? source.lines : null;
  return {
    file: lines === null ? `data.${name}` : source!.file,
    lineOf: (row) => (lines === null ? row + 1 : lineOf(lines, row)),
    shareOf: () => 1 / Math.max(1, isPerVu ? Math.min(rowCount, plannedVus(scenario!.executor)) : rowCount),
  };
}
