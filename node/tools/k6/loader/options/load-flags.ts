// Keeps --vus, --duration and --iterations from replacing the scenarios of a script with `startAfter`. Under k6's rule, the
// seeding would be dropped too, so they change the last scenarios instead, as they do in a plan.

import type { SourceValues } from "../../../../loader/options/source-options.ts";
import { ms } from "../../../../plan/syntax/units.ts";
import { fromFlags } from "./combine.ts";
import type { OwnOptions } from "./own-options.ts";
import type { Entries } from "./values.ts";

export type LoadFlags = Pick<SourceValues, "vus" | "duration" | "iterations">;

/** Returns the flags that k6's rules apply to, and the others. @throws OptionError */
export function takeLoadFlags(flags: Readonly<Entries>, own: OwnOptions): { flags: Entries; loadFlags: LoadFlags } {
  if (own.startAfter.size === 0) return { flags, loadFlags: {} };
  const { vus = null, duration, iterations = null, stages } = fromFlags(flags);
  // Stages have no such flag in a plan.
  if (stages !== undefined) return { flags, loadFlags: {} };
  return {
    flags: { ...flags, vus: null, duration: null, iterations: null },
    loadFlags: { vus, iterations, duration: duration === undefined ? null : ms(duration, 0) } as LoadFlags,
  };
}
