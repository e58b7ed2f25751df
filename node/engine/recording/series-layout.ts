// The layout of a thread's series in shared memory. The memory is append-only: a header, followed by records, texts and
// pages of histogram buckets in the order in which they were first needed. A position counts Float64 elements from the
// start, so the Uint32 elements at position `at` begin at index `2 * at`. Position 0 stands for "none".

import { MAX_EXAMPLES } from "../../metrics/series/examples.ts";
import type { SeriesType } from "../../metrics/series/series.ts";
import { MAX_SLOWEST, WINDOWS } from "../../metrics/series/traces.ts";
import { BUCKETS } from "../../metrics/sketch.ts";

/** The memory starts at this size and doubles when it is full. Only the parts that were written are resident. */
const FIRST_BYTES = 64 * 1024;
/**
 * This much address space is reserved, which costs no memory. It holds over two million series of requests, so a
 * machine runs out of memory first. A higher value would make Uint32Array indexes exceed 32 bits. Each load thread
 * reserves it for each run, which matters only under `ulimit -v`.
 */
const MAX_BYTES = 2 ** 33;

/** A page holds the Uint32 counts of 2^PAGE_BITS adjacent histogram buckets, which span a factor of two in value. */
export const PAGE_BITS = 6;
export const PAGE_BUCKETS = 1 << PAGE_BITS;
export const PAGE_FIELDS = PAGE_BUCKETS / 2;

/** Histograms and gauges begin with these fields. A gauge has its latest value in place of the sum. */
export const SUM = 0;
export const MIN = 1;
export const MAX = 2;
/** In a histogram of durations, a table follows at this offset, with the Uint32 position of each page of buckets. */
export const PAGES = 3;
export const PAGES_PER_SKETCH = BUCKETS / PAGE_BUCKETS;
export const SKETCH_FIELDS = PAGES + PAGES_PER_SKETCH / 2;
/**
 * A trend's buckets are allocated in blocks (pages). Too many pages are possible for a table, so the `PAGES` field
 * starts a sorted linked list. Each entry holds the position of the next entry, the page's number, and the page.
 */
export const ENTRY_NEXT = 0;
export const ENTRY_NUMBER = 1;
export const ENTRY_PAGE = 2;

/** The header holds the position of the first record (a Uint32), the first free position, and a histogram of all durations. */
export const FIRST = 1;
export const TOP = 2;
export const OVERALL = 3;
const HEADER_FIELDS = OVERALL + SKETCH_FIELDS;

/**
 * A series' record begins with these Uint32 fields. `NEXT` is the position of the next record, and is stored atomically
 * once that record is complete. `VERSION` changes after every write. `KEY` and `SAMPLE` are the positions of texts. A
 * text is stored as its length in bytes, followed by its UTF-8 bytes.
 */
export const NEXT = 0;
export const VERSION = 1;
export const KEY = 2;
export const SAMPLE = 3;
/** The offset of the series' value in its record. Counters have only this field. */
export const VALUE = 2;
/** A rate stores hits in `VALUE` and misses here. With a stored total, a reader could see more hits than the total. */
export const MISSES = VALUE + 1;
export const SET_AT = VALUE + 3;
/** This Uint32 field of a failure is the position of the text of a trace id. */
export const TRACE_ID_AT = 2 * (VALUE + 1);
/**
 * This Uint32 field is the position of a text that is rewritten: the spread of a failure, or the slowest requests. Two
 * buffers take turns, so that one is whole even if the thread is terminated. A buffer has two Uint32 fields, which are
 * the position of the other buffer and a stamp that is 0 during a write. Its capacity in bytes and its text follow.
 */
export const REWRITTEN_AT = TRACE_ID_AT + 1;
export const BUFFER = { other: 0, stamp: 1, capacity: 1, text: 2 } as const;
/** From this Uint32 field on, a failure has the position of the text of each example. */
export const EXAMPLES_AT = REWRITTEN_AT + 1;
/** Each traced request is stored as four numbers and a text. The text is cut to this many bytes (trace-entries.ts). */
export const TRACE_BYTES = 384;
export const TRACE_FIELDS = 4 + TRACE_BYTES / 8;
/** The fields of a series of requests. The request count is in `VALUE`. */
export const UNANSWERED = VALUE + 1;
export const SENT = VALUE + 2;
export const RECEIVED = VALUE + 3;
export const DURATION = VALUE + 4;
export const LATENCY = DURATION + SKETCH_FIELDS;
export const WAITING = LATENCY + SKETCH_FIELDS;

/** For each series type: the size of its record, and the offsets of the values that have a minimum and a maximum. */
export const RECORDS: Readonly<Record<SeriesType, { readonly fields: number; readonly extremes: readonly number[] }>> =
  {
    counter: { fields: VALUE + 1, extremes: [] },
    failures: { fields: Math.ceil((EXAMPLES_AT + MAX_EXAMPLES) / 2), extremes: [] },
    slowest: { fields: VALUE + 2, extremes: [] },
    traces: { fields: VALUE + (MAX_SLOWEST + WINDOWS) * TRACE_FIELDS, extremes: [] },
    rate: { fields: MISSES + 1, extremes: [] },
    gauge: { fields: SET_AT + 1, extremes: [VALUE] },
    trend: { fields: VALUE + PAGES + 1, extremes: [VALUE] },
    requests: { fields: WAITING + SKETCH_FIELDS, extremes: [DURATION, LATENCY, WAITING] },
  };

/** Allocates the growable shared memory for the series of one load thread. */
export function allocateSeries(): SharedArrayBuffer {
  const memory = new SharedArrayBuffer(FIRST_BYTES, { maxByteLength: MAX_BYTES });
  const numbers = new Float64Array(memory, 0, HEADER_FIELDS);
  numbers[TOP] = HEADER_FIELDS;
  numbers[OVERALL + MIN] = Number.POSITIVE_INFINITY;
  return memory;
}
