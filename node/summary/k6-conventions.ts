// Tells whether a run is reported by k6's conventions.

import type { Summary } from "../core/summary-type.ts";

/** k6's conventions decide what counts as a dropped iteration, which tags thresholds select, and some exit codes. */
export function followsK6({ script }: Summary): boolean {
  return script === true;
}
