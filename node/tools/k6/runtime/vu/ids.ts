// Assigns the `__VU` ids of a script's VUs, and reports which scenarios use each id.

import { type IdBlock, idBlocksOf, initialVus, overlap, vuIdsOf } from "../../../../plan/schedule/vu-ids.ts";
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
 * if a scenario's range of ids goes above that number, the excess VUs get lower ids that are free at the time.
 * All agents of a run must compute the same ids.
 */
export class VuIds {
  readonly #scenarios: readonly Scenario[];
  /** The id ranges of all scenarios. Those that share an id are in the order in which the scenarios start. */
  readonly #pieces: readonly Piece[];
  readonly #unplanned: readonly ((vu: number) => number)[];

  constructor({ scenarios }: Pick<Plan, "scenarios">) {
    this.#scenarios = scenarios;
    this.#unplanned = scenarios.map((_, scenario) => vuIdsOf({ scenarios }, scenario));
    const { initial, spare } = idBlocksOf(scenarios);
    const firstSpareVu = ({ executor }: Scenario): number => initialVus(executor);
    this.#pieces = [...packed(initial, 0, () => 0), ...packed(spare, neededBy(initial), firstSpareVu)];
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

const byStart = (blocks: readonly IdBlock[]): IdBlock[] =>
  blocks.toSorted((a, b) => a.of.startTimeMs - b.of.startTimeMs);

/** Returns the most ids that are in use at once. */
function neededBy(blocks: readonly IdBlock[]): number {
  const neededAtStartOf = ({ of: scenario }: IdBlock): number => {
    const running = blocks.filter(({ of }) => of.startTimeMs <= scenario.startTimeMs && overlap(of, scenario));
    return running.reduce((sum, { first, end }) => sum + end - first, 0);
  };
  return Math.max(...blocks.map(neededAtStartOf));
}

/**
 * Uses only as many ids above `lowest` as are needed at once. A VU keeps the id of its block where it can, because its
 * place then matches that of the id's earlier use, and it keeps its variables.
 */
function packed(blocks: readonly IdBlock[], lowest: number, firstVuOf: (scenario: Scenario) => number): Piece[] {
  const limit = lowest + neededBy(blocks);
  const pieces: Piece[] = [];
  for (const block of byStart(blocks)) {
    const { of } = block;
    const vuOf = (id: number): number => firstVuOf(of) + id - block.first;
    const taken = (): Piece[] => pieces.filter((piece) => piece.of === of || overlap(piece.of, of));
    const free = [...gapsIn(block.first, Math.min(block.end, limit), taken())];
    const kept = free.map(([first, end]) => ({ of, first, end, firstVu: vuOf(first) }));
    pieces.push(...kept);
    for (const [from, to] of gapsIn(block.first, block.end, kept))
      for (let id = from; id < to;) {
        const [first, gapEnd] = gapsIn(lowest, Infinity, taken()).next().value!;
        const count = Math.min(gapEnd - first, to - id);
        pieces.push({ of, first, end: first + count, firstVu: vuOf(id) });
        id += count;
      }
  }
  return pieces;
}

function* gapsIn(from: number, limit: number, taken: readonly IdBlock[]): Generator<[first: number, end: number]> {
  let first = from;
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
