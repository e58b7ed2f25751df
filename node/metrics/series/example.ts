// Defines an example of a failure or of a slow request, and its limits.

export interface DataRow {
  readonly file: string;
  readonly line: number;
}

/** The fields are those of a summary's example (common/summary-schema.ts), except as noted. */
export interface Example {
  readonly id: string;
  /** The swarm time at which the request began. */
  readonly atMs: number;
  /** A load thread does not know its agent, so this is empty until the agent reports the example. */
  readonly member: string;
  readonly status: number;
  /** Only a slow request has the name of its step, because a failure's series has it as a tag. */
  readonly name?: string;
  readonly vu?: number;
  readonly iteration?: number;
  readonly method?: string;
  readonly url?: string;
  readonly durationMs?: number;
  readonly address?: string;
  readonly instance?: string;
  readonly requestId?: string;
  readonly traceId?: string;
  readonly screenshot?: string;
  readonly rows?: readonly DataRow[];
  /** The headers and bodies, as the JSON text of common/exchange-schema.ts. Agents pass it on without reading it. */
  readonly exchange?: string;
}

/** A failure has at most this many examples, and a run this many slowest requests. */
export const MAX_EXAMPLES = 5;
/** A report has at most this many examples of failures. It is enough for one of each cause that `MAX_SAMPLES` allows. */
export const MAX_EXAMPLES_OF_RUN = 1000;
/** The exchanges of a report's failures have at most this many characters in all. */
export const MAX_ALL_EXCHANGES_LENGTH = 1_000_000;
/** Each text of an example has at most this many characters. A longer URL is in the exchange. */
export const MAX_TEXT_LENGTH = 512;
/** An example names the rows of at most this many files. */
export const MAX_ROWS = 4;
/** An exchange cannot be longer, even if JSON escapes every character of it. */
export const MAX_EXCHANGE_LENGTH = 200_000;

/** Adds the agent to an example, and makes its id unique in the swarm. */
export function ofMember(example: Example, member: string): Example {
  return { ...example, id: `${member.slice(-6)}${example.id}`, member };
}

const byId = (a: Example, b: Example): number => (a.id < b.id ? -1 : Number(a.id > b.id));

export function earliest(all: readonly Example[]): Example[] {
  return all.toSorted((a, b) => a.atMs - b.atMs || byId(a, b)).slice(0, MAX_EXAMPLES);
}

export function slowest(all: readonly Example[]): Example[] {
  return all.toSorted((a, b) => b.durationMs! - a.durationMs! || byId(a, b)).slice(0, MAX_EXAMPLES);
}
