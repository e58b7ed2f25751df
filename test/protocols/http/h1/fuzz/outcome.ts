// Defines a fuzz case and its outcome, in a form that allows comparing two clients.

import type { ErrorKind } from "../../../../../node/metrics/results.ts";

/** One fuzz case: the request method and the bytes that the target sends. */
export interface FuzzCase {
  readonly method: string;
  /** The response bytes, split as they arrive. The target closes the connection after the last piece. */
  readonly pieces: readonly Buffer[];
}

/** The result of a fuzz case, which is either a complete response or an error. */
export type Outcome = {
  readonly error: ErrorKind | null;
  /** The response status, or 0 after an error. */
  readonly status: number;
  /** The response headers as lines with lower-case names. The string is empty after an error. */
  readonly head: string;
  readonly body: string;
  /** True if the connection was still reusable just before the target closed it. */
  readonly kept: boolean;
};

/** Formats header pairs as lines in their original order, with lower-case names and trimmed values. */
export function headOf(names: readonly (readonly [string, string])[]): string {
  return names.map(([name, value]) => `${name.toLowerCase()}: ${value.replace(/^[\t ]+|[\t ]+$/g, "")}`).join("\n");
}
