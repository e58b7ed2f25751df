// Keeps in memory what commands have said of ended runs, so that every agent gives one verdict, also without a disk.

import { LoadswarmError } from "../../common/errors.ts";
import type { Summary } from "../../core/summary-type.ts";
import { checkAcceptable } from "../../summary/comparing/run-figures.ts";
import { hasEnded } from "../../summary/state.ts";
import type { Store } from "./store.ts";
import { type Entry, exactIdOf, isJudged, type Judgement, readStoredRun, withJudgement } from "./stored-run.ts";

/** A swarm remembers far fewer runs than this, and older ones are read from a disk. */
const MAX_JUDGED_RUNS = 1000;

export interface JudgedRun {
  readonly entry: Entry;
  readonly judgement: Judgement;
}

/** @throws LoadswarmError RUN_FIXED if the run has not ended, or is to be accepted although it cannot be a baseline */
export function checkJudgement(known: { summary: Summary; judgement?: Judgement | undefined }, added: Judgement): void {
  const summary = withJudgement(known.summary, known.judgement);
  if (!hasEnded(summary)) throw new LoadswarmError("RUN_FIXED", `run ${summary.run} has not ended`, "wait for its end");
  if (added.accepted) checkAcceptable(summary);
}

export class Judgements {
  readonly #store: Store | null;
  readonly #runs = new Map<string, JudgedRun>();

  constructor(store: Store | null) {
    this.#store = store;
  }

  /** `id` is the exact id of a run. */
  get(id: string): JudgedRun | undefined {
    return this.#runs.get(id);
  }

  revisionOf(id: string): number {
    return this.#runs.get(id)?.entry.revision ?? 0;
  }

  /** Keeps those of `runs` that are newer than the known ones. */
  take(runs: readonly JudgedRun[]): void {
    for (const run of runs)
      if (run.entry.revision > this.revisionOf(exactIdOf(run.entry))) this.#runs.set(exactIdOf(run.entry), run);
    for (const id of this.#runs.keys().take(Math.max(0, this.#runs.size - MAX_JUDGED_RUNS))) this.#runs.delete(id);
  }

  /** Returns the judged runs, from memory or from the disk, whose revision is higher than the one in `known`. */
  async newerThan(known: ReadonlyMap<string, number>): Promise<JudgedRun[]> {
    for (const entry of known.size === 0 ? [] : ((await this.#store?.entries()) ?? [])) {
      const id = exactIdOf(entry);
      if (!isJudged(entry) || entry.revision <= Math.max(known.get(id) ?? Infinity, this.revisionOf(id))) continue;
      const file = await this.#store!.read(entry);
      const judgement = file && readStoredRun(file).judgement;
      // Reading has renewed the entry, in case that the file was damaged after it had been listed.
      const read = (await this.#store!.entries()).find((one) => exactIdOf(one) === id);
      if (judgement && read) this.take([{ entry: read, judgement }]);
    }
    return [...known].flatMap(([id, revision]) => (this.revisionOf(id) > revision ? [this.#runs.get(id)!] : []));
  }
}
