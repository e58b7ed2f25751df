// A data table as the readers of CSV and JSON files return it.

import { PackedTable } from "../../engine/data/packed-table.ts";
import type { DataTable } from "../../plan/types.ts";

export interface ReadTable {
  readonly ok: true;
  readonly fields: readonly string[];
  readonly rowCount: number;
  /** The rows are in the form that engine/data/packed-table.ts describes, and fill their whole buffer. */
  readonly bytes: Uint8Array;
  /** True if every cell is text. A JSON file may have other values, and rows that lack a field. */
  readonly isText: boolean;
  /** The lines of the rows, as plan/syntax/row-lines.ts has them. */
  readonly lines: readonly number[];
  /** The line of a first row that looks like the units of its columns. */
  readonly unitsLine?: number | undefined;
}

/** Converts a packed table to the inline form of a plan, in which every cell is a string. */
export function unpacked({ fields, rowCount, bytes }: ReadTable): DataTable {
  const table = new PackedTable(bytes.buffer);
  const rows = Array.from({ length: rowCount }, (_, row) => fields.map((__, column) => table.text(row, column) ?? ""));
  return { fields, rows };
}
