// Batches the work of many VUs in stages: in one turn (wake-ups.ts) the thread resumes several scripts, and then writes
// all their next requests. This uses the CPU's caches better than handling one VU at a time. Each request is still timed
// from its own write.

import { pulse } from "../../../../engine/session/pulse.ts";
import { atEndOfTurn, isNobodyWaiting, type Sleeper, wakeInTurn } from "../../../../timing/wake-ups.ts";

/** A VU's request that is started or resumed in a batch. It is skipped if its iteration has ended (`isStale`). */
export interface Staged {
  readonly isStale: boolean;
  resume(): void;
  start(): void;
}

/** The requests to start once the scripts of this turn have resumed. Null between turns. */
let starting: Staged[] | null = null;

class Resuming implements Sleeper {
  readonly #work: Staged;

  constructor(work: Staged) {
    this.#work = work;
  }

  wake(): void {
    if (this.#work.isStale) return;
    starting ??= [];
    atEndOfTurn(startAll);
    this.#work.resume();
  }
}

/** Resumes `work` in its turn, or at once if `isAlone` says that no other response can be waiting. */
export function resumeInStage(work: Staged, isAlone = false): void {
  if (isAlone && isNobodyWaiting() && !work.isStale) work.resume();
  else wakeInTurn(new Resuming(work));
}

export function startInStage(work: Staged): void {
  pulse();
  if (starting === null) work.start();
  else starting.push(work);
}

function startAll(): void {
  const all = starting!;
  starting = null;
  for (const work of all) if (!work.isStale) work.start();
}
