// Records the load that a ceiling has held back.

import { HELD_ITERATIONS, HELD_MISSED, HELD_MS } from "../../metrics/series/series.ts";
import type { CeilingKind } from "../../plan/schedule/ceilings.ts";
import type { Recorder } from "./recorder.ts";

export interface HeldBack {
  readonly kind: CeilingKind;
  /** The time for which VUs have waited, summed over the VUs. */
  readonly waitedMs?: number;
  /** The iterations that were dropped or interrupted. */
  readonly iterations?: number;
  /** The iterations that the waits have cost, by estimate (executors/held-vus.ts). */
  readonly missed?: number;
}

export function recordHeldBack(series: Recorder, { kind, waitedMs = 0, iterations = 0, missed = 0 }: HeldBack): void {
  const tags = [{ name: "kind", value: kind, isReserved: true }];
  if (waitedMs > 0) series.add(series.intern({ metric: HELD_MS, tags }, "counter"), waitedMs);
  if (missed > 0) series.add(series.intern({ metric: HELD_MISSED, tags }, "counter"), missed);
  if (iterations > 0) series.add(series.intern({ metric: HELD_ITERATIONS, tags }, "counter"), iterations);
}
