// Finds the rows that a spreadsheet has beside its data: units below the header, and totals at the end.
//
// Such a row would be sent as a user or an order. But real data can resemble one, as a company called Total does, so a
// table is refused only if two things point the same way.

import type { PackedTable } from "../../engine/data/packed-table.ts";

const NUMBER = /^[+-]?[$€£¥]?\s?[.,]?\d[\d.,'\s]*(e[+-]?\d+)?\s?[$€£¥%]?$/i;
/** A column with fewer numbers than this is not taken for one of numbers. */
const MIN_NUMBERS = 2;
const UNIT =
  /^(?:[[(]\D{1,20}[)\]]|(?:in )?(?:[%$€£¥]|°[CF]|[mkcµn]?[gmslWV]|[kKMGT]i?B|h|min|sec|days?|years?|pcs|lbs?|oz|ft|EUR|USD|GBP|CHF|JPY)(?:\/\w{1,3})?)$/;
/** The group has what follows the word, as in "Total amount". */
const LABEL =
  /^(?:(?:grand |sub-?)?totals?|sum|average|mean|count|summe|gesamt\w*|mittelwert|totale|totaal|somme|suma|合计|合計|итого)\s?:?(?: (.*))?$/i;
/** A spreadsheet may have a dash for an empty cell. */
const isEmpty = (cell: string): boolean => cell === "" || cell === "-";

export interface Rows {
  readonly table: PackedTable;
  readonly rowCount: number;
  readonly width: number;
}

/** Returns "likely" if the first row alone has text in columns of numbers, and "certain" if two signs say that it is units. */
export function firstRowOfUnits(rows: Rows): "certain" | "likely" | null {
  const cells = cellsOf(rows, 0);
  if (cells.some((cell) => NUMBER.test(cell))) return null;
  const odd = cells.filter((cell, column) => !isEmpty(cell) && hasOnlyNumbers(rows, column));
  if (odd.length === 0) return null;
  const hasGap = cells.some((cell, column) => isEmpty(cell) && isFilled(rows, column, 1, rows.rowCount));
  const signs = [hasGap, odd.length > 1, odd.every((cell) => UNIT.test(cell))];
  return signs.filter(Boolean).length >= 2 ? "certain" : "likely";
}

/** A row of totals has a sum and a label or an empty first cell. Without a sum, it has a plain label, a number and a gap. */
export function isRowOfTotals(rows: Rows, row: number): boolean {
  if (row < MIN_NUMBERS) return false;
  const cells = cellsOf(rows, row);
  const labels = cells.map((cell) => LABEL.exec(cell)).filter((match) => match !== null);
  const isGap = (cell: string, column: number): boolean => isEmpty(cell) && isFilled(rows, column, 0, row);
  const hasNumber = cells.some((cell) => NUMBER.test(cell));
  if (labels.some(([, rest]) => rest === undefined) && hasNumber && cells.some(isGap)) return true;
  const isUnnamed = cells.every((cell) => isEmpty(cell) || NUMBER.test(cell)) && isGap(cells[0]!, 0);
  return (labels.length > 0 || isUnnamed) && cells.some((cell, column) => isSum(rows, row, column, cell));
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
function isSum(rows: Rows, row: number, column: number, total: string): boolean {
  if (!/^\W?\s?-?\d/.test(total)) return false;
  return [/[^\d.-]/g, /[^\d,-]/g].some((others) => {
    const read = (cell: string): number => Number(cell.replace(others, "").replace(",", "."));
    const sum = valuesOf(rows, column, 0, row).reduce((rest, cell) => rest + read(cell), 0);
    return sum !== 0 && Math.abs(sum - read(total)) < 0.011;
  });
}
