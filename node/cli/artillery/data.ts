// Converts Artillery's variables and CSV payloads to a plan's data tables.

import { isMap } from "../../plan/syntax/schema-kit.ts";
import { readRecords } from "../plan-loading/csv.ts";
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
function tableOf(path: string, fields: readonly string[], file: Values, read: ReadFile, notes: Notes): Values {
  const text = read(path);
  const csv = text === null || file["delimiter"] !== undefined ? null : readRecords(text);
  if (csv?.ok === false) notes.add(`${path}:${csv.line} ${csv.message}`);
  const isBlank = (values: readonly string[]) => values.length === 1 && values[0]!.trim() === "";
  const records =
    csv?.ok === true ? csv.records.map(({ values }) => values).filter((values) => !isBlank(values)) : null;
  if (records?.[0]?.map((name) => name.trim()).join() === fields.join()) return { csv: path };
  if (records === null) {
    notes.add(`${path} must have "${fields.join(",")}" as its first line and use commas as separators`);
    return { csv: path };
  }
  return {
    fields,
    rows: (file["skipHeader"] === true ? records.slice(1) : records).map((values) => values.slice(0, fields.length)),
  };
}

/** Returns the data tables that replace `$randomNumber` ranges. */
export function rangesOf(notes: Notes): Values {
  const tables = Array.from(notes.ranges(), ([name, [first, last]]) => {
    return [name, { fields: [name], rows: Array.from({ length: last - first + 1 }, (_, i) => [first + i]) }] as const;
  });
  return Object.fromEntries(tables);
}
