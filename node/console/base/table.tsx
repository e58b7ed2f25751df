// Shows rows in a table that can be sorted by any column and filtered. A long table is shown a page at a time.

import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { printable } from "../../common/printable.ts";
import { number } from "../../summary/words.ts";

const PAGE_ROWS = 50;
/** A table with fewer rows than this has no filter field, because it can be read at a glance. */
const MIN_FILTERED_ROWS = 12;
export const COLLATOR = new Intl.Collator("en", { numeric: true });

export interface Column<T> {
  readonly title: string;
  /** Rows are sorted and filtered by this value, which is also shown unless there is a `cell`. */
  value(row: T): string | number | null;
  readonly cell?: (row: T) => ComponentChildren;
  /** Text is aligned left. A `wide` column takes the spare width and wraps. */
  readonly kind?: "text" | "wide";
}

interface TableProps<T> {
  readonly title: string;
  readonly columns: readonly (Column<NoInfer<T>> | false)[];
  /** The rows are in this order until the user chooses a column. */
  readonly rows: readonly T[];
  readonly total?: T | undefined;
  keyOf(row: NoInfer<T>): string;
}

interface Order {
  readonly title: string;
  readonly sign: number;
}

export function Table<T>({ title, columns: given, rows, total, keyOf }: TableProps<T>): VNode | null {
  const [order, setOrder] = useState<Order | null>(null);
  const [filter, setFilter] = useState("");
  const [limit, setLimit] = useState(PAGE_ROWS);
  if (rows.length === 0) return null;
  const columns = given.filter((column) => column !== false);
  const found = arranged(rows, columns, filter, order);
  const sortBy = ({ title, kind }: Column<T>) =>
    setOrder({ title, sign: order?.title === title ? -order.sign : kind === undefined ? -1 : 1 });
  return (
    <section class="card">
      <div class="card-head">
        <h2>{title}</h2>
        {(rows.length >= MIN_FILTERED_ROWS || filter !== "") && (
          <input
            type="search"
            placeholder="Filter"
            aria-label={`Filter ${title}`}
            value={filter}
            onInput={(event) => setFilter(event.currentTarget.value)}
          />
        )}
      </div>
      <div class="scrolls" tabIndex={0} role="group" aria-label={title}>
        <table aria-label={title}>
          <thead>
            <tr>
              {columns.map((column) => (
                <Heading key={column.title} column={column} order={order} sort={() => sortBy(column)} />
              ))}
            </tr>
          </thead>
          <tbody>
            {found.slice(0, limit).map((row) => (
              <Row key={keyOf(row)} row={row} columns={columns} />
            ))}
          </tbody>
          {total !== undefined && (
            <tfoot>
              <Row row={total} columns={columns} />
            </tfoot>
          )}
        </table>
      </div>
      {Math.min(limit, found.length) < rows.length && (
        <p class="card-foot faint">
          {number(Math.min(limit, found.length))} of {number(found.length)}
          {filter !== "" && " that match"}{" "}
          {limit < found.length && (
            <button type="button" onClick={() => setLimit(limit * 4)}>
              Show more
            </button>
          )}
        </p>
      )}
    </section>
  );
}

function arranged<T>(rows: readonly T[], columns: readonly Column<T>[], filter: string, order: Order | null): T[] {
  const wanted = filter.trim().toLowerCase();
  const texts = columns.filter(({ kind }) => kind !== undefined);
  const found = rows.filter((row) => texts.some(({ value }) => String(value(row)).toLowerCase().includes(wanted)));
  const column = columns.find(({ title }) => title === order?.title);
  if (column === undefined) return found;
  return found.sort((a, b) => {
    const [x, y] = [column.value(a), column.value(b)];
    if (x === null || y === null) return Number(x === null) - Number(y === null);
    return order!.sign * (typeof x === "number" ? x - Number(y) : COLLATOR.compare(x, String(y)));
  });
}

function Heading<T>({ column, order, sort }: { column: Column<T>; order: Order | null; sort(): void }): VNode {
  const direction = order?.title !== column.title ? undefined : order.sign > 0 ? "ascending" : "descending";
  return (
    <th scope="col" class={column.kind} aria-sort={direction}>
      <button type="button" onClick={sort}>
        {column.title}
      </button>
    </th>
  );
}

function Row<T>({ row, columns }: { row: T; columns: readonly Column<T>[] }): VNode {
  const plain = (value: string | number | null) =>
    value === null ? "–" : typeof value === "number" ? number(value) : printable(value);
  return (
    <tr>
      {columns.map(({ title, kind, value, cell }) => (
        <td key={title} class={kind} data-title={title}>
          {cell?.(row) ?? plain(value(row))}
        </td>
      ))}
    </tr>
  );
}

/** Returns a column of numbers in the given format. */
export function figures<T>(title: string, value: (row: T) => number | null, format: (value: number) => VNode | string) {
  const cell = (row: T) => (value(row) === null ? null : format(value(row)!));
  return { title, value, cell } satisfies Column<T>;
}
