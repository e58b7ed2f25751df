// Finds the header and the separator of a CSV file. Each of the first lines is tried as the header with each separator,
// and these candidates (`Reading`) are ranked. If no candidate clearly wins, the result is an error.

import { readIdentifier } from "../../plan/schema/expect.ts";
import { takeName, variableName } from "../../plan/syntax/template.ts";
import { type Cell, type CsvError, type CsvRecord, isEmpty, readRecords, type Tail } from "./csv-records.ts";

export const SEPARATORS = [",", ";", "\t"];
/** The number of non-empty lines searched for the header. This limits the length of a title above the header. */
const MAX_HEADER_LINES = 20;
/** The number of records used to rank a candidate header. A higher value would be slower and rarely change the rank. */
const SAMPLE_RECORDS = 20;
/** Limits the bytes parsed for each candidate header, in case a quote or a line never ends. */
const SAMPLE_BYTES = 32_768;
/** Matches a first line such as `sep=;`, which tells Excel the separator. Excel pads that line when it saves the file. */
const SEP_LINE = /^("?)sep=([^"\r\n])\1[,;\t ]*$/i;

export interface Header {
  readonly ok: true;
  readonly separator: string;
  /** The rest of the file, starting at the header line. */
  readonly tail: Tail;
}

interface Line extends Tail {
  readonly text: string;
  readonly followsEmptyLine: boolean;
}

interface Reading extends Header {
  readonly tail: Line;
  readonly cells: readonly Cell[];
  readonly rows: readonly CsvRecord[];
  /** The cells of the lines above the header. This candidate treats those lines as a title. */
  readonly title: readonly (readonly Cell[])[];
}

/**
 * Finds the header. `wanted` holds the column names that the plan uses, which identify the header more reliably than
 * the file's layout does.
 */
export function findHeader(text: string, wanted: ReadonlySet<string>): Header | CsvError {
  const { lines, declared } = firstLines(text);
  if (lines.length === 0) return { ok: false, line: 1, message: "is empty; the first line must name the columns" };
  const separators = declared === undefined ? SEPARATORS : [declared];
  const ranked = separators
    .flatMap((each) => readingsOf(lines, each))
    .filter((reading) => declared !== undefined || showsSeparator(reading))
    .filter((reading) => countWanted(reading, wanted) > 0 || looksLikeHeader(reading))
    .map((reading) => ({ reading, rank: rankOf(reading, wanted) }))
    .sort((a, b) => compare(b.rank, a.rank));
  const [best, second] = ranked;
  if (best === undefined) return { ok: true, separator: separators[0]!, tail: lines[0]! };
  const { line } = best.reading.tail;
  if (second !== undefined && compare(best.rank, second.rank) === 0) {
    const [one, other] = [best, second].map(({ reading }) => JSON.stringify(reading.separator));
    const remedy = "name the separator in a first line such as sep=;";
    return { ok: false, line, message: `can be split at ${one} or at ${other}; ${remedy}` };
  }
  const rival = ranked.find(({ reading }) => mayBeTitleOf(best.reading, reading))?.reading.tail.line;
  if (rival !== undefined)
    return { ok: false, line: rival, message: `names the same columns as line ${line}; remove one of the two lines` };
  if (!hasRowAbove(best.reading)) return best.reading;
  const remedy = "remove them, or put an empty line between a title and the header";
  const message = `names columns that the plan uses, but the lines above it look like a part of the table; ${remedy}`;
  return { ok: false, line, message };
}

/** Returns a variable name for each column. A column name that is already a valid variable name is kept. */
export function fieldNames(columns: readonly string[]): string[] {
  const names = columns.map((name) => name.trim());
  const taken = new Set(names.filter(isVariable));
  const derived = new Map<string, string>();
  return names.map((name, i) => {
    if (isVariable(name)) return name;
    const variable = variableName(name);
    if (variable === "") return takeName(`column${i + 1}`, taken);
    // Columns with the same name get the same variable, so that using the variable is reported as ambiguous.
    return derived.getOrInsertComputed(name, () => takeName(variable, taken));
  });
}

/** Returns the first lines that are not empty, and the separator that a `sep=` line declares. */
export function firstLines(text: string): { lines: Line[]; declared?: string } {
  const bytes = Buffer.from(text);
  const found: { lines: Line[]; declared?: string } = { lines: [] };
  let [at, line, followsEmptyLine] = [0, 1, false];
  for (const [whole, content] of text.matchAll(/([^\r\n]*)(?:\r\n?|\n|$)/g)) {
    const declared = found.lines.length === 0 ? SEP_LINE.exec(content!)?.[2] : undefined;
    const isBlank = /^[\s,;]*$/.test(content!);
    if (declared !== undefined) found.declared = declared;
    else if (!isBlank) found.lines.push({ bytes: bytes.subarray(at), line, text: content!, followsEmptyLine });
    if (found.lines.length === MAX_HEADER_LINES) break;
    at += Buffer.byteLength(whole);
    line++;
    followsEmptyLine = isBlank;
  }
  return found;
}

function readingsOf(lines: readonly Line[], separator: string): Reading[] {
  const readings: Reading[] = [];
  const title: (readonly Cell[])[] = [];
  for (const tail of lines) {
    const sample = { bytes: tail.bytes.subarray(0, SAMPLE_BYTES), line: tail.line };
    const [header, ...rows] = readRecords(sample, separator, SAMPLE_RECORDS).survey.records;
    if (header?.line !== tail.line) continue;
    readings.push({ ok: true, separator, tail, cells: header.cells, rows, title: [...title] });
    title.push(header.cells);
  }
  return readings;
}

/** Returns true if the header fits the separator. A single column counts as comma-separated, as in RFC 4180. */
function showsSeparator({ cells, separator }: Reading): boolean {
  return (
    cells.length > 1 || (separator === "," && (cells[0]!.isQuoted || !/[;\t]/.test(cells[0]!.written.trimStart())))
  );
}

/**
 * The first line may always be the header. A later line qualifies only if it has several names and every line above it
 * has at most one value.
 */
function looksLikeHeader({ cells, title }: Reading): boolean {
  if (title.length === 0) return true;
  const names = filled(cells);
  return (
    title.every((above) => filled(above).length <= 1) &&
    names.length > 1 &&
    names.every(({ value }) => /\p{L}/u.test(value))
  );
}

/** Returns the scores of a candidate header, the most important first. Higher is better. */
function rankOf(reading: Reading, wanted: ReadonlySet<string>): number[] {
  const { cells, rows, separator, tail, title } = reading;
  const variables = cells.filter(({ value }) => isVariable(value.trim())).length;
  const fitting = rows.filter((row) => row.cells.length >= usedWidth(cells) && usedWidth(row.cells) <= cells.length);
  const allFit = fitting.length === rows.length;
  const isPlain = separator === "," && title.length === 0 && variables === cells.length && (variables > 1 || allFit);
  // Spreadsheets pad a title line with separators, so one filled cell above a wider row is a title, not a header.
  const isTitle = usedWidth(cells) === 1 && rows.length > 0 && usedWidth(rows[0]!.cells) > 1;
  const hasRows = fitting.length > 0 && !isTitle;
  return [countWanted(reading, wanted), isPlain, hasRows, -tail.line, variables, allFit].map(Number);
}

function compare(a: readonly number[], b: readonly number[]): number {
  return a.map((criterion, i) => criterion - b[i]!).find((difference) => difference !== 0) ?? 0;
}

function countWanted({ cells, title }: Reading, wanted: ReadonlySet<string>): number {
  const names = cells.map(({ value }) => value);
  // Below a title, ignore generated names such as `column1`, because any line would match them.
  const found = title.length === 0 ? fieldNames(names) : names.map(variableName);
  const lowered = (all: Iterable<string>): Set<string> => new Set(Array.from(all, (name) => name.toLowerCase()));
  // A case-insensitive match counts too, but one exact match outweighs all case-insensitive matches together.
  return (
    new Set(found).intersection(wanted).size + lowered(found).intersection(lowered(wanted)).size / (wanted.size + 1)
  );
}

/** Returns true if a supposed title line above the header looks like a table row, so that skipping it might lose data. */
function hasRowAbove({ cells, tail, title }: Reading): boolean {
  if (tail.followsEmptyLine) return false;
  const width = filled(cells).length;
  return title.some((above) => (width > 1 ? filled(above).length === width : isVariable(above[0]!.value)));
}

/** Returns true if `upper` is a line such as `# name`, and `lower` is a later line with the same column names. */
function mayBeTitleOf(upper: Reading, lower: Reading): boolean {
  const [above, below] = [upper, lower].map(({ cells }) => filled(cells).map(({ value }) => value));
  const isSame = String(above!.map(variableName)) === String(below!.map(variableName));
  return lower.tail.line > upper.tail.line && isSame && !above!.every((name) => isVariable(name.trim()));
}

/** Returns the number of cells up to the last one that is not empty. */
function usedWidth(cells: readonly Cell[]): number {
  return cells.findLastIndex((cell) => !isEmpty(cell)) + 1;
}

function filled(cells: readonly Cell[]): Cell[] {
  return cells.filter((cell) => !isEmpty(cell));
}

function isVariable(name: string): boolean {
  return readIdentifier(name).ok;
}
