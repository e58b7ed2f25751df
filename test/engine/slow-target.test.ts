// Tests how load results affect an agent's weight: an unresponsive target does not lower it, but a late thread does.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MAX_IN_FLIGHT_PER_WORKER } from "../../node/budget/limits.ts";
import { Capacity } from "../../node/core/control/capacity.ts";
import { ArrivalRateLoad } from "../../node/engine/executors/arrival-rate.ts";
import type { InFlight } from "../../node/engine/executors/scenario.ts";
import { allocateArena, Arena } from "../../node/engine/recording/arena.ts";
import { RunDiagnosis } from "../../node/engine/recording/diagnosis.ts";
import { shapeOf } from "../../node/engine/recording/shape.ts";
import { DROP_REASONS } from "../../node/metrics/results.ts";
import { UNBOUNDED } from "../../node/plan/schedule/lease.ts";
import type { ArrivalRateExecutor } from "../../node/plan/types.ts";
import { viewOf } from "../core/agreement/support.ts";
import { ALL, gateOf, planOf, rate, scenario, step } from "./support.ts";

const START = 1_000_000;
const SECONDS = 20;
const RATE = 1_000;

/**
 * Simulates a load thread that gets a turn every `turnMs` against a target that never responds. Returns the resulting
 * weight changes, drop reasons and verdicts.
 */
function weights(
  maxVUs: number | null,
  turnMs: number,
): { weights: number[]; reasons: string[]; verdicts: Set<string> } {
  const executor = rate(RATE, RATE, SECONDS * 1000, maxVUs) as ArrivalRateExecutor;
  const plan = planOf("http://127.0.0.1", scenario(executor, [step("/")]));
  const shape = shapeOf(plan);
  const arena = new Arena(shape, allocateArena(shape));
  const worker = { inFlight: 0, starts: 0 };
  let nowMs = START;
  const inFlight = {
    get size() {
      return worker.inFlight;
    },
    start(_k: number, _vu: number, intendedMs: number | null) {
      worker.inFlight++;
      arena.started(0, 0, intendedMs === null ? null : nowMs - intendedMs);
    },
  } as unknown as InFlight;
  const load = new ArrivalRateLoad({
    scenario: 0,
    executor,
    factors: [],
    span: { startMs: START, endMs: START + SECONDS * 1000, hardEndMs: START + SECONDS * 1000 },
    segments: [{ fromMs: 0, stripe: ALL }],
    fromMs: START,
    clock: { monotonicOf: (swarmMs) => swarmMs, swarmOf: () => nowMs, monotonicMs: () => nowMs },
    gate: gateOf(),
    arena,
    inFlight,
    worker,
    intervalAt: () => 0,
    isOverloaded: () => turnMs > 50,
  });
  const capacity = new Capacity("a", 4);
  const diagnosis = new RunDiagnosis(() => 0);
  const idle = { performance: { eventLoopUtilization: () => ({ active: 0, idle: 1, utilization: 0.1 }) } };
  const found: number[] = [];
  const verdicts = new Set<string>();
  for (let second = 1; second <= SECONDS; second++) {
    for (; nowMs < START + second * 1000; nowMs += turnMs) while (load.turn(nowMs, 64, UNBOUNDED));
    const points = { sequence: second, atMs: nowMs, done: false, totals: arena.totals(), points: [] };
    const weight = capacity.report({ run: "r", member: "a", ...points }, plan, 0.5, viewOf("ab"), nowMs);
    if (weight !== null) found.push(weight);
    verdicts.add(diagnosis.sample([{ arena, thread: idle }])[0]!.verdict);
  }
  const { dropped } = arena.totals().scenarios[0]!;
  return { weights: found, reasons: DROP_REASONS.filter((_, i) => dropped[i]! > 0), verdicts };
}

test("reaching maxVUs because of a slow target changes neither the agent's weight nor its verdict", () => {
  assert.deepEqual(weights(50, 1), { weights: [], reasons: ["max_vus"], verdicts: new Set(["ok"]) });
});

test("reaching the worker's in-flight limit makes the agent the bottleneck, but does not lower its weight", () => {
  const { weights: found, reasons, verdicts } = weights(null, 1);
  assert.deepEqual([found, reasons], [[], ["no_connection"]]);
  assert.ok(RATE * SECONDS > MAX_IN_FLIGHT_PER_WORKER && verdicts.has("bottleneck"));
});

test("a thread that is late for its arrivals lowers the agent's weight, whatever the target does", () => {
  const { weights: found, reasons, verdicts } = weights(50, 200);
  assert.ok(found.length > 0 && found.every((weight) => weight < 4), String(found));
  assert.deepEqual([reasons.includes("late"), [...verdicts].at(-1)], [true, "bottleneck"]);
});
