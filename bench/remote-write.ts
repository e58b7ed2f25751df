// Measures the cost of one metrics push: reading 250 series, a fifth of them histograms, and encoding and compressing
// them.

import type { Arena } from "../node/engine/recording/arena.ts";
import { RunReport } from "../node/engine/recording/report.ts";
import { Cardinality } from "../node/metrics/catalogue/cardinality.ts";
import { RUN_METERS } from "../node/metrics/catalogue/meters.ts";
import type { Reading } from "../node/metrics/catalogue/reading.ts";
import { readingsOfRun } from "../node/metrics/catalogue/run-readings.ts";
import { Sketch } from "../node/metrics/sketch.ts";
import { encodeV1 } from "../node/outputs/remote-write/encode-v1.ts";
import { encodeV2 } from "../node/outputs/remote-write/encode-v2.ts";
import { SeriesTable } from "../node/outputs/remote-write/series-table.ts";
import { compress } from "../node/outputs/remote-write/snappy.ts";
import { parsePlan } from "../node/plan/parse.ts";
import "../node/tools/table.ts";
import { sized } from "./options.ts";
import { median } from "./peers/results.ts";

export const COUNTERS = 200;
export const HISTOGRAMS = 50;
/** This is the default interval between two pushes. */
const INTERVAL_MS = 5000;
const PUSHES = sized(500, 20);
const WARM_UP = sized(200, 0);
const BATCH = 20;
/** This many observations fill about 130 buckets of a histogram, as some minutes of API traffic do. */
const OBSERVATIONS = 20_000;

export interface PushCost {
  readonly protocol: string;
  /** This is the user and system time of one push. */
  readonly cpuMs: number;
  readonly bytes: number;
  readonly corePercent: number;
}

export function measurePush(): PushCost[] {
  const sketches = Array.from({ length: HISTOGRAMS }, (_, i) => busySketch(i));
  const encoders = [
    ["1.0", encodeV1],
    ["2.0", encodeV2],
  ] as const;
  return encoders.map(([protocol, encode]) => {
    const table = new SeriesTable(["loadswarm", "loadswarm-7f6d9", "node-12", "zone-a"], "native");
    const cardinality = new Cardinality();
    let bytes = 0;
    // The result is the median of several batches, because other work on the machine disturbs some of them.
    const batches: number[] = [];
    let before = process.cpuUsage();
    for (let push = 1; push <= WARM_UP + PUSHES; push++) {
      const readings = cardinality.admit(read(sketches, push), () => 1);
      bytes = compress(encode(table.step(readings, push * INTERVAL_MS))).length;
      if (push % BATCH !== 0) continue;
      const { user, system } = process.cpuUsage(before);
      if (push > WARM_UP) batches.push((user + system) / 1000 / BATCH);
      before = process.cpuUsage();
    }
    const cpuMs = median(batches);
    return { protocol, cpuMs, bytes, corePercent: (100 * cpuMs) / INTERVAL_MS };
  });
}

/** Builds the readings of one push, for counters that started at `startMs`. */
export function read(sketches: readonly Sketch[], push: number, startMs = 1): Reading[] {
  const labels = (i: number) => ["shop-1f2e3d-abc123", "browse", `GET /api/items/${i}`];
  return [
    ...Array.from({ length: COUNTERS }, (_, i) => {
      return { meter: RUN_METERS.requests, labels: [...labels(i), "2xx", "ok"], value: push * 1000 + i * 7, startMs };
    }),
    ...sketches.map((sketch, i) => {
      return { meter: RUN_METERS.requestDuration, labels: [...labels(i), "ok"], value: sketch.extract(), startMs };
    }),
  ];
}

/** Returns a sketch of roughly log-normal values, made by summing uniform numbers in the exponent. */
export function busySketch(seed: number): Sketch {
  const sketch = Sketch.create();
  let state = seed + 1;
  const uniform = () => (state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32;
  for (let i = 0; i < OBSERVATIONS; i++) sketch.record(Math.exp(1 + (seed % 3) + uniform() + uniform() + uniform()));
  return sketch;
}

/** The counts of this many load threads are merged before every push. */
const THREADS = 4;
const REQUESTS = 20;
const READS = sized(60, 1);

/** Measures the CPU time of merging the load threads' counts for a plan of 20 requests. */
export function measureReading(): { readonly cpuMs: number; readonly series: number } {
  const flow = Array.from({ length: REQUESTS }, (_, i) => ({ get: `/items/${i}` }));
  const scenarios = { browse: { executor: "constant-arrival-rate", rate: 100, duration: "10m", flow } };
  const parsed = parsePlan(JSON.stringify({ name: "bench", target: "http://127.0.0.1:1", scenarios }));
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.faults));
  const { plan } = parsed;
  const report = new RunReport("shop-1f2e3d", "me", plan, 1);
  for (let thread = 0; thread < THREADS; thread++) fill(report.addArena().arena, thread);
  const names = { run: "shop-1f2e3d", plan: "bench", scenarios: ["browse"] };
  const assignment = { run: names.run, plan, startAtMs: 1, endAtMs: 600_001, segments: [] };
  const costs: number[] = [];
  let series = 0;
  for (let i = 0; i < READS; i++) {
    const before = process.cpuUsage();
    const measured = report.measure(assignment);
    series = readingsOfRun(names, measured.totals.scenarios, measured.series, 1).length;
    const { user, system } = process.cpuUsage(before);
    costs.push((user + system) / 1000);
  }
  return { cpuMs: median(costs), series };
}

function fill(arena: Arena, seed: number): void {
  let state = seed + 1;
  const uniform = () => (state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32;
  for (let i = 0; i < OBSERVATIONS * 3; i++) {
    const hasFailed = i % 50 === 0;
    const ms = Math.exp(1 + (i % 3) + uniform() + uniform() + uniform());
    const tags = Object.entries({
      expected_response: String(!hasFailed),
      name: `GET /items/${i % REQUESTS}`,
      scenario: "browse",
      status: hasFailed ? "500" : "200",
    }).map(([name, value]) => ({ name, value, isReserved: true }));
    const slot = arena.series.intern({ metric: "http_reqs", tags }, "requests");
    arena.series.request(slot, 100, 200);
    arena.series.timings(slot, ms, ms, ms * 0.8);
  }
}
