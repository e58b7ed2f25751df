// Reads the CSV and JSON files of a plan's data tables, and decides which tables are inlined in the plan.

import { basename } from "node:path";
import type { PlanDiagnostic } from "../../common/diagnostic.ts";
import { LoadswarmError } from "../../common/errors.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { variableNames, withTables } from "../../plan/schema/data.ts";
import { pathText } from "../../plan/syntax/diagnostics.ts";
import type { DataTable } from "../../plan/types.ts";
import { withBlobs } from "./blobs.ts";
import type { CsvError } from "./csv-scanner.ts";
import { readCsv } from "./csv.ts";
import { readJsonTable } from "./json-table.ts";
import { type ReadTable, unpacked } from "./read-table.ts";

/** A first pass finds a CSV file's columns in this many characters, so that the whole file is parsed only once. */
const PREVIEW_CHARS = 4 * LIMITS.textBytes;
/** Larger tables are never inlined. A table near this size may still fit if most of its columns are unused. */
const MAX_INLINED_BYTES = 8 * LIMITS.textBytes;

export interface TableFile {
  /** The name of the table in the plan. */
  readonly table: string;
  readonly format: "csv" | "json";
  readonly path: string;
  readonly text: string;
}

/**
 * Returns the document with the small tables inlined, and the other tables as binary files. A table is inlined whenever
 * it fits, because agents then have no files to fetch before the run.
 * @throws LoadswarmError PLAN_INVALID
 */
export function withTableFiles(
  document: string,
  files: readonly TableFile[],
  planFile: string,
): { document: string; packed: Record<string, Uint8Array>; warnings: PlanDiagnostic[] } {
  const read = readAll(files, document, planFile);
  const warnings = read.flatMap(([, { unitsLine }], i) =>
    unitsLine === undefined ? [] : [unitsWarning(files[i]!, unitsLine)],
  );
  const tables = read.toSorted(([, a], [, b]) => a.bytes.length - b.bytes.length);
  const { data } = JSON.parse(document) as { data: Record<string, { rows?: unknown[] }> };
  let rowsLeft = Object.values(data).reduce((left, { rows }) => left - (rows?.length ?? 0), LIMITS.rows as number);
  const inlined = new Map<string, DataTable>();
  for (const [name, table] of tables) {
    if (!table.isText || table.rowCount > rowsLeft || table.bytes.length > MAX_INLINED_BYTES) continue;
    rowsLeft -= table.rowCount;
    inlined.set(name, unpacked(table));
  }
  for (;;) {
    const packed: Record<string, Uint8Array> = {};
    // Keep the tables in the plan's order, because the order decides how columns with the same name are renamed.
    const entries = files.map(({ table: name, path }) => {
      const { fields, rowCount, bytes, lines } = tables.find(([each]) => each === name)![1];
      const file = `data:${name}`;
      if (!inlined.has(name)) packed[file] = bytes;
      return [
        name,
        { ...(inlined.get(name) ?? { fields, rows: [], file, rowCount }), source: { file: basename(path), lines } },
      ] as const;
    });
    const result = withTables(document, Object.fromEntries(entries));
    const largest = [...inlined.keys()].at(-1);
    if (largest === undefined || sizeWithFiles(result, Object.keys(packed)) <= LIMITS.textBytes)
      return { document: result, packed, warnings };
    inlined.delete(largest);
  }
}

function unitsWarning({ table, path }: TableFile, line: number): PlanDiagnostic {
  const message = `${path}:${line} alone has text in columns of numbers, and is sent as a row; delete it if it names units`;
  return { path: pathText(["data", table]), line: 1, column: 1, message };
}

/** Estimates the document's size once `names` are listed under `files`, allowing nine digits for each file's size. */
function sizeWithFiles(document: string, names: readonly string[]): number {
  const empty = Object.fromEntries(names.map((name) => [name, new Uint8Array(0)]));
  return Buffer.byteLength(withBlobs(document, empty).document) + 9 * names.length;
}

function readAll(files: readonly TableFile[], document: string, planFile: string): [string, ReadTable][] {
  const { used, defined } = variableNames(document);
  const ofJson = files.map(({ format, text }) => (format === "json" ? readJsonTable(text) : null));
  const alone = files.length === 1 ? [] : files.map(({ text }, i) => ofJson[i] ?? preview(text));
  return files.map(({ table, path, text }, i) => {
    const elsewhere = alone.flatMap((other, k) => (k !== i && other.ok ? other.fields : []));
    const read = ofJson[i] ?? readCsv(text, used.difference(new Set([...defined, ...elsewhere])));
    if (read.ok) return [table, read];
    const hint = `The file is used by ${planFile}: data.${table}.`;
    throw new LoadswarmError("PLAN_INVALID", `${path}:${read.line} ${read.message}`, hint);
  });
}

function preview(text: string): ReadTable | CsvError {
  return readCsv(text.length <= PREVIEW_CHARS ? text : text.slice(0, text.lastIndexOf("\n", PREVIEW_CHARS)), new Set());
}
