// Tells whether a run is reported by k6's conventions.

import type { Summary } from "../core/summary-type.ts";

/** Returns true for a k6 run, in which k6's rules decide dropped iterations, threshold tags and some exit codes. */
export function followsK6({ script }: Summary): boolean {
  return script === true;
}
