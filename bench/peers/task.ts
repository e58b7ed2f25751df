// Describes the work that every load generator is given in one measurement.

import type { Target } from "./target.ts";

export const COLUMNS = ["bare", "tls", "open", "h2"] as const;
export type Column = (typeof COLUMNS)[number];

export interface Task {
  readonly column: Column;
  /** Without a path. */
  readonly url: string;
  readonly seconds: number;
  /** Requests per second asked for, in the column `open`. */
  readonly rate: number;
  readonly target: Target;
}
