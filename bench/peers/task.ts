// Describes the work that every load generator is given in one measurement.

import type { Target } from "./target.ts";

export const COLUMNS = ["bare", "tls", "open", "h2"] as const;
export type Column = (typeof COLUMNS)[number];

export interface Task {
  readonly column: Column;
  /** This is the target's origin, without a path. */
  readonly url: string;
  readonly seconds: number;
  /** The open-loop workload asks for this many requests per second. */
  readonly rate: number;
  readonly target: Target;
}
