// Measures the time that recording a duration and a whole request takes, and the memory that series take.

import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";
import { allocateArena, Arena } from "../node/engine/recording/arena.ts";
import { REQUESTS } from "../node/metrics/series/series.ts";
import { BUCKETS, Sketch, STATS } from "../node/metrics/sketch.ts";
import { sized } from "./options.ts";
import { median } from "./peers/results.ts";
import type { MemoryProbe } from "./recording-memory.ts";

const VALUES = 1 << 16;
const TURNS = sized(60, 1);
const ROUNDS = sized(9, 1);

export interface RecordingCost {
  /** The costs are medians over several rounds, without the cost of the measuring loop. */
  readonly sketchNs: number;
  readonly requestNs: number;
}

/**
 * The durations are log-normal around a millisecond, like real ones, so that the processor cannot predict the bucket.
 */
const durations = Float64Array.from({ length: VALUES }, () => {
  const normal = Math.sqrt(-2 * Math.log(1 - Math.random())) * Math.cos(2 * Math.PI * Math.random());
  return Math.exp(0.5 * normal);
});

export function measureRecording(): RecordingCost {
  const memory = new SharedArrayBuffer(BUCKETS * 4 + STATS * 8);
  const sketch = new Sketch(new Uint32Array(memory, STATS * 8, BUCKETS), new Float64Array(memory, 0, STATS));
  const shape = { scenarios: 1, intervals: 10 };
  const arena = new Arena(shape, allocateArena(shape));
  const slot = arena.series.intern({ metric: REQUESTS, tags: [] }, "requests");
  const sketches: number[] = [];
  const requests: number[] = [];
  let sum = 0;
  for (let round = 0; round < ROUNDS; round++) {
    const loopNs = nsEach((ms) => void (sum += ms));
    sketches.push(nsEach((ms) => sketch.record(ms)) - loopNs);
    requests.push(nsEach((ms) => count(arena, slot, ms)) - loopNs);
  }
  return { sketchNs: median(sketches), requestNs: median(requests) };
}

/** Records what an iteration with one request records. */
function count(arena: Arena, slot: number, ms: number): void {
  arena.started(0, 3, ms / 10);
  arena.series.request(slot, 90, 220);
  arena.requestEnded(3, false);
  arena.phases(0, null, ms / 100, 0);
  arena.series.timings(slot, ms, ms * 1.1, ms * 0.9);
  arena.completed(0, ms);
}

/** Measures one call in this thread's own CPU time, so that the result also holds on a busy machine. */
function nsEach(record: (ms: number) => void): number {
  const from = process.threadCpuUsage();
  for (let turn = 0; turn < TURNS; turn++) for (let i = 0; i < VALUES; i++) record(durations[i]!);
  const { user, system } = process.threadCpuUsage(from);
  return ((user + system) * 1000) / (TURNS * VALUES);
}

export interface SeriesMemory {
  /** A load thread that runs 1,000 request names has this much more resident memory than one that runs a single name. */
  readonly namesMB: number;
  /** Live memory grows by this much between the first 10,000 distinct tag values and the millionth. */
  readonly tagValuesMB: number;
}

export async function measureSeriesMemory(): Promise<SeriesMemory> {
  // The delays spread the durations over many buckets, as those of a real service are.
  let served = 0;
  await using target = createServer((_, response) => {
    setTimeout(() => response.end("ok"), 5 * durations[served++ % VALUES]! ** 2);
  });
  await once(target.listen(0, "127.0.0.1"), "listening");
  const origin = `http://127.0.0.1:${(target.address() as AddressInfo).port}`;
  const runMs = sized(6000, 500);
  const oneMB = await probeMB({ kind: "names", names: 1, origin, runMs });
  const namesMB = (await probeMB({ kind: "names", names: 1000, origin, runMs })) - oneMB;
  return { namesMB, tagValuesMB: await probeMB({ kind: "tag-values", from: 10_000, to: sized(1_000_000, 20_000) }) };
}

/** Each probe has a process of its own, because resident memory is known only for a whole process. */
async function probeMB(probe: MemoryProbe): Promise<number> {
  const script = `${import.meta.dirname}/recording-memory.ts`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--expose-gc", script, JSON.stringify(probe)]);
  return Number(stdout) / 1e6;
}
