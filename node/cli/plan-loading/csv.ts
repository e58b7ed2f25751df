// Parses CSV files into data tables, in the dialects that people and spreadsheets write.

import { LoadswarmError } from "../../common/errors.ts";
import { variableNames } from "../../plan/schema/data.ts";
import type { DataTable } from "../../plan/types.ts";
import { fieldNames, findHeader, usedWidth } from "./csv-header.ts";
import { type CsvError, type CsvRecord, readRecords, valuesOf } from "./csv-records.ts";

export type CsvResult = { readonly ok: true; readonly table: DataTable } | CsvError;

export interface CsvFile {
  /** The name of the table in the plan. */
  readonly table: string;
  readonly path: string;
  readonly text: string;
}

/**
 * Parses the CSV files of the plan in `planFile`, whose canonical document is `document`.
 * @throws LoadswarmError PLAN_INVALID
 */
export function parseCsvFiles(
  files: readonly CsvFile[],
  document: string,
  planFile: string,
): Record<string, DataTable> {
  const { used, defined } = variableNames(document);
  const alone = files.length === 1 ? [] : files.map(({ text }) => parseCsv(text));
  const tables = files.map(({ table, path, text }, i) => {
    const elsewhere = alone.flatMap((other, k) => (k !== i && other.ok ? other.table.fields : []));
    const parsed = parseCsv(text, used.difference(new Set([...defined, ...elsewhere])));
    if (parsed.ok) return [table, parsed.table] as const;
    const hint = `The file is used by ${planFile}: data.${table}.`;
    throw new LoadswarmError("PLAN_INVALID", `${path}:${parsed.line} ${parsed.message}`, hint);
  });
  return Object.fromEntries(tables);
}

/** Parses a CSV text with a header into a table. `findHeader` explains `wanted`. */
export function parseCsv(text: string, wanted: ReadonlySet<string> = new Set()): CsvResult {
  const found = findHeader(text.replace(/^\ufeff/, ""), wanted);
  if (!found.ok) return found;
  const { records, error } = readRecords(found.tail, found.separator);
  if (error !== null) return error;
  const [header, ...rows] = records;
  if (header === undefined || rows.length === 0)
    return { ok: false, line: found.tail.line, message: "has a header but no rows" };
  // A column after the last name exists only if it has a value. Otherwise the lines just end with a separator.
  const width = records.reduce((most, { cells }) => Math.max(most, usedWidth(cells.slice(0, header.cells.length))), 1);
  const uneven = unevenRow(header, rows, width);
  if (uneven !== undefined) {
    const count = uneven.cells.length;
    const remedy =
      count > width ? `put a value that contains ${JSON.stringify(found.separator)} in quotes` : "add the missing ones";
    const message = `has ${count} values where the header names ${width} columns (line ${header.line}); ${remedy}`;
    return { ok: false, line: uneven.line, message };
  }
  const [names, ...values] = valuesOf(records).map((row) => row.slice(0, width));
  return { ok: true, table: { fields: fieldNames(names!), rows: values } };
}

/**
 * Returns the first row that does not fit the header. Rows may have more separators than the header only if all of them
 * do, because an extra one in a single row may be an unquoted part of a value.
 */
function unevenRow(header: CsvRecord, rows: readonly CsvRecord[], width: number): CsvRecord | undefined {
  const length = rows[0]!.cells.length;
  const areAlike = length >= width && rows.every(({ cells }) => cells.length === length && usedWidth(cells) <= width);
  return areAlike
    ? undefined
    : rows.find(({ cells }) => cells.length !== width && cells.length !== header.cells.length);
}
