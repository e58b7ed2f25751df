// Splits CSV text with a known separator into records, and keeps the line and the spelling of each value.

import { createRequire } from "node:module";

export interface CsvError {
  readonly ok: false;
  readonly line: number;
  readonly message: string;
}

export interface Cell {
  /** The value without its quotes, or without the blanks around it if it has no quotes. */
  readonly value: string;
  /** The text between the separators, exactly as it is in the file. */
  readonly written: string;
  readonly isQuoted: boolean;
}

export interface CsvRecord {
  /** The record starts on this line, counted from 1. */
  readonly line: number;
  readonly cells: readonly Cell[];
}

/** The records that could be read, and the error that ended the reading, if any. */
export interface Records {
  readonly records: readonly CsvRecord[];
  readonly error: CsvError | null;
}

/** The part of a file from the start of one line, in UTF-8. */
export interface Tail {
  readonly bytes: Buffer;
  readonly line: number;
}

const LINE_ENDS = /\r\n?|\n/g;

/** Reads up to `maxRecords` records. Empty lines and rows of separators only are skipped. */
export function readRecords(tail: Tail, separator: string, maxRecords = Infinity): Records {
  const read = split(tail, separator, maxRecords, true);
  const isOneColumn = read.records[0]?.cells.length === 1;
  if (!isOneColumn && (read.error === null || isPadded(read.records))) return read;
  // In a file without padding, a quote after a blank may be plain text, as RFC 4180 has it.
  const literal = split(tail, separator, maxRecords, false);
  return literal.error === null ? literal : read;
}

/**
 * Returns the values of the records. Blanks around an unquoted value belong to it, unless the file pads its separators.
 */
export function valuesOf(records: readonly CsvRecord[]): string[][] {
  const padded = isPadded(records);
  return records.map(({ cells }) => cells.map((cell) => (padded || cell.isQuoted ? cell.value : cell.written)));
}

export function isEmpty(cell: Cell): boolean {
  return cell.value === "";
}

/** A file is padded if its first record has a blank beside a separator, or all others have one after each. */
function isPadded(records: readonly CsvRecord[]): boolean {
  const first = records[0]?.cells ?? [];
  const hasBlankBeside = ({ written }: Cell, i: number): boolean =>
    (i > 0 && /^\s/.test(written)) || (i < first.length - 1 && /\s$/.test(written));
  if (first.some(hasBlankBeside)) return true;
  const later = records.slice(1).flatMap(({ cells }) => cells.slice(1).filter(({ written }) => written !== ""));
  return later.length > 0 && later.every(({ written }) => /^\s/.test(written));
}

function split({ bytes, line }: Tail, separator: string, maxRecords: number, trim: boolean): Records {
  // The library is loaded on first use, because most plans have no CSV file.
  const csv = createRequire(import.meta.url)("csv-parse/sync") as typeof import("csv-parse/sync");
  const records: CsvRecord[] = [];
  let cells: Cell[] = [];
  let at = 0;
  const afterQuote = new Error('has text after a closing quote; write a quote inside quotes as ""');
  const enough = new Error("enough records were read");
  try {
    csv.parse(bytes, {
      delimiter: separator,
      record_delimiter: ["\r\n", "\n", "\r"],
      relax_column_count: true,
      // This allows the quote in `5" disk`. It also allows text after a closing quote, which `cast` refuses.
      relax_quotes: true,
      trim,
      cast: (value, { bytes: end, quoting }) => {
        const written = bytes.toString("utf8", at, end);
        if (quoting && written.trim() !== `"${value.replaceAll('"', '""')}"`) throw afterQuote;
        cells.push({ value: quoting ? value : written.trim(), written, isQuoted: quoting });
        at = end + Buffer.byteLength(separator);
        return value;
      },
      on_record: (_, { bytes: end }) => {
        // Several pairs of quotes are the way to write a row of empty values.
        if (cells.some((cell) => !isEmpty(cell) || (cell.isQuoted && cells.length > 1))) records.push({ line, cells });
        if (records.length >= maxRecords) throw enough;
        for (const cell of cells) line += cell.isQuoted ? (cell.value.match(LINE_ENDS)?.length ?? 0) : 0;
        line++;
        [cells, at] = [[], end];
        return null;
      },
    });
  } catch (error) {
    if (error === enough) return { records, error: null };
    if (error !== afterQuote && !(error instanceof csv.CsvError)) throw error;
    const isOpen = error instanceof csv.CsvError && error.code === "CSV_QUOTE_NOT_CLOSED";
    const message = isOpen ? "has a quote that is never closed" : afterQuote.message;
    return { records, error: { ok: false, line, message } };
  }
  return { records, error: null };
}
