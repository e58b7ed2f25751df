// Decides which sampled requests a run remembers. The choice is the same in any order and grouping of merges.

/** A request whose `traceparent` was marked as sampled, so that the target has recorded its trace. */
export interface TracedRequest {
  /** The id is written as 32 lower-case hexadecimal digits. */
  readonly traceId: string;
  readonly scenario: string;
  readonly name: string;
  readonly isFailed: boolean;
  readonly durationMs: number;
  /** This is a swarm time in whole milliseconds. */
  readonly endMs: number;
  /** A load thread does not know its agent, so this is empty until the agent reports the request. */
  readonly member: string;
}

/** A summary lists this many of the slowest traced requests. Each adds about 150 bytes to an agent's reports. */
export const MAX_SLOWEST = 10;

/** The slowest request in each period of this length is an exemplar. A lower value would fill Prometheus's buffer sooner. */
const WINDOW_MS = 5000;
/** Exemplars are kept for this many `WINDOW_MS` periods. If pushes are further apart, the older exemplars are lost. */
export const WINDOWS = 12;

export const TRACE_ID = /^[\da-f]{32}$/;

export function windowOf(endMs: number): number {
  return Math.floor(endMs / WINDOW_MS);
}

/** Returns the slowest requests overall and the slowest of each recent `WINDOW_MS` period, the longest first. */
export function keptTraces(all: readonly TracedRequest[]): TracedRequest[] {
  const sorted = all.toSorted((a, b) => b.durationMs - a.durationMs || (keyOf(a) < keyOf(b) ? -1 : 1));
  const distinct = [...new Map(sorted.map((one) => [keyOf(one), one])).values()];
  const lastWindow = Math.max(...all.map(({ endMs }) => windowOf(endMs)));
  const seen = new Set<number>();
  return distinct.filter(({ endMs }, rank) => {
    const window = windowOf(endMs);
    const isSlowestOfWindow = window > lastWindow - WINDOWS && !seen.has(window);
    seen.add(window);
    return rank < MAX_SLOWEST || isSlowestOfWindow;
  });
}

/** Identifies a request. The trace id is not enough, because a test that sets `traceparent` itself may reuse an id. */
function keyOf({ traceId, member, durationMs, endMs, name }: TracedRequest): string {
  return `${traceId} ${member} ${durationMs} ${endMs} ${name}`;
}
