// Splits CSV text with a known separator into records, and keeps the line number and raw text of each value.

import { type CsvError, CsvScanner, type Tail } from "./csv-scanner.ts";

export type { CsvError, Tail };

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

/** A visitor that receives the records of a file one by one. */
export interface Survey {
  add(record: CsvScanner): void;
}

/** The result of one pass over a file, with the parser settings that the file needs. */
export interface Surveyed<S> {
  readonly survey: S;
  /** The error that ended the reading, if any. The survey has the records before the error. */
  readonly error: CsvError | null;
  readonly allowsPadding: boolean;
  /** True if the blanks around unquoted values are padding, which is trimmed. */
  readonly isPadded: boolean;
  readonly isOneColumn: boolean;
}

/**
 * Feeds up to `maxRecords` records to the visitor that `begin` creates. If the text has to be parsed again with
 * stricter rules, `begin` is called again.
 */
export function surveyRecords<S extends Survey>(
  tail: Tail,
  separator: string,
  begin: () => S,
  maxRecords = Infinity,
): Surveyed<S> {
  const attempt = (allowsPadding: boolean): Surveyed<S> => {
    const scanner = new CsvScanner(tail, separator, allowsPadding);
    const [survey, padding] = [begin(), new Padding()];
    let isOneColumn = false;
    for (let read = 0; read < maxRecords && scanner.next(); read++) {
      if (read === 0) isOneColumn = scanner.count === 1;
      for (let i = 0; i < scanner.count; i++) {
        const { from, to, valueFrom, valueTo, isQuoted } = scanner.spans[i]!;
        const quote = Number(isQuoted);
        const isBlank = !isQuoted && valueFrom === valueTo;
        if (to > from) padding.add(read, i, scanner.count, valueFrom - quote > from, isBlank || valueTo + quote < to);
      }
      survey.add(scanner);
    }
    return { survey, error: scanner.error, allowsPadding, isPadded: padding.isFound, isOneColumn };
  };
  const read = attempt(true);
  if (!read.isOneColumn && (read.error === null || read.isPadded)) return read;
  // Parse again with strict RFC 4180 rules, under which a quote that follows a blank is plain text.
  const literal = attempt(false);
  return literal.error === null ? literal : read;
}

/** Reads up to `maxRecords` records. Empty lines and rows of separators only are skipped. */
export function readRecords(tail: Tail, separator: string, maxRecords = Infinity): Surveyed<RecordList> {
  return surveyRecords(tail, separator, () => new RecordList(), maxRecords);
}

class RecordList implements Survey {
  readonly records: CsvRecord[] = [];

  add(record: CsvScanner): void {
    const cells = record.spans.slice(0, record.count).map((span) => ({
      value: record.valueOf(span),
      written: record.bytes.toString("utf8", span.from, span.to),
      isQuoted: span.isQuoted,
    }));
    this.records.push({ line: record.line, cells });
  }
}

/** Returns the values of the records. Unquoted values are trimmed only if the file is padded, as in `a, b`. */
export function valuesOf({ survey: { records }, isPadded }: Surveyed<RecordList>): string[][] {
  return records.map(({ cells }) => cells.map((cell) => (isPadded || cell.isQuoted ? cell.value : cell.written)));
}

export function isEmpty(cell: Cell): boolean {
  return cell.value === "";
}

/**
 * Detects a file whose values are padded, as in `a, b`. A file counts as padded if its first record has a blank next to
 * any separator, or if all other records have a blank after every separator.
 */
class Padding {
  #isInFirstRecord = false;
  /** Null until a record other than the first has a cell after a separator. */
  #isInAllOthers: boolean | null = null;

  get isFound(): boolean {
    return this.#isInFirstRecord || this.#isInAllOthers === true;
  }

  /** Records a non-empty cell. `count` is the number of cells in its record. */
  add(record: number, cell: number, count: number, startsBlank: boolean, endsBlank: boolean): void {
    if (record === 0) this.#isInFirstRecord ||= (cell > 0 && startsBlank) || (cell < count - 1 && endsBlank);
    else if (cell > 0) this.#isInAllOthers = startsBlank && this.#isInAllOthers !== false;
  }
}
