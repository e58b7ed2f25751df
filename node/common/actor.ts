// Says who has sent a request: which VU, in which iteration, and with which rows of data.

/** A file or a table from which a test takes rows. */
export interface RowSource {
  /** The line is 0 if the row has none. `file` then names the row itself, as in `data.users[7]`. */
  placeOf(row: number): { readonly file: string; readonly line: number };
  /** Returns the part of all iterations that this row gets if nothing is wrong. */
  shareOf(row: number): number;
  /** True if the test's code picks the rows, so that one step may always have the same. */
  readonly isPicked?: boolean;
}

export interface UsedRow {
  readonly source: RowSource;
  readonly row: number;
}

export const NO_ROWS: readonly UsedRow[] = [];

/** There is one for each iteration. Its numbers are those that the test itself can read, so that they match its logs. */
export class Actor {
  vu: number | undefined;
  iteration: number | undefined;
  /** The latest row of each source. The list is replaced and never changed, so that it can be shared. */
  rows: readonly UsedRow[];
  /** The file with a picture of the page on which a step of the iteration has failed. */
  declare screenshot?: string;

  constructor(vu?: number, iteration?: number, rows = NO_ROWS) {
    this.vu = vu;
    this.iteration = iteration;
    this.rows = rows;
  }

  use(source: RowSource, row: number): void {
    const { rows } = this;
    let at = 0;
    while (at < rows.length && rows[at]!.source !== source) at++;
    if (at === rows.length) this.rows = at === 0 ? [{ source, row }] : [...rows, { source, row }];
    else if (rows[at]!.row !== row) this.rows = rows.with(at, { source, row });
  }
}
