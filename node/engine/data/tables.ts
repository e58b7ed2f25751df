// Reads the data tables of a run, whether their rows are in the plan or in a file, and picks rows in a table's order.

import { vuIdsOf } from "../../plan/schedule/vu-ids.ts";
import type { DataTable, Plan } from "../../plan/types.ts";
import type { RunInputs } from "../resources.ts";
import { PackedTable } from "./packed-table.ts";
import { NO_ROW } from "./row-supply.ts";
import type { UniqueRows } from "./unique-rows.ts";

/** Says which scenario reads a table. A single iteration outside a run, as in `debug`, has no `uniqueRows`. */
export interface RowContext {
  readonly scenario: number;
  readonly uniqueRows?: UniqueRows | null;
}

export function openTables(plan: Plan, files: RunInputs["files"]): Record<string, Table> {
  return Object.fromEntries(Object.keys(plan.data).map((name) => [name, new Table(plan, name, files)]));
}

export class Table {
  readonly order: NonNullable<DataTable["order"]> | "sequence";
  readonly rowCount: number;
  readonly #plan: Plan;
  readonly #name: string;
  readonly #rows: DataTable["rows"];
  readonly #packed: PackedTable | null;
  readonly #vuIds: ((vu: number) => number)[] = [];

  constructor(plan: Plan, name: string, files: RunInputs["files"]) {
    const { order = "sequence", rows, file, rowCount = rows.length } = plan.data[name]!;
    this.order = order;
    this.rowCount = rowCount;
    this.#plan = plan;
    this.#name = name;
    this.#rows = rows;
    this.#packed = file !== undefined && Object.hasOwn(files, file) ? new PackedTable(files[file]!) : null;
  }

  /**
   * Returns the index of the row for an iteration, or -1 if a `unique` table has none left. `row` is the number that
   * the executor gave the iteration. Each call may give another row, so an iteration calls this only once.
   */
  rowOf({ scenario, uniqueRows }: RowContext, row: number, vu: number): number {
    switch (this.order) {
      case "sequence":
        return row % this.rowCount;
      case "random":
        return Math.floor(Math.random() * this.rowCount);
      case "per-vu":
        return ((this.#vuIds[scenario] ??= vuIdsOf(this.#plan, scenario))(vu) - 1) % this.rowCount;
      case "unique":
        return uniqueRows?.take(this.#name, row, vu) ?? (row < this.rowCount ? row : NO_ROW);
    }
  }

  /** Returns null if the cell has no value, because its object in a JSON file lacks the field. */
  text(row: number, column: number): string | null {
    return this.#packed === null ? (this.#rows[row]?.[column] ?? null) : this.#packed.text(row, column);
  }

  /** Returns true if the text is a JSON value other than a string. */
  isJson(row: number, column: number): boolean {
    return this.#packed?.isJson(row, column) ?? false;
  }
}
