// Runs a script's init code once, to find out what its plan must contain.

import type { CustomMetricType } from "../../plan/types.ts";
import type { LogLine } from "../base/resources.ts";
import type { Bundle } from "./contract.ts";

export interface Inspection {
  /** The exported `options` as JSON data. It is empty if the script exports none. */
  readonly options: Readonly<Record<string, unknown>>;
  /** The names of the exported functions, such as `default`, `setup` and `handleSummary`. */
  readonly functions: readonly string[];
  readonly metrics: Readonly<Record<string, CustomMetricType>>;
  /** The custom metrics whose values are milliseconds. */
  readonly timeMetrics: readonly string[];
  /** The paths that the script passed to `open`. Each must become a key of `Plan.files`. */
  readonly files: readonly string[];
  /** The reason that the init code gave to `test.abort()`, or null. The other fields are then incomplete. */
  readonly abortReason: string | null;
}

/**
 * Runs the init code as VU 0. `open` returns the bytes of a file or throws. An exception of the script is thrown as an
 * Error whose message has the original file and line.
 */
export async function inspectScript(
  _bundle: Bundle,
  _env: Readonly<Record<string, string>>,
  _open: (path: string) => Uint8Array,
  _log: (line: LogLine) => void = () => {},
): Promise<Inspection> {
  throw new Error("Scripts cannot run yet.");
}
