// An arena holds one worker's counts for one run in shared memory. The worker writes, and the main thread reads at any
// time.

import { DROP_REASONS, nonZero, PHASES, type ScenarioTotals, type Totals } from "../../metrics/results.ts";
import type { Tag } from "../../metrics/series/series.ts";
import { afterWarmUp, DROPPED_IN_WARM_UP } from "../../metrics/series/warm-up.ts";
import { BUCKETS, EMPTY_SKETCH, mergeSketch, Sketch, type SketchData, STATS } from "../../metrics/sketch.ts";
import type { Setup } from "../../protocols/contract/driver.ts";
import type { ArenaShape, Layout } from "./arena-layout.ts";
import * as fields from "./arena-layout.ts";
import { Recorder } from "./recorder.ts";
import { allocateSeries } from "./series-layout.ts";

// V8 folds local constants into the optimized code, but loads imported ones on every use.
const { CLAIMED, COMPLETED, DEFERRED, DROPPED, INTERRUPTED, MADE_UP, METERED_UNTIL, RESUME_AT } = fields;
const { REUSED_CONNECTIONS, SCENARIO_FIELDS, SINGLE_CHUNK_RESPONSES, STARTED, layoutOf } = fields;
const { INTERVAL_DROPPED, INTERVAL_FAILED, INTERVAL_FIELDS, INTERVAL_MISSED_VU_MS } = fields;
const { INTERVAL_REQUESTS, INTERVAL_STARTED, INTERVAL_VU_MS } = fields;

const SENDING = PHASES.indexOf("sending");
const RECEIVING = PHASES.indexOf("receiving");
const LATE = DROP_REASONS.indexOf("late");
const REFUSED_TARGET = DROP_REASONS.indexOf("refused_target");

/** The counters of one time series interval, without its durations. */
export interface IntervalCounts {
  readonly started: number;
  readonly dropped: number;
  readonly requests: number;
  readonly failed: number;
}

export function sumCounts(all: readonly IntervalCounts[]): IntervalCounts {
  const sum = (field: keyof IntervalCounts): number => all.reduce((total, counts) => total + counts[field], 0);
  return { started: sum("started"), dropped: sum("dropped"), requests: sum("requests"), failed: sum("failed") };
}

/** Iteration counts, summed over all scenarios. */
export interface Ledger {
  readonly scheduled: number;
  readonly started: number;
  /** The iterations that were due but not started because the worker was late or at its in-flight limit. */
  readonly missed: number;
}

/** These drop reasons are caused by the generator's own limits. */
const MISSED = (["late", "no_connection"] as const).map((reason) => DROP_REASONS.indexOf(reason));

export interface ArenaMemory {
  /** The part whose size the plan determines: iteration counts, each scenario's histograms, and counts per interval. */
  readonly fixed: SharedArrayBuffer;
  /** The part that holds the metric series. It grows as series are added. */
  readonly series: SharedArrayBuffer;
}

/** Allocates the shared memory in which one load thread records one run. */
export function allocateArena(shape: ArenaShape): ArenaMemory {
  const layout = layoutOf(shape);
  return { fixed: new SharedArrayBuffer(layout.floats * 8 + layout.sketches * BUCKETS * 4), series: allocateSeries() };
}

/**
 * Reads and writes an arena's memory. Counters are Float64 and exact up to 2^53. Plain stores suffice, because there is
 * only one writer.
 */
export class Arena {
  readonly shape: ArenaShape;
  readonly series: Recorder;
  readonly #layout: Layout;
  readonly #numbers: Float64Array;
  readonly #scenarioSketches: readonly (readonly [Sketch, Sketch])[];
  /** The histograms of request phases, indexed by scenario and then by position in PHASES. */
  readonly #phases: readonly (readonly Sketch[])[];
  /** The slots of `#repeat`, by scenario and metric. */
  readonly #repeated: Record<string, number>[] = [];

  constructor(shape: ArenaShape, { fixed: memory, series }: ArenaMemory) {
    const layout = layoutOf(shape);
    this.shape = shape;
    this.series = new Recorder(series);
    this.#layout = layout;
    this.#numbers = new Float64Array(memory, 0, layout.floats);
    let next = 0;
    const sketch = (): Sketch => {
      const at = next++;
      const counts = new Uint32Array(memory, layout.floats * 8 + at * BUCKETS * 4, BUCKETS);
      return new Sketch(counts, this.#numbers.subarray(layout.stats + at * STATS, layout.stats + (at + 1) * STATS));
    };
    this.#scenarioSketches = Array.from({ length: shape.scenarios }, () => [sketch(), sketch()] as const);
    this.#phases = Array.from({ length: shape.scenarios }, () => PHASES.map(sketch));
  }

  /** Counts an iteration that started `pacingMs` after it was due. `pacingMs` is null in the closed model. */
  started(scenario: number, interval: number, pacingMs: number | null): void {
    const at = scenario * SCENARIO_FIELDS;
    this.#numbers[at + STARTED]!++;
    this.#numbers[at + CLAIMED] = 0;
    if (pacingMs !== null) this.#paced(scenario, pacingMs);
    this.#count(interval, INTERVAL_STARTED);
  }

  /** Counts iterations that were due but did not start. `reason` is an index into DROP_REASONS. */
  dropped(scenario: number, interval: number, reason: number, times = 1): void {
    const at = scenario * SCENARIO_FIELDS;
    this.#numbers[at + DROPPED + reason]! += times;
    this.#numbers[at + CLAIMED] = 0;
    this.#count(interval, INTERVAL_DROPPED, times);
    if (!this.series.warmUp?.covers(0)) return;
    const tags = [tagOf("reason", DROP_REASONS[reason]!), tagOf("scenario", scenario)];
    this.series.add(this.series.intern({ metric: DROPPED_IN_WARM_UP, tags }, "counter"), times);
  }

  /**
   * Recounts an iteration that started in `interval` as dropped, because this agent refused the plan's target with the
   * index `target`. The refusal comes after the start, because only then is the host name resolved.
   */
  refused(scenario: number, interval: number, target: number): void {
    this.#numbers[this.#layout.refusals + target] = 1;
    const at = scenario * SCENARIO_FIELDS;
    this.#numbers[at + STARTED]!--;
    this.#numbers[at + DROPPED + REFUSED_TARGET]!++;
    this.#count(interval, INTERVAL_STARTED, -1);
    this.#count(interval, INTERVAL_DROPPED);
  }

  /** Returns the indices of the plan's targets that this worker has refused. */
  refusedTargets(): number[] {
    const flags = this.#numbers.subarray(this.#layout.refusals, this.#layout.intervals);
    return [...flags.keys()].filter((target) => flags[target] === 1);
  }

  /** Returns the swarm time up to which this thread, or a crashed one that it replaced, has counted VU running time. */
  meteredUntilMs(scenario: number): number {
    return this.#numbers[scenario * SCENARIO_FIELDS + METERED_UNTIL]!;
  }

  setMeteredUntilMs(scenario: number, atMs: number): void {
    this.#numbers[scenario * SCENARIO_FIELDS + METERED_UNTIL] = atMs;
  }

  /** Counts the VU-milliseconds that this thread ran, and those that were assigned to it but could not run. */
  vuTime(interval: number, ranMs: number, missedMs: number): void {
    this.#count(interval, INTERVAL_VU_MS, ranMs);
    this.#count(interval, INTERVAL_MISSED_VU_MS, missedMs);
  }

  completed(scenario: number, durationMs: number): void {
    this.#numbers[scenario * SCENARIO_FIELDS + COMPLETED]!++;
    this.#scenarioSketches[scenario]![0].record(durationMs);
    if (this.series.warmUp?.covers(durationMs) === false) this.#repeat(scenario, "iteration_duration", durationMs);
  }

  interrupted(scenario: number): void {
    this.#numbers[scenario * SCENARIO_FIELDS + INTERRUPTED]!++;
  }

  /** Adds a finished request to the counts of its time interval. The caller updates the request's series separately. */
  requestEnded(interval: number, failed: boolean): void {
    this.#count(interval, INTERVAL_REQUESTS);
    if (failed) this.#count(interval, INTERVAL_FAILED);
  }

  /**
   * Records the timing phases of a request that was sent, except the wait for the response. `setup` is null if the
   * connection was reused, and `receivingMs` is negative if no byte of a response arrived.
   */
  phases(scenario: number, setup: Setup | null, sendingMs: number, receivingMs: number): void {
    const at = scenario * SCENARIO_FIELDS;
    if (setup === null) this.#numbers[at + REUSED_CONNECTIONS]!++;
    else this.#setUp(scenario, setup);
    const sketches = this.#phases[scenario]!;
    sketches[SENDING]!.record(sendingMs);
    if (receivingMs === 0) this.#numbers[at + SINGLE_CHUNK_RESPONSES]!++;
    else if (receivingMs > 0) sketches[RECEIVING]!.record(receivingMs);
    if (this.series.warmUp?.coversNow() !== false) return;
    this.#repeat(scenario, "blocked", setup?.blockedMs ?? 0);
    this.#repeat(scenario, "connecting", setup?.connectingMs ?? 0);
    this.#repeat(scenario, "tls_handshaking", setup?.tlsMs ?? 0);
    this.#repeat(scenario, "sending", sendingMs);
    if (receivingMs >= 0) this.#repeat(scenario, "receiving", receivingMs);
  }

  /** Returns the swarm time up to which a scenario's scheduled iterations have been handled, or 0 if it is not set yet. */
  resumeAtMs(scenario: number): number {
    return this.#numbers[scenario * SCENARIO_FIELDS + RESUME_AT]!;
  }

  setResumeAtMs(scenario: number, atMs: number): void {
    this.#numbers[scenario * SCENARIO_FIELDS + RESUME_AT] = atMs;
  }

  /**
   * Marks an iteration as taken, just before it is started or dropped. The next iteration is due at `resumeAtMs`. V8
   * terminates a thread only at a call or a loop, so the two stores below take effect together or not at all.
   */
  take(scenario: number, resumeAtMs = 0): void {
    const at = scenario * SCENARIO_FIELDS;
    this.#numbers[at + RESUME_AT] = resumeAtMs;
    this.#numbers[at + CLAIMED] = 1;
  }

  /** Counts the iteration marked by `take` as waiting. */
  deferred(scenario: number): void {
    const at = scenario * SCENARIO_FIELDS;
    this.#numbers[at + DEFERRED]!++;
    this.#numbers[at + CLAIMED] = 0;
  }

  /** Marks a waiting iteration as `take` does. */
  takeDeferred(scenario: number): void {
    const at = scenario * SCENARIO_FIELDS;
    this.#numbers[at + DEFERRED]!--;
    this.#numbers[at + CLAIMED] = 1;
  }

  /** Counts an iteration that starts `lateMs` after its time, and is not on time. `started` gets no pacing error for it. */
  madeUp(scenario: number, lateMs: number): void {
    this.#numbers[scenario * SCENARIO_FIELDS + MADE_UP]!++;
    this.#paced(scenario, lateMs);
  }

  /** Forgets the iteration marked by `take`, because another thread counts it from now on. */
  passedOn(scenario: number): void {
    this.#numbers[scenario * SCENARIO_FIELDS + CLAIMED] = 0;
  }

  /**
   * Makes the counts add up after the writing thread has exited. An iteration marked by `take` counts as started, all
   * iterations in flight count as interrupted, and waiting iterations count as dropped ("late").
   */
  abandon(): void {
    for (let scenario = 0; scenario < this.shape.scenarios; scenario++) {
      const at = scenario * SCENARIO_FIELDS;
      const numbers = this.#numbers;
      numbers[at + STARTED]! += numbers[at + CLAIMED]!;
      numbers[at + CLAIMED] = 0;
      numbers[at + DROPPED + LATE]! += numbers[at + DEFERRED]!;
      numbers[at + DEFERRED] = 0;
      numbers[at + INTERRUPTED] = numbers[at + STARTED]! - numbers[at + COMPLETED]!;
    }
  }

  ledger(): Ledger {
    const numbers = this.#numbers;
    let [started, dropped, missed] = [0, 0, 0];
    for (let at = 0; at < this.#layout.refusals; at += SCENARIO_FIELDS) {
      started += numbers[at + STARTED]!;
      for (let reason = 0; reason < DROP_REASONS.length; reason++) dropped += numbers[at + DROPPED + reason]!;
      for (const reason of MISSED) missed += numbers[at + DROPPED + reason]!;
    }
    return { scheduled: started + dropped, started, missed };
  }

  /** Returns the number of iterations that have started and not ended. It reads in the same order as `totals`. */
  inFlight(): number {
    const numbers = this.#numbers;
    let inFlight = 0;
    for (let at = 0; at < this.#layout.refusals; at += SCENARIO_FIELDS)
      inFlight += -numbers[at + COMPLETED]! - numbers[at + INTERRUPTED]! + numbers[at + STARTED]!;
    return inFlight;
  }

  /** Returns the pacing errors (intended start to actual start), merged over all scenarios. */
  pacing(): SketchData {
    return this.#scenarioSketches.reduce((sum, [, pacing]) => mergeSketch(sum, pacing.extract()), EMPTY_SKETCH);
  }

  interval(index: number): IntervalCounts {
    const at = this.#layout.intervals + index * INTERVAL_FIELDS;
    const numbers = this.#numbers;
    return {
      started: numbers[at + INTERVAL_STARTED]!,
      dropped: numbers[at + INTERVAL_DROPPED]!,
      requests: numbers[at + INTERVAL_REQUESTS]!,
      failed: numbers[at + INTERVAL_FAILED]!,
    };
  }

  /** Returns the counters of all intervals, `INTERVAL_FIELDS` for each. The list changes as the worker writes. */
  intervalNumbers(): Float64Array {
    const { intervals } = this.#layout;
    return this.#numbers.subarray(intervals, intervals + this.shape.intervals * INTERVAL_FIELDS);
  }

  /** Returns the VU-milliseconds that `vuTime` has counted in an interval. */
  vuTimeOf(index: number): { readonly ranMs: number; readonly missedMs: number } {
    const at = this.#layout.intervals + index * INTERVAL_FIELDS;
    return { ranMs: this.#numbers[at + INTERVAL_VU_MS]!, missedMs: this.#numbers[at + INTERVAL_MISSED_VU_MS]! };
  }

  /** Returns the totals of the scenarios. Requests, checks and failures are series, which a `SeriesReader` reads. */
  totals(): Totals {
    return { scenarios: Array.from({ length: this.shape.scenarios }, (_, i) => this.#scenario(i)) };
  }

  #scenario(index: number): ScenarioTotals {
    const at = index * SCENARIO_FIELDS;
    const numbers = this.#numbers;
    const [duration, pacing] = this.#scenarioSketches[index]!;
    // Read the ended iterations before the started ones, and compute `scheduled` as a sum. The counts then stay
    // consistent even while the worker writes.
    const completed = numbers[at + COMPLETED]!;
    const interrupted = numbers[at + INTERRUPTED]!;
    const started = numbers[at + STARTED]!;
    const dropped = Array.from(numbers.subarray(at + DROPPED, at + SCENARIO_FIELDS));
    const scheduled = dropped.reduce((sum, count) => sum + count, started);
    const iterationDuration = duration.extract();
    const phases = this.#phases[index]!.map((sketch, phase) => withZeros(sketch.extract(), this.#zerosOf(at, phase)));
    // Cap `madeUp` at `started`, because a late iteration whose target was then refused no longer counts as started.
    const madeUp = nonZero({ madeUp: Math.min(started, numbers[at + MADE_UP]!) });
    const counts = { scheduled, started, completed, interrupted, dropped, ...madeUp };
    return { ...counts, iterationDuration, pacing: pacing.extract(), phases };
  }

  #paced(scenario: number, lateMs: number): void {
    this.#scenarioSketches[scenario]![1].record(lateMs);
    if (this.series.warmUp?.covers(lateMs) === false) this.#repeat(scenario, "pacing", lateMs);
  }

  /** Records a value of a scenario's histogram a second time, because it comes after the warm-up. */
  #repeat(scenario: number, metric: string, valueMs: number): void {
    const slots = (this.#repeated[scenario] ??= {});
    slots[metric] ??= this.series.intern({ metric: afterWarmUp(metric), tags: [tagOf("scenario", scenario)] }, "trend");
    this.series.observe(slots[metric], Math.max(0, valueMs));
  }

  #setUp(scenario: number, { blockedMs, connectingMs, tlsMs }: Setup): void {
    const [blocked, connecting, tls] = this.#phases[scenario]!;
    blocked!.record(blockedMs);
    connecting!.record(connectingMs);
    tls!.record(tlsMs);
  }

  /** Returns how often a request phase took zero time, which is counted separately from the phase's histogram. */
  #zerosOf(at: number, phase: number): number {
    if (phase === SENDING) return 0;
    return this.#numbers[at + (phase === RECEIVING ? SINGLE_CHUNK_RESPONSES : REUSED_CONNECTIONS)]!;
  }

  #count(interval: number, field: number, times = 1): void {
    const last = this.shape.intervals - 1;
    const index = interval > last ? last : interval < 0 ? 0 : interval;
    this.#numbers[this.#layout.intervals + index * INTERVAL_FIELDS + field]! += times;
  }
}

const tagOf = (name: string, value: string | number): Tag => ({ name, value: String(value), isReserved: true });

function withZeros(sketch: SketchData, times: number): SketchData {
  return times === 0 ? sketch : mergeSketch(sketch, { index: [0], count: [times], sum: 0, min: 0, max: 0 });
}
