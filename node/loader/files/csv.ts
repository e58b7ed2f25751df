// Parses CSV files into data tables, in the dialects that people and spreadsheets write.

import { PackedTable, TableWriter } from "../../engine/data/packed-table.ts";
import { RowLines } from "../../plan/syntax/row-lines.ts";
import type { DataTable } from "../../plan/types.ts";
import { fieldNames, findHeader } from "./csv-header.ts";
import { type CsvError, type Survey, surveyRecords } from "./csv-records.ts";
import { CsvScanner } from "./csv-scanner.ts";
import { firstRowOfUnits, isRowOfTotals } from "./other-rows.ts";
import { type ReadTable, unpacked } from "./read-table.ts";

/** Totals are looked for in this many rows at the end, because a footer may follow them. */
const LAST_ROWS = 3;
const NO_DATA = "which would be sent like the others; delete it, or if it is data, move it to the middle";

export type CsvResult = { readonly ok: true; readonly table: DataTable } | CsvError;

/** Parses a CSV text with a header into a table. `wanted`, the column names that the plan uses, helps find the header. */
export function parseCsv(text: string, wanted: ReadonlySet<string> = new Set()): CsvResult {
  const read = readCsv(text, wanted);
  return read.ok ? { ok: true, table: unpacked(read) } : read;
}

/** Parses CSV into a table whose rows are packed in one buffer, so that millions of rows take little time and memory. */
export function readCsv(text: string, wanted: ReadonlySet<string>): ReadTable | CsvError {
  const found = findHeader(text.replace(/^\ufeff/, ""), wanted);
  if (!found.ok) return found;
  const { tail, separator } = found;
  const { survey: shape, error, allowsPadding, isPadded } = surveyRecords(tail, separator, () => new Shape());
  if (error !== null) return error;
  if (shape.firstLines.size === 0) return { ok: false, line: tail.line, message: "has a header but no rows" };
  const uneven = shape.unevenRow(separator);
  if (uneven !== null) return uneven;
  const scanner = new CsvScanner(tail, separator, allowsPadding);
  scanner.next();
  const fields = fieldNames(scanner.spans.slice(0, shape.width).map((span) => scanner.valueOf(span)));
  const writer = new TableWriter();
  const lines = new RowLines();
  let firstLine = 0;
  const lastLines: number[] = [];
  while (scanner.next()) {
    firstLine ||= scanner.line;
    lines.add(scanner.line);
    lastLines[writer.rowCount % LAST_ROWS] = scanner.line;
    for (let i = 0; i < shape.width; i++) {
      const span = scanner.spans[i]!;
      if (span.hasEscapes) writer.addText(scanner.valueOf(span));
      else if (isPadded || span.isQuoted) writer.addBytes(tail.bytes, span.valueFrom, span.valueTo);
      else writer.addBytes(tail.bytes, span.from, span.to);
    }
    writer.endRow();
  }
  const [{ rowCount }, bytes] = [writer, writer.finish()];
  const rows = { table: new PackedTable(bytes.buffer), rowCount, width: shape.width };
  const units = firstRowOfUnits(rows);
  if (units === "certain") return { ok: false, line: firstLine, message: `is a row of units, ${NO_DATA}` };
  for (let row = Math.max(0, rowCount - LAST_ROWS); row < rowCount; row++)
    if (isRowOfTotals(rows, row))
      return { ok: false, line: lastLines[row % LAST_ROWS]!, message: `is a row of totals, ${NO_DATA}` };
  return {
    ok: true,
    fields,
    rowCount,
    bytes,
    lines: lines.lines,
    isText: true,
    unitsLine: units === null ? undefined : firstLine,
  };
}

/** Finds the number of columns, and the rows whose number of cells differs from it. */
class Shape implements Survey {
  /** The column count. An unnamed column at the end counts only if it has a value, so trailing separators are ignored. */
  width = 1;
  /** Maps each number of cells to the line of the first row that has it. */
  readonly firstLines = new Map<number, number>();
  #headerLine = 0;
  #headerCount = 0;
  #hasValueBeyondHeader = false;

  add({ line, count, spans }: CsvScanner): void {
    if (this.#headerCount === 0) {
      this.#headerLine = line;
      this.#headerCount = count;
    } else if (!this.firstLines.has(count)) this.firstLines.set(count, line);
    for (let i = this.width; i < count; i++) {
      if (spans[i]!.valueFrom === spans[i]!.valueTo) continue;
      if (i < this.#headerCount) this.width = i + 1;
      else this.#hasValueBeyondHeader = true;
    }
  }

  /**
   * Reports the first row that does not fit the header. Extra separators are allowed only if every row has them,
   * because an extra separator in a single row may be part of an unquoted value.
   */
  unevenRow(separator: string): CsvError | null {
    const { width } = this;
    const rows = [...this.firstLines];
    if (rows.length === 1 && rows[0]![0] >= width && !this.#hasValueBeyondHeader) return null;
    const uneven = rows.find(([count]) => count !== width && count !== this.#headerCount);
    if (uneven === undefined) return null;
    const [count, line] = uneven;
    const remedy =
      count > width ? `put a value that contains ${JSON.stringify(separator)} in quotes` : "add the missing ones";
    const message = `has ${count} values where the header names ${width} columns (line ${this.#headerLine}); ${remedy}`;
    return { ok: false, line, message };
  }
}
