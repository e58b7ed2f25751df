// Defines how a command reads the samples that one agent keeps for it.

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

/** Throws unless what another process has sent is a page. `BatchDecoder` checks what is inside the batches. */
export function readSamplePage(value: unknown): SamplePage {
  const read = v.safeParse(PAGE, value, { abortEarly: true });
  if (read.success) return read.output;
  throw new Error(`a page of samples has no valid ${v.getDotPath(read.issues[0]) ?? "fields"}`);
}

export interface SampleSource {
  members(): Promise<readonly { readonly id: string; readonly name: string }[]>;
  /** `isOver` tells the agent that the run has ended, so that it does not wait for the command when it leaves. */
  read(member: string, after: number, isOver: boolean): Promise<SamplePage>;
}
