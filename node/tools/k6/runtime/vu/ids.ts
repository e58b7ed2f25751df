// Assigns the `__VU` ids of a script's VUs, and reports which scenarios use each id.

import { type IdBlock, idBlocksOf, overlap, vuIdsOf } from "../../../../plan/schedule/vu-ids.ts";
import type { Plan, Scenario } from "../../../../plan/types.ts";

/** Identifies a VU by the index of its scenario and its number within that scenario. */
export interface Use {
  readonly scenario: number;
  readonly vu: number;
}

/** Maps a scenario's VUs, starting at number `firstVu`, to the consecutive ids with first < id <= end. */
interface Piece extends IdBlock {
  readonly firstVu: number;
}

/**
 * Assigns `__VU` ids. k6 creates only as many VUs as its scenarios need at once, and scripts index data by `__VU`. So
 * if a scenario's range of ids goes above that number, the excess VUs get lower ids that are free at the time. Other
 * ids stay the same. All agents of a run must compute the same ids.
 */
export class VuIds {
  readonly #scenarios: readonly Scenario[];
  /** The id ranges of all scenarios, in the order in which the scenarios start. */
  readonly #pieces: Piece[] = [];
  readonly #unplanned: readonly ((vu: number) => number)[];

  constructor({ scenarios }: Pick<Plan, "scenarios">) {
    this.#scenarios = scenarios;
    this.#unplanned = scenarios.map((_, scenario) => vuIdsOf({ scenarios }, scenario));
    const { initial, spare } = idBlocksOf(scenarios);
    const blocks = initial.toSorted((a, b) => a.of.startTimeMs - b.of.startTimeMs);
    const needed = Math.max(...scenarios.map((scenario) => neededAtStartOf(scenario, blocks)));
    for (const block of blocks) {
      const taken = [...blocks, ...this.#pieces].filter(({ of }) => of === block.of || overlap(of, block.of));
      let { end } = block;
      for (const [first, gapEnd] of gapsBelow(needed, taken)) {
        const count = Math.min(gapEnd - first, end - Math.max(needed, block.first));
        if (count <= 0) break;
        end -= count;
        this.#pieces.push({ of: block.of, first, end: first + count, firstVu: end - block.first });
      }
      this.#pieces.push({ ...block, end, firstVu: 0 });
      this.#pieces.push({ ...spare[scenarios.indexOf(block.of)]!, firstVu: block.end - block.first });
    }
  }

  idOf({ scenario, vu }: Use): number {
    const piece = this.#pieces.find(
      ({ of, first, end, firstVu }) => of === this.#scenarios[scenario] && firstVu <= vu && vu < firstVu + end - first,
    );
    return piece === undefined ? this.#unplanned[scenario]!(vu) : 1 + piece.first + vu - piece.firstVu;
  }

  /** Returns the uses of the same VU id by scenarios that ended before this one starts, earliest first. */
  usesBefore(use: Use): Use[] {
    const id = this.idOf(use);
    const { startTimeMs } = this.#scenarios[use.scenario]!;
    return this.#pieces
      .filter(({ of, first, end }) => of.startTimeMs < startTimeMs && first < id && id <= end)
      .map(({ of, first, firstVu }) => ({ scenario: this.#scenarios.indexOf(of), vu: firstVu + id - 1 - first }));
  }

  /** Returns the highest VU id, considering only the first `countOf(scenario)` VUs of each scenario. */
  highestOf(countOf: (scenario: Scenario) => number): number {
    const highest = this.#pieces.map(({ of, first, end, firstVu }) => {
      const count = Math.min(end - first, countOf(of) - firstVu);
      return count > 0 ? first + count : 0;
    });
    return Math.max(...highest);
  }
}

function neededAtStartOf(scenario: Scenario, blocks: readonly IdBlock[]): number {
  const running = blocks.filter(({ of }) => of.startTimeMs <= scenario.startTimeMs && overlap(of, scenario));
  return running.reduce((sum, { first, end }) => sum + end - first, 0);
}

function* gapsBelow(limit: number, taken: readonly IdBlock[]): Generator<[first: number, end: number]> {
  let first = 0;
  for (const block of [...taken.toSorted((a, b) => a.first - b.first), { first: limit, end: limit }]) {
    const end = Math.min(block.first, limit);
    if (first < end) yield [first, end];
    first = Math.max(first, block.end);
  }
}

const known = new WeakMap<Plan, VuIds>();

export function idsOf(plan: Plan): VuIds {
  return known.getOrInsertComputed(plan, () => new VuIds(plan));
}
