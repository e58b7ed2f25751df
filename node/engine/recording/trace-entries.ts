// Writes and reads the list of the slowest traced requests. Unlike other series data, the entries are overwritten. Each
// entry has a sequence lock, a counter that is odd during a write, so a reader never mixes two requests.

import { MAX_SLOWEST, type TracedRequest, windowOf, WINDOWS } from "../../metrics/series/traces.ts";
import { TRACE_BYTES, TRACE_FIELDS, VALUE } from "./series-layout.ts";

/** These are the fields of an entry. The text is stored as the number of its bytes, followed by its UTF-8. */
const LOCK = 0;
const DURATION = 1;
const END = 2;
const TEXT = 3;

/** Returns the position of an entry. The run's slowest requests come first, unsorted. One entry per time window follows. */
function entryAt(slot: number, index: number): number {
  return slot + VALUE + index * TRACE_FIELDS;
}

/** Returns the entry to overwrite if this request is among the slowest so far, and otherwise 0. */
export function placeAmongSlowest(numbers: Float64Array, slot: number, durationMs: number): number {
  let fastest = entryAt(slot, 0);
  for (let i = 0; i < MAX_SLOWEST; i++) {
    const at = entryAt(slot, i);
    if (numbers[at + END] === 0) return at;
    if (numbers[at + DURATION]! < numbers[fastest + DURATION]!) fastest = at;
  }
  return durationMs > numbers[fastest + DURATION]! ? fastest : 0;
}

/** Returns the entry to overwrite if this request is the slowest of its time window so far, and otherwise 0. */
export function placeInWindow(numbers: Float64Array, slot: number, durationMs: number, endMs: number): number {
  const window = windowOf(endMs);
  const at = entryAt(slot, MAX_SLOWEST + (window % WINDOWS));
  return windowOf(numbers[at + END]!) !== window || durationMs > numbers[at + DURATION]! ? at : 0;
}

export function writeEntry(numbers: Float64Array, words: Uint32Array, at: number, request: TracedRequest): void {
  const { traceId, scenario, name, isFailed, durationMs, endMs } = request;
  const lock = 2 * (at + LOCK);
  // Use `or` instead of `add`, because the lock is already odd if a thread was terminated during a write.
  Atomics.or(words, lock, 1);
  numbers[at + DURATION] = durationMs;
  numbers[at + END] = endMs;
  const text = `${traceId}\n${Number(isFailed)}\n${scenario}\n${name}`;
  numbers[at + TEXT] = Buffer.from(numbers.buffer, 8 * (at + TEXT + 1), TRACE_BYTES).write(text);
  Atomics.add(words, lock, 1);
}

/** Reads the traces of a series. An entry that is being written is skipped, and is picked up by the next read. */
export function readEntries(numbers: Float64Array, words: Uint32Array, slot: number): TracedRequest[] {
  const requests: TracedRequest[] = [];
  for (let i = 0; i < MAX_SLOWEST + WINDOWS; i++) {
    const at = entryAt(slot, i);
    const lock = Atomics.load(words, 2 * (at + LOCK));
    const [durationMs, endMs] = [numbers[at + DURATION]!, numbers[at + END]!];
    const text = Buffer.from(numbers.buffer, 8 * (at + TEXT + 1), TRACE_BYTES).toString("utf8", 0, numbers[at + TEXT]);
    if (lock === 0 || lock % 2 === 1 || lock !== Atomics.load(words, 2 * (at + LOCK))) continue;
    const [traceId = "", failed, scenario = "", ...name] = text.split("\n");
    requests.push({
      traceId,
      scenario,
      name: name.join("\n"),
      isFailed: failed === "1",
      durationMs,
      endMs,
      member: "",
    });
  }
  return requests;
}
