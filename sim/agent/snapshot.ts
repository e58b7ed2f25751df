// Builds the report of a simulated engine.

import { nonZero, type Snapshot } from "../../node/metrics/results.ts";
import { type Recorded, totalsOf } from "./recorded.ts";

const NO_SKETCH = { index: [], count: [], sum: 0, min: 0, max: 0 };

/** This holds the iterations and the VU time of one interval of the time series. */
export interface VuPoint {
  readonly index: number;
  started: number;
  vuMs: number;
}

export interface Counts {
  readonly run: string;
  readonly member: string;
  readonly sequence: number;
  readonly atMs: number;
  readonly done: boolean;
  readonly started: number;
  readonly late: number;
  readonly madeUp?: number;
  readonly stopped?: number;
  /** Only runs with VU time report a time series. */
  readonly vuPoints?: readonly VuPoint[];
}

export function snapshotOf(counts: Counts, recorded: Recorded): Snapshot {
  const { started, late, madeUp = 0, stopped = 0, vuPoints, ...head } = counts;
  const sketches = { iterationDuration: NO_SKETCH, pacing: NO_SKETCH, phases: [] };
  const iterations = { scheduled: started + late + stopped, started, completed: started, interrupted: 0 };
  const optional = nonZero({ madeUp });
  const healthy = { dropped: 0, failed: 0, duration: NO_SKETCH, judged: 0, strained: 0, bottleneck: 0 };
  return {
    ...head,
    totals: {
      scenarios: [
        { ...iterations, ...optional, dropped: late + stopped === 0 ? [] : [late, 0, 0, stopped], ...sketches },
      ],
      ...totalsOf(recorded),
    },
    points: (vuPoints ?? []).map((point) => ({ ...point, ...healthy, requests: point.started })),
  };
}
