// Stands in for the reader of CSV tables with the library that `LIBRARY` names. It packs the rows as ours does, but it
// looks for no header or separator and checks nothing.

import { createRequire } from "node:module";
import { TableWriter } from "../../node/engine/data/packed-table.ts";

const require = createRequire(import.meta.url);

/** The loader imports this function for Artillery's payloads, which the comparison does not use. */
export const parseCsv = null;

export function readCsv(text: string): object {
  const writer = new TableWriter();
  let fields: string[] | undefined;
  const take = (cells: string[]): void => {
    if (fields === undefined) return void (fields = cells);
    for (const cell of cells) writer.addText(cell);
    writer.endRow();
  };
  if (process.env["LIBRARY"] === "csv-parse") require("csv-parse/sync").parse(text, { on_record: take });
  else {
    // Its fast mode, which splits the whole text into lines first, is slower for a file of this size.
    const step = ({ data }: { data: string[] }): void => take(data);
    require("papaparse").parse(text, { delimiter: ",", fastMode: false, skipEmptyLines: true, step });
  }
  return { ok: true, fields, rowCount: writer.rowCount, lines: [], bytes: writer.finish(), isText: true };
}
