// Runs one memory probe of recording.ts in a process of its own, and prints its result in bytes.

import { Budget } from "../node/budget/budget.ts";
import { allocateArena } from "../node/engine/recording/arena.ts";
import { Recorder } from "../node/engine/recording/recorder.ts";
import { allocateSeries } from "../node/engine/recording/series-layout.ts";
import { shapeOf } from "../node/engine/recording/shape.ts";
import { Precision } from "../node/engine/threads/precision.ts";
import { ThreadPool } from "../node/engine/threads/thread-pool.ts";
import { REQUESTS } from "../node/metrics/series/series.ts";
import { parsePlan } from "../node/plan/parse.ts";
import { CIRCLE } from "../node/plan/schedule/stripe.ts";
import { SharedClock } from "../node/timing/clock.ts";
import "../node/tools/table.ts";

export type MemoryProbe =
  | { readonly kind: "names"; readonly names: number; readonly origin: string; readonly runMs: number }
  | { readonly kind: "tag-values"; readonly from: number; readonly to: number };

const VUS = 50;

/** Returns how much a real load thread grows in a run. There is no engine, whose reports would count as well. */
async function growthOfThread(names: number, origin: string, runMs: number): Promise<number> {
  const flow = Array.from({ length: names }, (_, i) => ({ get: `/items/${i}` }));
  const scenarios = { browse: { executor: "constant-vus", vus: VUS, duration: `${runMs}ms`, flow } };
  const parsed = parsePlan(JSON.stringify({ name: "bench", target: origin, scenarios }));
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.faults));
  const { plan } = parsed;
  const clock = new SharedClock(0);
  const { promise: finished, resolve, reject } = Promise.withResolvers<void>();
  const { alarms } = new Precision(1, reject);
  const pool = new ThreadPool({
    workers: 1,
    settings: {
      clockBaseMs: 0,
      clock: clock.memory,
      guard: { loopbackOnly: true },
      budget: Budget.allocate(1).memory,
      alarms,
    },
    onMessage: (_, { kind }) => kind === "finished" && resolve(),
    onCrash: () => {},
    onReplaced: () => {},
    onError: reject,
  });
  await pool.prepare();
  const before = process.memoryUsage.rss();
  const shape = shapeOf(plan);
  const startAtMs = clock.nowMs();
  const stripe = { low: 0, width: CIRCLE };
  const shares = {
    segments: [{ fromMs: startAtMs, stripe }],
    assigned: [stripe],
    fromMs: [startAtMs],
    thread: 0,
    ranges: [],
  };
  const run = { run: "bench", plan, startAtMs, endAtMs: startAtMs + runMs, graceMs: 0, ignoresLease: true };
  pool.post(0, { kind: "start", ...run, ...shares, shape, memory: allocateArena(shape) });
  await finished;
  const after = process.memoryUsage.rss();
  await pool.close();
  return after - before;
}

/** Returns the growth of live memory. Resident memory swings by 30 MB with the cycles of the garbage collector. */
function growthOverTagValues(from: number, to: number): number {
  const memory = allocateSeries();
  const recorder = new Recorder(memory);
  const liveBytes = (): number => {
    globalThis.gc!();
    return process.memoryUsage().heapUsed + memory.byteLength;
  };
  let before = 0;
  for (let i = 0; i < to; i++) {
    if (i === from) before = liveBytes();
    const tags = [{ name: "user", value: `user-${i}`, isReserved: false }];
    const slot = recorder.intern({ metric: REQUESTS, tags }, "requests");
    recorder.request(slot, 90, 220);
    recorder.timings(slot, 1 + (i % 100), 1 + (i % 100), 1);
  }
  const after = liveBytes();
  // The recorder is used once more, so that it cannot be collected before it has been measured.
  recorder.intern({ metric: REQUESTS, tags: [] }, "requests");
  return after - before;
}

const probe = JSON.parse(process.argv[2]!) as MemoryProbe;
console.log(
  probe.kind === "names"
    ? await growthOfThread(probe.names, probe.origin, probe.runMs)
    : growthOverTagValues(probe.from, probe.to),
);
