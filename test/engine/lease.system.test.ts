// Tests leases and steps in swarm time with real threads, checked against what the target receives.
// Kind: real-time, because it holds guarantees to their times.

import assert from "node:assert/strict";
import { suite, test } from "node:test";
import type { Worker } from "node:worker_threads";
import { spawnThread } from "../../node/engine/threads/spawn.ts";
import type { Stripe } from "../../node/plan/schedule/stripe.ts";
import type { Executor, Step } from "../../node/plan/types.ts";
import { forkStoppable } from "./stoppable-process.ts";
import {
  ALL,
  assignmentOf,
  type Harness,
  planOf,
  rate,
  scenario,
  startEngine,
  startTarget,
  step,
  swarmNow,
  withSteps,
} from "./support.ts";

const COUNTED = step("/k/{{ iterationInTest }}");
/** The number of load threads in the process that stoppable.ts runs. */
const STOPPABLE_THREADS = 2;
const FOREVER = Number.POSITIVE_INFINITY;

const numbersOf = (urls: readonly string[]) => urls.map((url) => Number(url.split("/").at(-1)));

/** Starts a target whose `sees(n)` resolves once it has received n more requests. */
async function startCounting() {
  const waiting: { readonly count: number; readonly resolve: () => void }[] = [];
  const target = await startTarget((_, response) => {
    response.end("ok");
    for (const { count, resolve } of waiting) if (target.seen.length >= count) resolve();
  });
  const sees = (more: number) =>
    new Promise<void>((resolve) => void waiting.push({ count: target.seen.length + more, resolve }));
  return Object.assign(target, { sees });
}

/** Resolves when all threads have handled the earlier messages, by assigning an empty run and waiting for it to end. */
async function flushMessages({ engine, done }: Harness): Promise<void> {
  engine.assign(
    assignmentOf(planOf("http://127.0.0.1:1", scenario(rate(1, 1, 1_000), [])), 0, { run: "over", endAtMs: 0 }),
  );
  await done;
}

const later = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

const users: Executor = { kind: "constant-vus", vus: 4, durationMs: 60_000 };
const think: Step = { kind: "think", minMs: 5, maxMs: 10 };

suite("leases", { concurrency: 3 }, () => {
  for (const [what, executor, flow] of [
    ["an arrival rate", rate(200, 200, 60_000), [COUNTED]],
    ["virtual users", users, [COUNTED, think]],
    ["iterations with several requests", rate(50, 50, 60_000), [COUNTED, think, COUNTED, think, COUNTED]],
  ] as const) {
    test(`${what}: the target receives requests only while there is a lease, including after a renewal`, async () => {
      await using target = await startCounting();
      await using harness = startEngine({ workers: 2 });
      const { engine } = harness;
      await harness.startThreads();
      engine.setLease(swarmNow() - 1);
      engine.assign(assignmentOf(planOf(target.url, scenario(executor, flow)), 0));
      await later(300);
      assert.equal(target.seen.length, 0);
      engine.setLease(FOREVER);
      await target.sees(20);
      engine.setLease(swarmNow() - 1);
      // This wait lets the requests that were already sent reach the target.
      await later(300);
      const seen = target.seen.length;
      await later(300);
      assert.equal(target.seen.length, seen);
      engine.setLease(swarmNow() + 60_000);
      await target.sees(20);
    });
  }

  test("iterations that wait for a lease are interrupted after the graceful stop", async () => {
    await using target = await startCounting();
    await using harness = startEngine();
    await harness.startThreads();
    const pause: Step = { kind: "think", minMs: 100, maxMs: 100 };
    const plan = planOf(target.url, scenario(rate(50, 50, 300), [COUNTED, pause, COUNTED], { gracefulStopMs: 300 }));
    harness.engine.assign(assignmentOf(plan, 0));
    await target.sees(1);
    harness.engine.setLease(swarmNow() - 1);
    const { totals } = await harness.done;
    const { started, completed, interrupted } = totals.scenarios[0]!;
    assert.ok(interrupted > 0);
    assert.equal(started, completed + interrupted);
  });

  test("steps in swarm time change which arrivals are due, but distort no duration", async () => {
    await using target = await startCounting();
    await using harness = startEngine();
    const { engine } = harness;
    await harness.startThreads();
    const plan = planOf(target.url, scenario(rate(200, 200, 60_000), [COUNTED]));
    const assignment = assignmentOf(plan, 0);
    engine.assign(assignment);
    await target.sees(20);
    // Swarm time jumps ten seconds ahead, and the arrivals in between must not be sent.
    engine.setClockOffset(10_000);
    await target.sees(20);
    const beyond = numbersOf(target.seen).filter((k) => k > 1_000);
    assert.ok(Math.min(...beyond) >= 2_000 - 10, `arrival ${Math.min(...beyond)}`);
    engine.setClockOffset(9_999.5);
    await target.sees(20);
    engine.assign({ ...assignment, endAtMs: swarmNow() + 9_000 });
    const { totals, byStep } = withSteps(plan, await harness.done);
    assert.equal(new Set(target.seen).size, target.seen.length);
    assert.ok(totals.scenarios[0]!.pacing.max < 5_000, `${totals.scenarios[0]!.pacing.max} ms`);
    assert.ok(byStep.steps[0]!.latency.max < 5_000, `${byStep.steps[0]!.latency.max} ms`);
    assert.equal(totals.scenarios[0]!.started, target.seen.length);
  });

  test(
    "a thread that sleeps until a distant start wakes when swarm time steps to that start",
    { timeout: 20_000 },
    async () => {
      await using target = await startCounting();
      await using harness = startEngine();
      harness.engine.assign(assignmentOf(planOf(target.url, scenario(rate(100, 100, 60_000), [COUNTED])), 50_000));
      await flushMessages(harness);
      harness.engine.setClockOffset(50_000);
      await target.sees(20);
    },
  );

  test(
    "a share that is assigned after a thread crashed with an empty share is executed",
    { timeout: 20_000 },
    async () => {
      const spawned: Worker[] = [];
      await using target = await startCounting();
      await using harness = startEngine({}, (settings) => {
        spawned.push(spawnThread(settings));
        return spawned.at(-1)!;
      });
      const assignment = assignmentOf(planOf(target.url, scenario(rate(100, 100, 60_000), [COUNTED])), 0);
      const share = (stripe: Stripe) =>
        harness.engine.assign({ ...assignment, segments: [{ fromMs: assignment.startAtMs, stripe }] });
      share({ low: 0, width: 0 });
      await flushMessages(harness);
      await spawned[0]!.terminate();
      share(ALL);
      await target.sees(20);
      assert.equal(spawned.length, 2);
    },
  );
});

test("a process that was suspended past its lease sends nothing on resuming until the lease is renewed", async () => {
  await using target = await startCounting();
  const { child, waitFor, send } = forkStoppable();
  try {
    await waitFor((one) => "done" in one);
    const assignment = assignmentOf(planOf(target.url, scenario(rate(500, 500, 60_000), [COUNTED, think, COUNTED])), 0);
    await send({ leaseUntilMs: swarmNow() + 1_000 });
    await send({ assign: assignment });
    await target.sees(100);
    const leaseEndMs = swarmNow() + 1_000;
    await send({ leaseUntilMs: leaseEndMs });
    child.kill("SIGSTOP");
    await later(3_000);
    // By now the kernel has delivered everything that was written before the process was suspended.
    const seen = target.seen.length;
    child.kill("SIGCONT");
    // Two reports later, both threads have checked the lease and put aside the arrivals that they owned until it ended.
    let reports = 0;
    await waitFor((one) => "late" in one && ++reports >= 2);
    // A thread may have been suspended between its lease check and its write, so each may send one more request.
    assert.ok(target.seen.length <= seen + STOPPABLE_THREADS, `${target.seen.length - seen} requests without a lease`);
    const renewedAtMs = swarmNow();
    await send({ leaseUntilMs: renewedAtMs + 60_000 });
    await target.sees(300);
    const dueMs = numbersOf(target.seen).map((k) => assignment.startAtMs + k * 2);
    const stale = dueMs.filter((atMs) => atMs > leaseEndMs && atMs < renewedAtMs);
    assert.deepEqual(stale, [], "arrivals from the lease gap were started");
  } finally {
    child.kill("SIGKILL");
  }
});
