// Tests updates to the start and end of a pending or running run, checked against what the target receives.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ScenarioTotals, Snapshot } from "../../node/metrics/results.ts";
import { until } from "../support/until.ts";
import { assignmentOf, planOf, rate, scenario, startEngine, startTarget, step, swarmNow } from "./support.ts";

const COUNTED = step("/k/{{ iterationInTest }}");
const first = (snapshot: Snapshot): ScenarioTotals => snapshot.totals.scenarios[0]!;

test("a new start time is ignored once the run has started, but a stop in the same assignment takes effect", async () => {
  await using target = await startTarget();
  await using harness = startEngine();
  const { engine } = harness;
  await harness.startThreads();
  const own = assignmentOf(planOf(target.url, scenario(rate(100, 100, 600_000), [COUNTED])), 0);
  engine.assign(own);
  await until("the run has started", () => target.seen.length > 0);
  // The load thread must learn of the end before it comes, also on a busy machine.
  const endAtMs = swarmNow() + 1000;
  engine.assign({ ...own, startAtMs: own.startAtMs - 100, endAtMs });
  const last = await harness.done;
  const due = Math.ceil((endAtMs - own.startAtMs) / 10);
  assert.ok(Math.abs(first(last).scheduled - due) <= 1, `${first(last).scheduled} of ${due}`);
  assert.equal(first(last).started, target.seen.length);
});

test("iterations in flight at the end are interrupted after the assignment's grace period, and are reported", async () => {
  await using target = await startTarget(() => {});
  await using harness = startEngine();
  const { engine } = harness;
  await harness.startThreads();
  const plan = planOf(target.url, { ...scenario(rate(100, 100, 60_000), [COUNTED]), gracefulStopMs: 30_000 });
  const assignment = assignmentOf(plan, 0);
  engine.assign(assignment);
  await until("a request", () => target.seen.length > 0);
  engine.assign({ ...assignment, endAtMs: swarmNow(), graceMs: 100 });
  const { started, interrupted } = first(await harness.done);
  assert.ok(started > 0 && interrupted === started, `${interrupted} of ${started}`);
});

test("a stopped run ends even if some scenarios have not begun, and those schedule nothing", async () => {
  await using target = await startTarget();
  await using harness = startEngine();
  const { engine } = harness;
  await harness.startThreads();
  const durationMs = 7_200_000;
  const later = [
    rate(100, 100, durationMs),
    { kind: "constant-vus", vus: 5, durationMs },
    { kind: "shared-iterations", vus: 5, iterations: 100, maxDurationMs: durationMs },
  ] as const;
  const plan = planOf(
    target.url,
    scenario(rate(100, 100, durationMs), [COUNTED]),
    ...later.map((executor) => scenario(executor, [COUNTED], { startTimeMs: 3_600_000 })),
  );
  const assignment = assignmentOf(plan, 0);
  engine.assign(assignment);
  await until("a request", () => target.seen.length > 0);
  engine.assign({ ...assignment, endAtMs: swarmNow() });
  await until("the final report", () => harness.snapshots.some(({ done }) => done));
  const { totals } = await harness.done;
  assert.deepEqual(
    totals.scenarios.slice(1).map(({ scheduled }) => scheduled),
    [0, 0, 0],
  );
});

test("a new start time and plan replace the old ones before the run starts, and are ignored afterwards", async () => {
  await using target = await startTarget();
  await using harness = startEngine();
  const { engine } = harness;
  await harness.startThreads();
  const planAt = (perSecond: number) => planOf(target.url, scenario(rate(perSecond, perSecond, 500), [COUNTED]));
  // The later start is so far away that the thread gets it in time, and the earlier one would have sent by then.
  const early = assignmentOf(planAt(400), 1_500);
  engine.assign(early);
  const late = assignmentOf(planAt(100), 2_000);
  engine.assign(late);
  await until("a request or the end", () => target.seen.length > 0 || harness.snapshots.some(({ done }) => done));
  assert.ok(swarmNow() >= late.startAtMs, "the replaced start time sent requests");
  engine.assign(early);
  const last = await harness.done;
  assert.deepEqual([first(last).scheduled, first(last).started], [50, target.seen.length]);
  assert.equal(new Set(target.seen).size, target.seen.length, "an arrival was started twice");
});
