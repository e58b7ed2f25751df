// Parses a JSON array of objects, or JSON Lines, into a data table. The objects are parsed one at a time, so that a
// large file needs little memory and an error can give its line number.

import { TableWriter } from "../../engine/data/packed-table.ts";
import { LIMITS } from "../../plan/defaults.ts";
import { RowLines } from "../../plan/syntax/row-lines.ts";
import { fieldNames } from "./csv-header.ts";
import type { CsvError } from "./csv-scanner.ts";
import type { ReadTable } from "./read-table.ts";

const [QUOTE, BACKSLASH] = [0x22, 0x5c];
const [OPENING_BRACE, CLOSING_BRACE, OPENING_BRACKET, CLOSING_BRACKET] = [0x7b, 0x7d, 0x5b, 0x5d];
const NOT_BLANK = /[^ \t\r\n]/g;
/** Matches a number that parsing may change, such as a long id or 1.50. It may also match inside a string. */
const RESPELLED_NUMBER = /[:,[]\s*(?:-?[\d.]{16}|-?\d+(?:\.\d*0\b|(?:\.\d+)?[eE])|-0\b|-?0\.0{6})/;
const EXPECTED = "a table is an array of objects, or one object on each line";

class JsonError extends Error {
  readonly at: number;

  constructor(at: number, message: string) {
    super(message);
    this.at = at;
  }
}

/** Parses JSON into a table with a column for each key of any object. A non-string value is stored as its JSON text. */
export function readJsonTable(text: string): ReadTable | CsvError {
  const writer = new TableWriter();
  const columns = new Set<string>();
  const lines = new RowLines();
  let [textCells, line, lineEnd] = [0, 1, text.indexOf("\n")];
  try {
    for (const [from, to] of objectSpans(text)) {
      const row = parseObject(text.slice(from, to), from);
      if (writer.rowCount === 0 && afterBlanks(text, to) === text.length) refuseWrapper(row, from);
      for (const key in row) columns.add(key);
      if (columns.size > LIMITS.fileFields)
        throw new JsonError(from, `brings the table to over ${LIMITS.fileFields} fields`);
      for (const key of columns) {
        const value = Object.hasOwn(row, key) ? row[key] : undefined;
        if (value === undefined) writer.addNoValue();
        else if (typeof value === "string") writer.addText(value);
        else writer.addText(JSON.stringify(value), true);
        if (typeof value === "string") textCells++;
      }
      writer.endRow();
      for (; lineEnd >= 0 && lineEnd < from; line++) lineEnd = text.indexOf("\n", lineEnd + 1);
      lines.add(line);
    }
    if (columns.size === 0) throw new JsonError(0, `has no ${writer.rowCount === 0 ? "rows" : "fields"}; ${EXPECTED}`);
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    return { ok: false, line: text.slice(0, error.at).split(/\r\n?|\n/).length, message: error.message };
  }
  const { rowCount } = writer;
  const isText = textCells === rowCount * columns.size;
  // If rows share a line, as in minified JSON, the line would not tell them apart.
  const areApart = lines.lines.every((step, i) => i % 3 !== 2 || step > 0);
  return {
    ok: true,
    fields: fieldNames([...columns]),
    rowCount,
    bytes: writer.finish(),
    lines: areApart ? lines.lines : [],
    isText,
  };
}

/** Rejects an export such as `{ "users": [...] }`, which would otherwise be read as a table of one row. */
function refuseWrapper(row: Record<string, unknown>, at: number): void {
  const isTable = (value: unknown): boolean => Array.isArray(value) && typeof value[0] === "object";
  const key = Object.keys(row).find((each) => isTable(row[each]));
  if (key === undefined) return;
  const remedy = "keep only that list, or put the object into [ ] if it is the only row";
  throw new JsonError(at, `is one object with the list ${JSON.stringify(key.slice(0, 50))}; ${remedy}`);
}

function* objectSpans(text: string): Generator<readonly [from: number, to: number]> {
  let at = afterBlanks(text, 0);
  const isArray = text[at] === "[";
  if (isArray) at = afterBlanks(text, at + 1);
  while (at < text.length) {
    if (isArray && text[at] === "]") break;
    if (text[at] !== "{") throw new JsonError(at, `${whatIsAt(text, at)} where an object should begin; ${EXPECTED}`);
    const end = endOfObject(text, at);
    yield [at, end];
    at = afterBlanks(text, end);
    if (!isArray || at === text.length || text[at] === "]") continue;
    if (text[at] !== ",") throw new JsonError(at, `${whatIsAt(text, at)} where a comma or ] should follow an object`);
    at = afterBlanks(text, at + 1);
  }
  if (!isArray) return;
  if (at === text.length) throw new JsonError(text.trimEnd().length, "ends before the ] that closes the array");
  at = afterBlanks(text, at + 1);
  if (at < text.length) throw new JsonError(at, `${whatIsAt(text, at)} after the ] that closes the array`);
}

/** Describes one character for an error. More text is not shown, because a table may contain passwords. */
function whatIsAt(text: string, at: number): string {
  return text[at] === "/" ? "has a comment" : `has ${JSON.stringify(String.fromCodePoint(text.codePointAt(at)!))}`;
}

function afterBlanks(text: string, from: number): number {
  NOT_BLANK.lastIndex = from;
  return NOT_BLANK.test(text) ? NOT_BLANK.lastIndex - 1 : text.length;
}

function endOfObject(text: string, from: number): number {
  let depth = 0;
  let isInString = false;
  for (let at = from; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) isInString = !isInString;
    else if (isInString) at += code === BACKSLASH ? 1 : 0;
    else if ((code === OPENING_BRACE || code === OPENING_BRACKET) && ++depth > LIMITS.depth)
      throw new JsonError(from, "has an object that is never closed, or is nested too deeply");
    else if ((code === CLOSING_BRACE || code === CLOSING_BRACKET) && --depth === 0) return at + 1;
  }
  throw new JsonError(from, "has an object or a string that is never closed");
}

function parseObject(text: string, at: number): Record<string, unknown> {
  try {
    return JSON.parse(text, RESPELLED_NUMBER.test(text) ? asWritten : undefined) as Record<string, unknown>;
  } catch (error) {
    // Use only messages of the form "… in JSON at position N", because V8's other messages quote the user's data.
    const [, flaw, position] = /^([^"]*) in JSON at position (\d+)/.exec((error as Error).message) ?? [];
    if (flaw === undefined)
      throw new JsonError(at, "has a value that JSON does not allow, such as NaN or text without double quotes");
    throw new JsonError(at + Number(position), `is not valid JSON: ${flaw[0]!.toLowerCase()}${flaw.slice(1)}`);
  }
}

function asWritten(_: string, value: unknown, context?: { source?: string }): unknown {
  return typeof value === "number" ? JSON.rawJSON(context!.source!) : value;
}
