// Finds the VU, the instance and the data rows that most failures of one cause have, in constant time and memory.
//
// It uses the majority vote of Boyer and Moore. A value that more than half of the failures have is sure to win. Only
// the failures since it last took the lead are counted for it, so its count can be a little too low.

import type { Actor, RowSource } from "../../common/actor.ts";
import { MAX_ROWS, MAX_TEXT_LENGTH } from "../../metrics/series/example.ts";
import { keptTallies, type Spread, type Tally, type TallyKind } from "../../metrics/series/spread.ts";
import { dataRowOf } from "./example.ts";
import type { Served } from "./served.ts";

class Vote<T> {
  value: T | undefined = undefined;
  count = 0;
  #lead = 0;

  /** Returns true if `value` is in the lead. */
  add(value: T): boolean {
    if (value !== this.value) {
      if (this.#lead > 0) {
        this.#lead--;
        return false;
      }
      this.value = value;
      this.count = 0;
    }
    this.count++;
    this.#lead++;
    return true;
  }
}

export class Votes {
  #firstMs = Number.POSITIVE_INFINITY;
  #lastMs = Number.NEGATIVE_INFINITY;
  #iterations = 0;
  #actor: Actor | undefined;
  #served: Served | undefined;
  readonly #vu = new Vote<number>();
  readonly #instance = new Vote<string>();
  #instanceShare = 0;
  readonly #rows = new Map<RowSource, Vote<number>>();

  add(
    atMs: number,
    actor: Actor | undefined,
    instance: string | undefined,
    instanceShare: number,
    served?: Served,
  ): void {
    this.#served = served;
    if (atMs < this.#firstMs) this.#firstMs = atMs;
    if (atMs > this.#lastMs) this.#lastMs = atMs;
    if (actor === undefined || actor !== this.#actor) this.#iterations++;
    this.#actor = actor;
    if (instance !== undefined && this.#instance.add(instance)) this.#instanceShare = instanceShare;
    if (actor === undefined) return;
    if (actor.vu !== undefined) this.#vu.add(actor.vu);
    if (actor.rows.length > 0) this.#addRows(actor.rows);
  }

  #addRows(rows: Actor["rows"]): void {
    for (const { source, row } of rows) {
      if (this.#rows.size < MAX_ROWS && !this.#rows.has(source)) this.#rows.set(source, new Vote());
      this.#rows.get(source)?.add(row);
    }
  }

  spread(swarmOf: (atMs: number) => number): Spread {
    const tallies = [
      tallyOf("vu", "", this.#vu.value ?? 0, this.#vu.count, 0),
      tallyOf("instance", this.#instance.value ?? "", 0, this.#instance.count, this.#instanceShare),
      ...Array.from(this.#rows, ([source, { value, count }]) => {
        const { file, line } = dataRowOf({ source, row: value! });
        return tallyOf(
          "row",
          file,
          line,
          count,
          Math.max(source.shareOf(value!), this.#served?.shareOfRow(source, value!) ?? 0),
        );
      }),
    ].filter(({ count }) => count > 0);
    const [firstMs, lastMs] = [Math.round(swarmOf(this.#firstMs)), Math.round(swarmOf(this.#lastMs))];
    return { firstMs, lastMs, iterations: this.#iterations, tallies: keptTallies(tallies) };
  }
}

function tallyOf(kind: TallyKind, name: string, number: number, count: number, share: number): Tally {
  return { kind, name: name.slice(0, MAX_TEXT_LENGTH).toWellFormed(), number, count, share, requests: 0 };
}
