// Runs the work of many VUs in stages: the thread reads all responses that have arrived, then continues all their
// scripts, and then writes all their next requests. Doing the three in turn for each VU keeps none of the code in the
// processor's caches. A request is still timed from its own write to its own read.

import { pulse } from "../../../../engine/base/pulse.ts";

/** A piece of work of a VU. It is dropped if the VU's run has ended before its turn. */
export interface Staged {
  readonly isStale: boolean;
  resume(): void;
  start(): void;
}

let resuming: Staged[] = [];
/** This is null except while the scripts of a stage run. */
let starting: Staged[] | null = null;

/** `isAlone` says that no other response can be waiting. A stage of one VU would only cost a turn of the event loop. */
export function resumeInStage(work: Staged, isAlone = false): void {
  if (isAlone && resuming.length === 0 && !work.isStale) return work.resume();
  if (resuming.push(work) > 1) return;
  // Node runs the promise continuations that the first callback causes before it runs the second.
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
