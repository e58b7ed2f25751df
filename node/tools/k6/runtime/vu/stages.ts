// Batches the work of many VUs in stages: the thread reads all responses that have arrived, then resumes all scripts,
// then writes all their next requests. This uses the CPU's caches better than handling one VU at a time. Each request
// is still timed from its own write to its own read.

import { pulse } from "../../../../engine/base/pulse.ts";

/** A VU's request that is started or resumed in a batch. It is skipped if its iteration has ended (`isStale`). */
export interface Staged {
  readonly isStale: boolean;
  resume(): void;
  start(): void;
}

let resuming: Staged[] = [];
/** The requests to start once all scripts of the current batch have resumed. Null between batches. */
let starting: Staged[] | null = null;

/** Resumes `work` with the next batch of VUs, or at once if `isAlone` says that no other response can be waiting. */
export function resumeInStage(work: Staged, isAlone = false): void {
  if (isAlone && resuming.length === 0 && !work.isStale) return work.resume();
  if (resuming.push(work) > 1) return;
  // Node runs the promise callbacks that `resumeAll` triggers before it calls `startAll`.
  setImmediate(resumeAll);
  setImmediate(startAll);
}

export function startInStage(work: Staged): void {
  pulse();
  if (starting === null) work.start();
  else starting.push(work);
}

function resumeAll(): void {
  const all = resuming;
  resuming = [];
  starting = [];
  for (const work of all) if (!work.isStale) work.resume();
}

function startAll(): void {
  const all = starting!;
  starting = null;
  for (const work of all) if (!work.isStale) work.start();
}
