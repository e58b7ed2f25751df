// Records at which line of its file each row of a table begins.
//
// Rows are nearly always the same number of lines apart, so the list has only three numbers for each run of such rows:
// the first row, its line, and the lines from one row to the next.

/** A file with more runs has no lines, and its rows are named by their number. A higher value would enlarge plans. */
export const MAX_RUNS = 1000;

export class RowLines {
  readonly #runs: number[] = [];
  #rows = 0;

  get lines(): readonly number[] {
    return this.#runs.length > 3 * MAX_RUNS ? [] : this.#runs;
  }

  add(line: number): void {
    const [runs, row] = [this.#runs, this.#rows++];
    const at = runs.length - 3;
    if (at >= 0 && row === runs[at]! + 1) runs[at + 2] = line - runs[at + 1]!;
    else if (at < 3 * MAX_RUNS && (at < 0 || line !== runs[at + 1]! + (row - runs[at]!) * runs[at + 2]!))
      runs.push(row, line, 1);
  }
}

/** `lines` is a list of runs that is not empty. */
export function lineOf(lines: readonly number[], row: number): number {
  let at = lines.length - 3;
  while (at > 0 && lines[at]! > row) at -= 3;
  return lines[at + 1]! + Math.max(0, row - lines[at]!) * lines[at + 2]!;
}
