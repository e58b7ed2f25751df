// Tests the whole load engine by comparing its reports with what the target received.

import assert from "node:assert/strict";
import { suite, test } from "node:test";
import { Worker } from "node:worker_threads";
import { ARRIVALS_LEAD_MS } from "../../node/budget/limits.ts";
import { LoadswarmError } from "../../node/common/errors.ts";
import { PRECOMPILE_LEAD_MS } from "../../node/engine/threads/precompile/precompile-plan.ts";
import type { ScenarioTotals, Snapshot } from "../../node/metrics/results.ts";
import { sketchCount } from "../../node/metrics/sketch.ts";
import { cut } from "../../node/plan/schedule/stripe.ts";
import { itNightly } from "../support/nightly.ts";
import {
  ALL,
  assignmentOf,
  planOf,
  rate,
  run,
  scenario,
  startEngine,
  startTarget,
  step,
  swarmNow,
  withSteps,
} from "./support.ts";

const COUNTED = step("/k/{{ iterationInTest }}");

const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0);
const first = (snapshot: Snapshot): ScenarioTotals => snapshot.totals.scenarios[0]!;
const numbersOf = (urls: readonly string[]) => urls.map((url) => Number(url.split("/").at(-1)));

/**
 * Asserts that scheduled = started + dropped in every report, and started = completed + interrupted in the final one.
 */
function assertBalanced(snapshots: readonly Snapshot[]): void {
  assert.ok(snapshots.length > 0);
  for (const { totals, done } of snapshots) {
    for (const { scheduled, started, dropped, completed, interrupted } of totals.scenarios) {
      assert.equal(scheduled, started + sum(dropped));
      assert.ok(completed + interrupted <= started);
      if (done) assert.equal(completed + interrupted, started);
    }
  }
}

function assertUnique(numbers: readonly number[]): void {
  assert.equal(new Set(numbers).size, numbers.length, "an arrival was started twice");
}

test("asks for a lead time for arrivals, for a longer one at a high rate, and for none for VUs", async () => {
  await using harness = startEngine();
  const leadOf = (executor) => harness.engine.leadMs(planOf("http://127.0.0.1", scenario(executor, [COUNTED])));
  const vus = { kind: "per-vu-iterations", vus: 1, iterations: 1, maxDurationMs: 1000 };
  assert.deepEqual([vus, rate(10, 10, 1000), rate(20_000, 20_000, 1000)].map(leadOf), [
    0,
    ARRIVALS_LEAD_MS,
    PRECOMPILE_LEAD_MS,
  ]);
});

// These tests spend most of their time waiting, so they run concurrently.
suite("load engine", { concurrency: 3 }, () => {
  test("at a constant rate, the target receives every started arrival exactly once across several workers", async () => {
    await using target = await startTarget();
    const { last, snapshots, engineErrors } = await run(
      planOf(target.url, scenario(rate(300, 300, 2_000), [COUNTED])),
      {
        workers: 2,
      },
    );
    const totals = first(last);
    assert.equal(totals.scheduled, 600);
    assert.equal(totals.started, target.seen.length);
    assert.equal(last.byStep.steps[0]!.requests, target.seen.length);
    assert.deepEqual(last.byStep.status, [[200, target.seen.length]]);
    assertUnique(numbersOf(target.seen));
    assert.ok(numbersOf(target.seen).every((k) => k >= 0 && k < 600));
    assertBalanced(snapshots);
    assert.deepEqual(engineErrors, []);
  });

  itNightly("a thread that hangs in a regular expression is replaced, and the run ends", async () => {
    const hanging = `${"a".repeat(40)}!`;
    await using target = await startTarget((_, response) => response.end(hanging));
    const captures = [{ variable: "x", source: { kind: "regex" as const, pattern: "(a+)+$" } }];
    const { last, snapshots, engineErrors } = await run(
      planOf(target.url, scenario(rate(4, 4, 500), [{ ...COUNTED, captures }])),
    );
    assert.match(String(engineErrors[0]?.message), /crashed and is replaced: it hung/);
    assert.deepEqual([first(last).scheduled, first(last).started], [2, target.seen.length]);
    assertBalanced(snapshots);
  });

  test("reports have increasing sequence numbers, and the time series adds up to the totals", async () => {
    await using target = await startTarget();
    const { last, snapshots } = await run(planOf(target.url, scenario(rate(100, 100, 3_200), [COUNTED])));
    assert.deepEqual(
      snapshots.map(({ sequence }) => sequence),
      snapshots.map((_, i) => i + 1),
    );
    assert.ok(snapshots.length >= 3, `${snapshots.length} reports`);
    assert.deepEqual(
      snapshots.map(({ done }) => done),
      snapshots.map((_, i) => i === snapshots.length - 1),
    );
    assert.deepEqual(
      last.points.map(({ index }) => index),
      last.points.map((_, i) => i),
    );
    const totals = first(last);
    assert.equal(sum(last.points.map(({ started }) => started)), totals.started);
    assert.equal(sum(last.points.map(({ dropped }) => dropped)), sum(totals.dropped));
    assert.equal(sum(last.points.map(({ requests }) => requests)), last.byStep.steps[0]!.requests);
    const durations = sum(last.points.map(({ duration }) => sketchCount(duration)));
    assert.equal(durations, sketchCount(last.byStep.steps[0]!.duration));
    assert.equal(sketchCount(totals.pacing), totals.started);
    assert.equal(sketchCount(totals.iterationDuration), totals.completed);
  });

  test("a ramp schedules as many arrivals as the area under its curve", async () => {
    await using target = await startTarget();
    const { last } = await run(
      planOf(target.url, scenario(rate(0, 400, 1_500), [COUNTED], { gracefulStopMs: 30_000 })),
    );
    assert.equal(first(last).scheduled, 300);
    assert.equal(first(last).started, target.seen.length);
    assertUnique(numbersOf(target.seen));
  });

  test("a stop partway through a run schedules no arrival after the stop", async () => {
    await using target = await startTarget();
    await using harness = startEngine();
    await harness.startThreads();
    const assignment = assignmentOf(planOf(target.url, scenario(rate(200, 200, 60_000), [COUNTED])), 100);
    harness.engine.assign(assignment);
    harness.engine.assign({ ...assignment, endAtMs: assignment.startAtMs + 800 });
    const last = await harness.done;
    assert.equal(first(last).scheduled, 160);
    assert.equal(first(last).started, target.seen.length);
    assert.ok(numbersOf(target.seen).every((k) => k < 160));
    assertBalanced(harness.snapshots);
  });

  test("a stop time in the past ends a run immediately", async () => {
    const { promise: busy, resolve } = Promise.withResolvers<void>();
    await using target = await startTarget((_, response) => {
      response.end();
      if (target.seen.length > 50) resolve();
    });
    await using harness = startEngine();
    await harness.startThreads();
    const assignment = assignmentOf(planOf(target.url, scenario(rate(200, 200, 60_000), [COUNTED])), 100);
    harness.engine.assign(assignment);
    await busy;
    harness.engine.assign({ ...assignment, endAtMs: swarmNow() - 1 });
    const last = await harness.done;
    assert.equal(first(last).started, target.seen.length);
    assert.ok(target.seen.length < 60_000 / 5);
    assertBalanced(harness.snapshots);
  });

  test("two agents that change shares during a run schedule every arrival exactly once", async () => {
    await using target = await startTarget();
    await using left = startEngine({ workers: 2, member: "left" });
    await using right = startEngine({ member: "right" });
    const plan = planOf(target.url, scenario(rate(200, 200, 2_400), [COUNTED]));
    const [larger, rest] = cut([3, 1]);
    const [half, other] = cut([1, 1]);
    await Promise.all([left.startThreads(), right.startThreads()]);
    const base = assignmentOf(plan, 200);
    const { startAtMs } = base;
    left.engine.assign({ ...base, segments: [{ fromMs: startAtMs, stripe: larger! }] });
    right.engine.assign({ ...base, segments: [{ fromMs: startAtMs, stripe: rest! }] });
    // As with a real view change, the engines learn of the new shares well before they take effect.
    const changeAtMs = startAtMs + 1_203.7;
    await new Promise((later) => setTimeout(later, 600));
    left.engine.assign({
      ...base,
      segments: [
        { fromMs: startAtMs, stripe: larger! },
        { fromMs: changeAtMs, stripe: half! },
      ],
    });
    right.engine.assign({
      ...base,
      segments: [
        { fromMs: startAtMs, stripe: rest! },
        { fromMs: changeAtMs, stripe: other! },
      ],
    });
    const both = await Promise.all([left.done, right.done]);
    assert.equal(sum(both.map((last) => first(last).scheduled)), 480);
    assert.equal(sum(both.map((last) => first(last).started)), target.seen.length);
    assertUnique(numbersOf(target.seen));
    assertBalanced([...left.snapshots, ...right.snapshots]);
  });

  test("an engine has no threads before the first assignment or after it is closed", async () => {
    await using target = await startTarget();
    const spawned: Worker[] = [];
    const spawn = (settings: unknown) => {
      const worker = new Worker(new URL("../../node/engine/threads/thread.mjs", import.meta.url), {
        workerData: settings,
      });
      spawned.push(worker);
      return worker;
    };
    const harness = startEngine({ workers: 2 }, spawn);
    assert.equal(spawned.length, 0);
    const plan = planOf(target.url, scenario(rate(20, 20, 500), [COUNTED]));
    harness.engine.assign(assignmentOf(plan, 300));
    assert.equal(spawned.length, 2);
    await harness.done;
    harness.engine.assign(assignmentOf(plan, 0));
    assert.equal(spawned.length, 2);
    await harness.engine.close();
    assert.ok(spawned.every((worker) => worker.threadId === -1));
    assert.equal(harness.snapshots.filter(({ done }) => done).length, 1, "a late assignment restarted a finished run");
  });

  test("a crashed thread is replaced, and no arrival is started twice or left uncounted", async () => {
    const { promise: busy, resolve } = Promise.withResolvers<void>();
    await using target = await startTarget((_, response) => {
      response.end();
      if (target.seen.length > 60) resolve();
    });
    const spawned: Worker[] = [];
    await using harness = startEngine({}, (settings) => {
      const worker = new Worker(new URL("../../node/engine/threads/thread.mjs", import.meta.url), {
        workerData: settings,
      });
      spawned.push(worker);
      return worker;
    });
    await harness.startThreads();
    harness.engine.assign(assignmentOf(planOf(target.url, scenario(rate(200, 200, 6_000), [COUNTED])), 100));
    await busy;
    await spawned[0]!.terminate();
    const last = await harness.done;
    assert.equal(spawned.length, 2);
    assert.equal(harness.engineErrors.length, 1);
    assert.ok(harness.engineErrors[0] instanceof LoadswarmError);
    assert.equal(first(last).scheduled, 1_200);
    assertUnique(numbersOf(target.seen));
    // A request that was about to be sent when the thread died counts as started, but never reached the target.
    assert.ok(target.seen.length <= first(last).started);
    assert.ok(first(last).started - target.seen.length <= first(last).interrupted);
    assert.ok(Math.max(...numbersOf(target.seen)) > 900, "the new thread did nothing");
    assertBalanced(harness.snapshots);
  });

  test("closing the engine during a run reports the counts so far, with in-flight iterations as interrupted", async () => {
    const { promise: busy, resolve } = Promise.withResolvers<void>();
    await using target = await startTarget(() => {
      if (target.seen.length === 10) resolve();
    });
    const harness = startEngine();
    await harness.startThreads();
    harness.engine.assign(assignmentOf(planOf(target.url, scenario(rate(50, 50, 60_000), [COUNTED])), 100));
    await busy;
    await harness.engine.close();
    const last = await harness.done;
    assert.ok(first(last).started >= 10);
    assert.equal(first(last).interrupted, first(last).started);
    assertBalanced(harness.snapshots);
  });

  test("at most maxVUs iterations are in flight, and further arrivals are dropped as max_vus", async () => {
    let open = 0;
    let peak = 0;
    await using target = await startTarget(() => {
      open++;
      peak = Math.max(peak, open);
    });
    const plan = planOf(target.url, scenario(rate(100, 100, 1_000, 7), [COUNTED], { gracefulStopMs: 100 }));
    const { last, snapshots } = await run(plan, { workers: 2 });
    const totals = first(last);
    assert.equal(peak, 7);
    assert.equal(totals.started, 7);
    assert.equal(totals.interrupted, 7);
    assert.equal(totals.scheduled, 100);
    assert.equal(totals.dropped[1]! + totals.dropped[0]!, 93);
    assert.ok(totals.dropped[1]! > 0);
    // The target received these requests, but their outcome is unknown, so they are counted separately as unanswered.
    const { requests, failed, unanswered } = last.byStep.steps[0]!;
    assert.deepEqual([requests, failed, unanswered], [0, 0, 7]);
    assertBalanced(snapshots);
  });

  test("each scenario begins at its own start time", async () => {
    let firstOfSecondMs;
    await using target = await startTarget(({ url }, response) => {
      if (url.startsWith("/b/")) firstOfSecondMs ??= swarmNow();
      response.end();
    });
    await using harness = startEngine();
    await harness.startThreads();
    const plan = planOf(
      target.url,
      scenario(rate(50, 50, 1_000), [step("/a/{{ iterationInTest }}")]),
      scenario(rate(50, 50, 400), [{ kind: "think", minMs: 1, maxMs: 2 }, step("/b/{{ iterationInTest }}")], {
        name: "second",
        startTimeMs: 1_000,
      }),
    );
    const assignment = assignmentOf(plan, 100);
    harness.engine.assign(assignment);
    const last = withSteps(plan, await harness.done);
    assert.deepEqual(
      last.totals.scenarios.map(({ scheduled }) => scheduled),
      [50, 20],
    );
    assert.deepEqual(
      last.byStep.steps.map(({ requests }) => requests),
      ["/a/", "/b/"].map((prefix) => target.seen.filter((url) => url.startsWith(prefix)).length),
    );
    assert.ok(
      firstOfSecondMs >= assignment.startAtMs + 999,
      `${firstOfSecondMs - assignment.startAtMs} ms after the start`,
    );
  });

  test("the engine never connects to a target that the agent does not allow", async () => {
    await using target = await startTarget();
    const plan = planOf(target.url, scenario(rate(50, 50, 400), [COUNTED]));
    const { last, snapshots } = await run(plan, { guard: { allow: ["127.0.0.2"] } });
    const { started, scheduled } = first(last);
    assert.deepEqual(target.seen, []);
    assert.deepEqual([scheduled, started, last.byStep.steps[0]!.failed], [20, 0, 0]);
    assert.deepEqual(last.totals.refusals, [{ member: "agent-1", target: 0 }]);
    assertBalanced(snapshots);
  });

  test("a template cannot send a request outside the plan's targets", async () => {
    await using target = await startTarget();
    await using other = await startTarget();
    const flow = [step(`${other.url}/{{ iterationInTest }}`), step("//127.0.0.1:1/x"), COUNTED];
    const { last } = await run(planOf(target.url, scenario(rate(50, 50, 400), flow)));
    const { started } = first(last);
    assert.ok(started > 0);
    assert.deepEqual(other.seen, []);
    assert.equal(last.byStep.errors[7], 2 * started);
    assert.equal(target.seen.length, started);
  });

  test("a plan with an invalid template reports an error and ends the run on this agent", async () => {
    const harness = startEngine();
    const plan = planOf("http://127.0.0.1:1", scenario(rate(20, 20, 300), [step("/{{ nothing }}")]));
    harness.engine.assign(assignmentOf(plan, 0, { segments: [{ fromMs: 0, stripe: ALL }] }));
    const last = await harness.done;
    assert.equal(harness.engineErrors.length, 1);
    assert.match(harness.engineErrors[0]!.message, /nothing/);
    assert.equal(first(last).scheduled, 0);
    await harness.engine.close();
  });
});
