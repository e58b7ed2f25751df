// Tells whether a run is reported by k6's conventions.

import type { Summary } from "../core/summary-type.ts";

/** They decide what counts as a dropped iteration, which tags a threshold can select, and some exit codes. */
export function followsK6({ script }: Summary): boolean {
  return script === true;
}
