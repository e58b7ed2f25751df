// Defines the pages in which a CLI command fetches the samples that an agent has buffered.

import * as v from "valibot";

export interface SamplePage {
  /** Each batch is in Base64. */
  readonly batches: readonly string[];
  /** The next request passes this as `after`, which confirms that the page has arrived. */
  readonly next: number;
  /** The number of samples in the batches. */
  readonly count: number;
  /** The number of samples that the agent has made up to the end of this page, including those that it dropped. */
  readonly total: number;
  readonly hasMore: boolean;
  /** If true, no page follows, because the run is over or the agent is shutting down. */
  readonly isLast: boolean;
}

const COUNT = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const PAGE = v.object({
  batches: v.array(v.string()),
  next: COUNT,
  count: COUNT,
  total: COUNT,
  hasMore: v.boolean(),
  isLast: v.boolean(),
});

/** Validates a page received from another process, and throws if it is invalid. `BatchDecoder` checks the batches. */
export function readSamplePage(value: unknown): SamplePage {
  const read = v.safeParse(PAGE, value, { abortEarly: true });
  if (read.success) return read.output;
  throw new Error(`a page of samples has no valid ${v.getDotPath(read.issues[0]) ?? "fields"}`);
}

export interface SampleSource {
  members(): Promise<readonly { readonly id: string; readonly name: string }[]>;
  /** Fetches a page. `isOver` tells the agent that the run has ended, so that it need not wait for more reads to exit. */
  read(member: string, after: number, isOver: boolean): Promise<SamplePage>;
}
