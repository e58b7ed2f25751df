// Converts Artillery's variables and CSV payloads to a plan's data tables.

import { isMap } from "../../plan/syntax/schema-kit.ts";
import { fieldNames, firstLines, SEPARATORS } from "../plan-loading/csv-header.ts";
import { type CsvError, readRecords, valuesOf } from "../plan-loading/csv-records.ts";
import { parseCsv } from "../plan-loading/csv.ts";
import type { Notes } from "./notes.ts";
import { template } from "./templates.ts";
import { listOf, type Values } from "./values.ts";

/** Returns the text of a file whose path is relative to the script, or null if the file does not exist. */
export type ReadFile = (path: string) => string | null;

export function dataOf(variables: unknown, payload: unknown, read: ReadFile, notes: Notes): Values {
  const tables: Values = {};
  for (const [name, value] of Object.entries(isMap(variables) ? variables : {})) {
    const at = notes.below("variables").below(name);
    const rows = listOf(value).filter((each) => !isMap(each) && !Array.isArray(each));
    if (rows.length === 0) at.add("contains no string or number and was omitted");
    else
      tables[name] = {
        fields: [name],
        rows: rows.map((each) => [typeof each === "string" ? literal(each, at) : each]),
      };
    if (rows.length > 1) at.add("rows are used in order, not at random");
  }
  for (const [i, file] of listOf(payload).entries()) {
    const at = notes.below("payload").below(i);
    if (!isMap(file) || typeof file["path"] !== "string" || !Array.isArray(file["fields"]))
      at.add("has no path or no fields and was omitted");
    else tables[`file${i === 0 ? "" : i + 1}`] = tableOf(file["path"], file["fields"].map(String), file, read, at);
    if (isMap(file) && file["order"] !== "sequence") at.add("rows are used in order, not at random");
  }
  return tables;
}

/** Converts the text of a data row. Rows are not templates, so only environment variables can be substituted. */
function literal(text: string, notes: Notes): string {
  const replaced = template(text, notes);
  if (replaced.includes("{{"))
    notes.add("contains variables, which data rows do not support; move them to where this value is used");
  return replaced;
}

/** Converts one CSV payload. A plan's CSV file needs a header line, so the rows of a file without one are inlined. */
function tableOf(path: string, columns: readonly string[], file: Values, read: ReadFile, notes: Notes): Values {
  const text = read(path);
  if (text === null) {
    notes.add(`${path} was not found; it must have "${columns.join(",")}" as its first line`);
    return { csv: path };
  }
  const fields = fieldNames(columns);
  const delimiter = typeof file["delimiter"] === "string" && file["delimiter"] !== "" ? file["delimiter"] : undefined;
  const named = parseCsv(text, new Set(fields));
  if (named.ok && fields.every((field, i) => named.table.fields[i] === field)) return { csv: path };
  const found = rowsOf(text, fields.length, delimiter, file["skipHeader"] === true);
  if (found.ok) return { fields, rows: found.rows.map((values) => values.slice(0, fields.length)) };
  notes.add(`${path}:${found.line} ${found.message}`);
  return { fields, rows: [] };
}

/**
 * Reads a payload by position, as Artillery does. Without a `delimiter`, the separator is the first one that gives
 * every row a value for each field.
 */
function rowsOf(
  text: string,
  width: number,
  delimiter: string | undefined,
  skipHeader: boolean,
): { readonly ok: true; readonly rows: readonly string[][] } | CsvError {
  const { lines, declared = delimiter } = firstLines(text);
  if (lines[0] === undefined) return { ok: false, line: 1, message: "is empty" };
  const errors: CsvError[] = [];
  for (const separator of declared === undefined ? SEPARATORS : [declared]) {
    const { records, error } = readRecords(lines[0], separator);
    const skipped = skipHeader ? 1 : 0;
    const short = records.find(({ cells }) => cells.length < width);
    if (error !== null) errors.push(error);
    else if (short === undefined) return { ok: true, rows: valuesOf(records).slice(skipped) };
    else errors.push({ ok: false, line: short.line, message: `has fewer values than the payload's ${width} fields` });
  }
  // The separator that got furthest is most likely the right one.
  return errors.reduce((furthest, error) => (error.line > furthest.line ? error : furthest));
}

/** Returns the data tables that replace `$randomNumber` ranges. */
export function rangesOf(notes: Notes): Values {
  const tables = Array.from(notes.ranges(), ([name, [first, last]]) => {
    return [name, { fields: [name], rows: Array.from({ length: last - first + 1 }, (_, i) => [first + i]) }] as const;
  });
  return Object.fromEntries(tables);
}
