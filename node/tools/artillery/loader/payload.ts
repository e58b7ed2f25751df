// Converts Artillery's CSV payloads to data tables and variables. Artillery identifies columns by position, and
// converts numeric cells to numbers.

import { basename, resolve } from "node:path";
import { parse } from "csv-parse/sync";
import { LoadswarmError } from "../../../common/errors.ts";
import { decodeText } from "../../../common/text-encoding.ts";
import { literal } from "../../../loader/convert/plan-text.ts";
import { readBlob } from "../../../loader/files/blobs.ts";
import { SEPARATORS, firstLines } from "../../../loader/files/csv-header.ts";
import { readRecords, valuesOf } from "../../../loader/files/csv-records.ts";
import { parseCsv } from "../../../loader/files/csv.ts";
import { takeName, variableName } from "../../../plan/syntax/template.ts";
import { type Values, listOf, mapOf, mapTexts } from "../plan/values.ts";
import type { Payload } from "../runtime/bundle.ts";
import type { Place } from "./notes.ts";
import { PayloadLines, runsOf } from "./payload-lines.ts";
import { type Deferred, RESERVED, type Value } from "./scope.ts";
import { type Environment, refuseSetting, setting } from "./templates.ts";

const KEYS = [
  "path",
  "fields",
  "order",
  "skipHeader",
  "delimiter",
  "cast",
  "skipEmptyLines",
  "loadAll",
  "name",
  "options",
];
/** A CSV file above this size is not inlined, to leave room within the plan's size limit for other tables and steps. */
const MAX_INLINED_CHARS = 128 * 1024;

/** Writes a table that is too large to inline to a file with this name, and returns the path. It is null for `loadswarm convert`. */
export type Store = ((jsonLines: string, name: string) => string) | null;

/** `lines` has the line at which each row begins. */
interface Rows {
  readonly rows: string[][];
  readonly lines: readonly number[];
}

interface PayloadContext {
  readonly folder: string;
  readonly env: Environment;
  readonly maxFilesBytes: number | undefined;
  readonly store: Store;
}

export class Payloads {
  readonly tables: Values = {};
  readonly variables = new Map<string, Value>();
  /** The variables of payloads that set `loadAll`. Each variable holds all rows of its CSV file. */
  readonly lists = new Map<string, Deferred>();
  readonly taken = new Set(RESERVED);
  /** The paths of the files that were read. */
  readonly paths: string[] = [];
  readonly #context: PayloadContext;

  constructor(written: unknown, context: PayloadContext, at: Place) {
    this.#context = context;
    for (const [i, each] of listOf(written).entries())
      this.#add(mapOf(setting(each, context.env)), i === 0 ? "payload" : `payload${i + 1}`, at.itemOf(written, i));
  }

  #add(spec: Values, table: string, at: Place): void {
    const read = readPayload(spec, this.#context, at);
    if (read === null) return;
    const { path, whole, text, rows, fields } = read;
    const { loadAll, name } = spec;
    this.paths.push(whole);
    const casts = isCast(spec);
    if (loadAll === true) {
      if (typeof name !== "string") return at.note("has no effect, as under Artillery: loadAll needs a name");
      const typed = typedRows(rows, spec);
      const objects = typed.map((row) => Object.fromEntries(fields.map((field, i) => [field, row[i] ?? null])));
      const list = mapTexts(fields.length === 0 ? typed : objects, (cell) => literal(cell));
      // With `order`, Artillery sets the variable to a single row instead of all rows.
      if (spec["order"] !== undefined) at.below("order").noteForPlan("was left out, so that the name has all rows");
      return void this.lists.set(name, { valueOf: () => list, isSampled: false, kind: "any" });
    }
    if (fields.length === 0) return at.note("has no effect, as under Artillery, because it has no fields");
    if (rows[0]!.length < fields.length) at.note("has more fields than columns, so the last fields are undefined");
    const used = fields.slice(0, rows[0]!.length);
    const header = spec["skipHeader"] === true ? this.#columnsOfHeader(text, rows) : null;
    const columns = header ?? used.map((field) => takeName(variableName(field) || "column", this.taken));
    const source = header === null ? this.#sourceOf(columns, read, at) : { csv: path };
    this.tables[table] = at.gives({ ...source, order: spec["order"] === "sequence" ? "sequence" : "random" });
    for (const [i, field] of used.entries()) this.variables.set(field, valueOf(columns[i]!, casts ? rows : [], i));
  }

  /** Returns the header's column names if loadswarm's CSV parser gets the same `rows` from `text`, or else null. */
  #columnsOfHeader(text: string, rows: readonly string[][]): readonly string[] | null {
    const read = parseCsv(text);
    if (!read.ok || read.table.rows.length !== rows.length) return null;
    const { fields, rows: own } = read.table;
    const isSame = rows.every((row, i) => row.every((cell, column) => own[i]![column] === cell));
    if (!isSame || fields.some((field) => this.taken.has(field))) return null;
    for (const field of fields) this.taken.add(field);
    return fields;
  }

  #sourceOf(
    fields: readonly string[],
    { path, text, rows, lines }: Rows & Record<"path" | "text", string>,
    at: Place,
  ): Values {
    const { store } = this.#context;
    // A converted plan is a file of its own, whose rows people edit.
    const source = store === null ? {} : { source: { file: basename(path), lines: runsOf(lines) } };
    if (text.length <= MAX_INLINED_CHARS)
      return { fields, rows: rows.map((row) => row.slice(0, fields.length)), ...source };
    // The stored file has the name of the payload and each row on its line, because failures are reported with both.
    const line = (row: readonly string[], index: number): string =>
      "\n".repeat(lines[index]! - (lines[index - 1] ?? 1)) +
      JSON.stringify(Object.fromEntries(fields.map((field, i) => [field, row[i]])));
    if (store !== null) return { json: store(rows.map(line).join(""), basename(path)) };
    at.refuse("is too large to be written into the plan; give the file a header line and set skipHeader: true");
    return {};
  }
}

/** Reads the payloads of a file that runs as a script. Returns them in Artillery's form, with their paths. */
export function payloadsOf(
  written: unknown,
  context: Omit<PayloadContext, "store">,
  list: Place,
): { payloads: Payload[]; paths: string[] } {
  const paths: string[] = [];
  const payloads = listOf(written).flatMap((each, i): Payload[] => {
    const [spec, at] = [mapOf(setting(each, context.env)), list.itemOf(written, i)];
    const read = readPayload(spec, context, at);
    if (read === null) return [];
    paths.push(read.whole);
    const { loadAll, name, order } = spec;
    const source = { file: basename(read.path), lines: runsOf(read.lines) };
    const table = { rows: typedRows(read.rows, spec), fields: read.fields, source };
    const drawn = order === "sequence" ? "sequence" : "random";
    if (!loadAll) return [{ ...table, order: drawn }];
    if (typeof name === "string") return [{ ...table, name, order: order === undefined ? "all" : drawn }];
    at.note("has no effect, as under Artillery: loadAll needs a name");
    return [];
  });
  return { payloads, paths };
}

function readPayload(spec: Values, { folder, maxFilesBytes }: Omit<PayloadContext, "store">, at: Place) {
  at.noteOthers(spec, KEYS);
  const { path } = spec;
  if (typeof path !== "string" || path.includes("{{")) {
    refuseSetting(path, "a file's path", at.below("path"));
    return null;
  }
  const whole = resolve(folder, path);
  let text: string;
  try {
    text = decodeText(readBlob(whole, "", maxFilesBytes, path));
  } catch (error) {
    const { message } = error as Error;
    at.below("path").refuse(error instanceof LoadswarmError ? message : `cannot read ${path}: ${message}`);
    return null;
  }
  const rows = rowsOf(text, spec, at);
  return rows === null ? null : { path, whole, text, ...rows, fields: listOf(spec["fields"]).map(String) };
}

function isCast({ cast, options }: Values): boolean {
  return (mapOf(options)["cast"] ?? cast) !== false;
}

function typedRows(rows: string[][], spec: Values): (string | number)[][] {
  return !isCast(spec)
    ? rows
    : rows.map((row) => row.map((cell) => (isNumeric(cell) ? Number.parseFloat(cell) : cell)));
}

/** Parses CSV as Artillery does. If that fails or finds only one column, other separators are tried. */
function rowsOf(text: string, spec: Values, at: Place): Rows | null {
  const { cast: _, columns: __, ...options } = mapOf(spec["options"]);
  const [path, width] = [String(spec["path"]), listOf(spec["fields"]).length];
  let rows: string[][] = [];
  let fault = "has no rows";
  const bytes = Buffer.from(text);
  const found = new PayloadLines(bytes);
  try {
    rows = parse(bytes, {
      skip_empty_lines: spec["skipEmptyLines"] !== false,
      from_line: spec["skipHeader"] === true ? 2 : 1,
      delimiter: String(spec["delimiter"] || ","),
      record_delimiter: ["\r\n", "\n", "\r"],
      ...(options as object),
      on_record(cells: string[], { bytes: end }) {
        found.add(cells, end);
        return cells;
      },
    });
  } catch (error) {
    fault = `is not CSV as Artillery reads it: ${(error as Error).message.slice(0, 200)}`;
  }
  const isDoubtful = rows.length === 0 || (rows[0]!.length === 1 && width > 1) || text.startsWith("sep=");
  const guessed = isDoubtful ? guessedRows(text, spec, width) : null;
  if (guessed !== null) at.note(`${path} was read as a spreadsheet writes it, which Artillery would not do`);
  else if (rows.length === 0) at.refuse(`${path} ${fault}`);
  else if (width > 1 && rows.some((row) => row.every((cell) => cell === "")))
    at.note(
      `${path} has an empty row, so some virtual users get empty values, as under Artillery; remove the row unless you want that`,
    );
  return guessed ?? (rows.length === 0 ? null : { rows, lines: found.lines });
}

/** Parses CSV with the first separator that gives every row at least `width` values. */
function guessedRows(text: string, spec: Values, width: number): Rows | null {
  const { lines, declared = spec["delimiter"] } = firstLines(text);
  if (lines[0] === undefined) return null;
  for (const separator of declared ? [String(declared)] : SEPARATORS) {
    const read = readRecords(lines[0], separator);
    const first = spec["skipHeader"] === true ? 1 : 0;
    const rows = valuesOf(read).slice(first);
    if (read.error === null && rows.length > 0 && rows.every((row) => row.length >= width))
      return { rows, lines: read.survey.records.slice(first).map(({ line }) => line) };
  }
  return null;
}

function isNumeric(cell: string): boolean {
  return Number(cell) - Number.parseFloat(cell) + 1 >= 0;
}

/** Returns the variable for a CSV column. A plan reads cells as text, but Artillery casts numbers: 007 becomes 7. */
function valueOf(name: string, rows: readonly string[][], column: number): Value {
  const numeric = rows.map((row) => row[column] ?? "").filter(isNumeric);
  if (numeric.length === 0) return { expression: name, kind: "text" };
  const typed = numeric.length === rows.length ? `${name} | number` : `${name} | number | default(${name})`;
  const isRespelt = numeric.some((cell) => String(Number(cell)) !== cell);
  return { expression: isRespelt ? typed : name, typed, kind: numeric.length === rows.length ? "plain" : "text" };
}
