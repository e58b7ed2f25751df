// Implements `k6/experimental/csv`, which parses a file that was opened with `k6/experimental/fs`.

import { parse } from "csv-parse/sync";
import { File, unreadBytes } from "./fs.ts";

interface Options {
  readonly delimiter?: string;
  readonly skipFirstLine?: boolean;
  /** Lines are counted from 0, and both bounds are included. */
  readonly fromLine?: number;
  readonly toLine?: number;
  readonly asObjects?: boolean;
}

type CsvRecord = Readonly<string[] | Record<string, string>>;

/** Caches parsed records by file and options, so that all parsers in a thread share them. */
const recordsByFile = new WeakMap<ArrayBufferLike, Map<string, readonly CsvRecord[]>>();

function parseRecords(bytes: Uint8Array, options: Options): readonly CsvRecord[] {
  const { delimiter = ",", skipFirstLine = false, fromLine = 0, toLine, asObjects = false } = options;
  if (delimiter.length !== 1) throw new Error("delimiter must be a single character");
  if (asObjects && (skipFirstLine || fromLine > 0))
    throw new Error("asObjects takes its keys from the first line, so it excludes skipFirstLine and fromLine");
  if (fromLine < 0 || (toLine ?? 0) < 0 || (options.fromLine !== undefined && fromLine >= (toLine ?? Infinity)))
    throw new Error("fromLine and toLine must not be negative, and fromLine must be less than toLine");
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
  const lines = parse(text, { delimiter, bom: true, record_delimiter: ["\r\n", "\n"], skip_empty_lines: true });
  const chosen = lines.slice(fromLine || Number(skipFirstLine || asObjects), toLine ? toLine + 1 : undefined);
  const objectOf = (line: string[]) => Object.fromEntries(lines[0]!.map((key, column) => [key, line[column]!]));
  return Object.freeze(chosen.map((line) => Object.freeze(asObjects ? objectOf(line) : line)));
}

function bytesOf(file: unknown): Uint8Array {
  if (!(file instanceof File)) throw new TypeError("the first argument must be a file of k6/experimental/fs");
  return unreadBytes(file);
}

function recordsOf(file: unknown, options: Options | null | undefined): readonly CsvRecord[] {
  const bytes = bytesOf(file);
  const parsed = recordsByFile.getOrInsertComputed(bytes.buffer, () => new Map());
  return parsed.getOrInsertComputed(JSON.stringify([bytes.byteOffset, options]), () =>
    parseRecords(bytes, options ?? {}),
  );
}

class Parser {
  readonly #records: readonly CsvRecord[];
  #position = 0;

  constructor(file: unknown, options?: Options) {
    this.#records = recordsOf(file, options);
  }

  async next(): Promise<{ done: boolean; value: CsvRecord }> {
    const record = this.#records[this.#position++];
    return { done: record === undefined, value: structuredClone(record ?? []) };
  }
}

/** As in k6, `parse` returns a SharedArray. `share` looks up a SharedArray by name and builds it on first use. */
export function createCsvModule(share: (name: string, build: () => unknown) => unknown) {
  const parseFile = async (file: unknown, options?: Options): Promise<unknown> => {
    const bytes = bytesOf(file);
    const name = `csv.parse(${JSON.stringify([(file as File).path, bytes.length, options])})`;
    return share(name, () => parseRecords(bytes, options ?? {}));
  };
  return { parse: parseFile, Parser };
}
