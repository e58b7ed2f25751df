// Finds the line at which each record of a payload begins. The parser's own count is wrong after a quoted CR LF.

import { RowLines } from "../../../plan/syntax/row-lines.ts";

const [LF, CR] = [10, 13];

export class PayloadLines {
  readonly lines: number[] = [];
  readonly #bytes: Buffer;
  #at = 0;
  #line = 1;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  /** `end` is the number of bytes up to the record's end, with its own line break. */
  add(cells: readonly string[], end: number): void {
    const bytes = this.#bytes;
    for (; this.#at < end - 1; this.#at++)
      if (bytes[this.#at] === LF || (bytes[this.#at] === CR && bytes[this.#at + 1] !== LF)) this.#line++;
    this.lines.push(this.#line - (cells.join().match(/\r\n?|\n/g)?.length ?? 0));
  }
}

/** Returns the lines as the `source` of a table has them. */
export function runsOf(lines: readonly number[]): readonly number[] {
  const runs = new RowLines();
  for (const line of lines) runs.add(line);
  return runs.lines;
}
