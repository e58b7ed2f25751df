// Splits a list of runs into batches that each fit into a frame.

import { BATCH_CHARACTERS } from "../limits.ts";
import type { RunRecord } from "../records.ts";
import { recordLength } from "./phase-record.ts";

/** A frame carries at most this many runs. The wire decoder rejects frames with more than 200. */
const MAX_BATCH_RUNS = 100;

/** Splits runs so that the plans and setup results of each batch fit into a frame with space to spare. */
export function inBatches(runs: readonly RunRecord[]): RunRecord[][] {
  const batches: RunRecord[][] = [];
  let room = 0;
  for (const run of runs) {
    const size = recordLength(run);
    if (size > room || batches.length === 0 || batches.at(-1)!.length >= MAX_BATCH_RUNS) {
      batches.push([]);
      room = BATCH_CHARACTERS;
    }
    batches.at(-1)!.push(run);
    room -= size;
  }
  return batches;
}
