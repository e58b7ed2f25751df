// Finds the rows that a spreadsheet has beside its data: units below the header, and totals at the end.
//
// Such a row would be sent as a user or an order. But real data can resemble one, as a company called Total does, so a
// table is refused only if two things point the same way.

import type { PackedTable } from "../../engine/data/packed-table.ts";

const NUMBER = /^[+-]?[$€£¥]?\s?[.,]?\d[\d.,'\s]*(e[+-]?\d+)?\s?[$€£¥%]?$/i;
/** A column with fewer numbers than this is not taken for one of numbers. */
const MIN_NUMBERS = 2;
const UNIT =
  /^(?:[[(].{1,20}[)\]]|(?:in )?(?:[%$€£¥]|°[CF]|[mkcµn]?[gmslWV]|[kKMGT]i?B|h|min|sec|days?|years?|pcs|lbs?|oz|ft|EUR|USD|GBP|CHF|JPY)(?:\/\w{1,3})?)$/;
const TOTAL =
  /^(?:(?:grand |sub-?)?totals?|sum|average|mean|count|summe|gesamt\w*|mittelwert|totale|totaal|somme|suma|合计|合計|итого)\s?:?$/i;

export interface Rows {
  readonly table: PackedTable;
  readonly rowCount: number;
  readonly width: number;
}

/** Returns "likely" if the first row alone has text in columns of numbers, and "certain" if that text is units too. */
export function firstRowOfUnits(rows: Rows): "certain" | "likely" | null {
  const cells = cellsOf(rows, 0);
  if (cells.some((cell) => NUMBER.test(cell))) return null;
  const odd = cells.filter((cell, column) => cell !== "" && hasOnlyNumbers(rows, column));
  if (odd.length === 0) return null;
  const isAloneEmpty = cells.some((cell, column) => cell === "" && isFilled(rows, column, 1, rows.rowCount));
  return odd.every((cell) => UNIT.test(cell)) || (isAloneEmpty && odd.length > 1) ? "certain" : "likely";
}

/** A row of totals has numbers and at least two of these: a label, a gap in a column that has no other, and a sum. */
export function endsWithTotals(rows: Rows): boolean {
  const last = rows.rowCount - 1;
  const cells = cellsOf(rows, last);
  const texts = cells.filter((cell) => cell !== "" && !NUMBER.test(cell));
  const hasLabel = texts.length > 0 && texts.every((text) => TOTAL.test(text));
  if (last < MIN_NUMBERS || (texts.length > 0 && !hasLabel) || !cells.some((cell) => NUMBER.test(cell))) return false;
  const hasGap = cells.some((cell, column) => cell === "" && isFilled(rows, column, 0, last));
  if (hasLabel === hasGap) return hasLabel;
  return cells.some((cell, column) => NUMBER.test(cell) && isSum(rows, column, cell));
}

function cellsOf({ table, width }: Rows, row: number): string[] {
  return Array.from({ length: width }, (_, column) => table.text(row, column)!.trim());
}

function* valuesOf({ table }: Rows, column: number, from: number, to: number): Generator<string> {
  for (let row = from; row < to; row++) yield table.text(row, column)!.trim();
}

function isFilled(rows: Rows, column: number, from: number, to: number): boolean {
  return valuesOf(rows, column, from, to).every((cell) => cell !== "");
}

function hasOnlyNumbers(rows: Rows, column: number): boolean {
  let count = 0;
  for (const cell of valuesOf(rows, column, 1, rows.rowCount)) {
    if (cell !== "" && !NUMBER.test(cell)) return false;
    if (cell !== "") count++;
  }
  return count >= MIN_NUMBERS;
}

/** The decimal mark may be a point or a comma. */
function isSum(rows: Rows, column: number, total: string): boolean {
  return [/[^\d.-]/g, /[^\d,-]/g].some((others) => {
    const read = (cell: string): number => Number(cell.replace(others, "").replace(",", "."));
    const sum = valuesOf(rows, column, 0, rows.rowCount - 1).reduce((rest, cell) => rest + read(cell), 0);
    return sum !== 0 && Math.abs(sum - read(total)) < 0.011;
  });
}
