// Parses a CSV file (RFC 4180) into a data table. The first line must name the columns.

import { readIdentifier } from "../../plan/schema/expect.ts";
import type { DataTable } from "../../plan/types.ts";

export type CsvResult = { readonly ok: true; readonly table: DataTable } | CsvError;

interface CsvError {
  readonly ok: false;
  readonly line: number;
  readonly message: string;
}

interface CsvRecord {
  /** The record starts on this line, counted from 1. */
  readonly line: number;
  readonly values: readonly string[];
}

/** Returns all records of a CSV text, including the header. Blank lines are skipped. */
export function readRecords(text: string): { readonly ok: true; readonly records: readonly CsvRecord[] } | CsvError {
  const records: CsvRecord[] = [];
  let at = text.startsWith("\ufeff") ? 1 : 0;
  let line = 1;
  while (at < text.length) {
    const record = readRecord(text, at);
    if (typeof record === "string") return { ok: false, line, message: record };
    if (record.values.length > 1 || record.values[0] !== "") records.push({ line, values: record.values });
    at = record.end;
    line += record.lines;
  }
  return { ok: true, records };
}

/** Parses a CSV text into a table. Every record must have as many values as the header. */
export function parseCsv(text: string): CsvResult {
  const read = readRecords(text);
  if (!read.ok) return read;
  const [header, ...rows] = read.records;
  if (header === undefined) return { ok: false, line: 1, message: "is empty; the first line must name the columns" };
  if (rows.length === 0) return { ok: false, line: header.line, message: "has a header but no rows" };
  const fields = header.values.map((name) => name.trim());
  const unfit = fields.map(readIdentifier).find((name) => !name.ok);
  if (unfit !== undefined) {
    return {
      ok: false,
      line: header.line,
      message: `has a column whose name ${unfit.message}; columns are separated by commas`,
    };
  }
  const uneven = rows.find((row) => row.values.length !== fields.length);
  if (uneven !== undefined) {
    const message = `has ${uneven.values.length} values where the header names ${fields.length} columns`;
    return { ok: false, line: uneven.line, message };
  }
  return { ok: true, table: { fields, rows: rows.map((row) => row.values) } };
}

/** Reads the record at `start`. Returns its values and the start of the next record, or an error message. */
function readRecord(text: string, start: number): { values: string[]; end: number; lines: number } | string {
  const values: string[] = [];
  let at = start;
  let lines = 0;
  for (;;) {
    if (text[at] === '"') {
      const quoted = readQuoted(text, at);
      if (quoted === null) return "has a quote that is never closed";
      values.push(quoted.value);
      lines += quoted.value.split("\n").length - 1;
      at = quoted.end;
      if (at < text.length && !/[,\r\n]/.test(text[at]!)) return "has text after a closing quote";
    } else {
      const from = at;
      while (at < text.length && text[at] !== "," && text[at] !== "\n" && text[at] !== "\r") at++;
      values.push(text.slice(from, at));
    }
    if (text[at] === ",") {
      at++;
      continue;
    }
    if (text[at] === "\r" && text[at + 1] === "\n") at++;
    return { values, end: at + 1, lines: lines + 1 };
  }
}

/** Reads a quoted value and unescapes its doubled quotes. Returns null if the closing quote is missing. */
function readQuoted(text: string, start: number): { value: string; end: number } | null {
  let value = "";
  let at = start + 1;
  for (;;) {
    const quote = text.indexOf('"', at);
    if (quote === -1) return null;
    value += text.slice(at, quote);
    if (text[quote + 1] !== '"') return { value, end: quote + 1 };
    value += '"';
    at = quote + 2;
  }
}
