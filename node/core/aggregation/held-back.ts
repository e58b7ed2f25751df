// Sums up the load that each ceiling of a run has held back.

import { HELD_ITERATIONS, HELD_MISSED, HELD_MS } from "../../metrics/series/series.ts";
import type { RunRecord } from "../records.ts";
import type { Summary } from "../summary-type.ts";
import type { Merged } from "./merge-reports.ts";
import { round } from "./metrics.ts";

export function heldBackOf({ control: { ceilings = [] } }: RunRecord, { readings }: Merged): Pick<Summary, "heldBack"> {
  const heldBack = ceilings.flatMap(({ kind, limit, agent }) => {
    const sumOf = (metric: string): number => {
      const value = readings.read(metric, { kind });
      return value?.type === "counter" ? value.sum : 0;
    };
    const one = { kind, limit, agent, vuSeconds: round(sumOf(HELD_MS) / 1000), iterations: sumOf(HELD_ITERATIONS) };
    const missedIterations = Math.round(sumOf(HELD_MISSED));
    return one.vuSeconds + one.iterations + missedIterations > 0 ? [{ ...one, missedIterations }] : [];
  });
  return heldBack.length > 0 ? { heldBack } : {};
}
