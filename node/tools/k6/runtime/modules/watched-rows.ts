// Notes which row of a SharedArray an iteration reads, so that a failure can name it.

import type { RowSource } from "../../../../common/actor.ts";
import type { DataRow } from "../../../../metrics/series/example.ts";
import type { Vu } from "../vu/vu.ts";

/** Rows are counted by their index modulo this, which can only make a row seem more common than it is. */
const COUNTERS = 4096;

/** A script may read its rows in any order, or always the same one, so their shares are counted. */
class CountedRows implements RowSource {
  readonly isPicked = true;
  readonly #name: string;
  readonly #counts = new Float64Array(COUNTERS);
  #total = 0;

  constructor(name: string) {
    this.#name = name;
  }

  count(row: number): void {
    this.#counts[row % COUNTERS]!++;
    this.#total++;
  }

  placeOf(row: number): DataRow {
    return { file: `SharedArray ${JSON.stringify(this.#name)}[${row}]`, line: 0 };
  }

  shareOf(row: number): number {
    return this.#counts[row % COUNTERS]! / this.#total;
  }
}

const sources = new WeakMap<readonly unknown[], CountedRows>();

/** Returns the array as one VU sees it. An iteration that reads several of its rows names none, as it may be searching. */
export function watchedRows(vu: Vu, name: string, rows: readonly unknown[]): readonly unknown[] {
  const source = sources.getOrInsertComputed(rows, () => new CountedRows(name));
  let [reader, first]: [object | undefined, number] = [undefined, -1];
  const note = (row: number): void => {
    const actor = vu.session?.actor ?? vu.initActor;
    if (actor !== reader) {
      reader = actor;
      source.count((first = row));
      actor.use(source, row);
    } else if (row !== first && first >= 0) {
      first = -1;
      actor.rows = actor.rows.filter((used) => used.source !== source);
    }
  };
  return new Proxy(rows, {
    get(target, key) {
      if (key === "length") return target.length;
      const row = typeof key === "string" ? Number(key) : Number.NaN;
      if (row >= 0 && row < target.length && Number.isInteger(row)) note(row);
      const value: unknown = Reflect.get(target, key);
      // A method such as `find` would be many times slower through the proxy.
      return typeof value === "function" && key !== "constructor" ? value.bind(target) : value;
    },
  });
}
