// Tests that the summary of real load engines shows the load that a target did not receive, and no other.

import assert from "node:assert/strict";
import { suite, test } from "node:test";
import { summarise } from "../../node/core/aggregation/summary.ts";
import { cut } from "../../node/plan/schedule/stripe.ts";
import type { Executor, Plan } from "../../node/plan/types.ts";
import { exitCode } from "../../node/summary/judging/judge.ts";
import { member, membersOf, runOf } from "../core/support.ts";
import { until } from "../support/until.ts";
import { assignmentOf, planOf, rate, scenario, startEngine, startTarget, step, swarmNow } from "./support.ts";

/** A thread that learns of a run after its start loses VU time, so this must be longer than a busy machine's stalls. */
const LEAD_MS = 2500;
const PAUSE = { kind: "think", minMs: 100, maxMs: 100 } as const;
const vus = (count: number, durationMs: number): Executor => ({ kind: "constant-vus", vus: count, durationMs });

/** Summarises the final reports of agents that had the same assignment, except for their shares. */
function summaryOf({ plan, startAtMs, factors = [] }, snapshots, more = {}) {
  const run = runOf(plan, startAtMs);
  const control = { ...run.control, scaling: { orderedAtMs: 0, factors }, ...more };
  const members = snapshots.map((one) => member(one.member, { name: `name of ${one.member}`, fromMs: 0 }));
  const spec = { ...run.spec, notAfterMs: Number.POSITIVE_INFINITY };
  return summarise({ spec, control }, membersOf(...members), snapshots, swarmNow() + 60_000);
}

/** Runs a plan on one engine. If `leaseMs` is given, the lease ends that long after the start. */
async function runAlone(plan: Plan, { leaseMs = Number.POSITIVE_INFINITY, ...options } = {}) {
  await using harness = startEngine(options);
  await harness.startThreads(plan);
  const assignment = assignmentOf(plan, LEAD_MS);
  harness.engine.setLease(assignment.startAtMs + leaseMs);
  harness.engine.assign(assignment);
  return summaryOf(assignment, [await harness.done]);
}

suite("VU time", { concurrency: true }, () => {
  test("none is lost in a short run with a ramp, a pause, a scale, a join and a leave", async () => {
    await using target = await startTarget();
    await using leaving = startEngine({ member: "leaving" });
    await using joining = startEngine({ member: "joining", workers: 2 });
    await Promise.all([leaving.startThreads(), joining.startThreads()]);
    const stages = [
      { durationMs: 777, target: 9 },
      { durationMs: 600, target: 1 },
    ];
    const ramp: Executor = { kind: "ramping-vus", startVUs: 0, stages, gracefulRampDownMs: 30_000 };
    const plan = planOf(
      target.url,
      scenario(vus(4, 1500), [step("/a"), PAUSE], { gracefulStopMs: 30_000 }),
      scenario(ramp, [step("/b"), PAUSE], { name: "ramp", startTimeMs: 130, gracefulStopMs: 30_000 }),
    );
    const factors = [
      { fromMs: 333, factor: 0 },
      { fromMs: 612, factor: 2.5 },
    ];
    const base = assignmentOf(plan, LEAD_MS, { factors });
    const segmentsOf = (index: number) =>
      [cut([1, 0]), cut([1, 2]), cut([0, 1])].map((all, i) => ({
        fromMs: base.startAtMs + 470 * i,
        stripe: all[index],
      }));
    leaving.engine.assign({ ...base, segments: segmentsOf(0), endAtMs: base.startAtMs + 940 });
    joining.engine.assign({ ...base, segments: segmentsOf(1) });
    const summary = summaryOf(base, await Promise.all([leaving.done, joining.done]));
    assert.equal(summary.requests.total, target.seen.length);
    assert.equal(summary.vuTime.lostSeconds, 0);
    assert.ok(summary.vuTime.plannedSeconds > 4 * 0.333 + 10 * 0.888, `${summary.vuTime.plannedSeconds} planned`);
    assert.ok(summary.series.every((point) => !("lostVUs" in point)));
    assert.deepEqual(summary.changes, [
      { atSeconds: 0.333, factor: 0 },
      { atSeconds: 0.612, factor: 2.5 },
    ]);
  });

  test("none is lost after a stop, and a change that was due after it is not on record", async () => {
    await using target = await startTarget();
    await using harness = startEngine();
    await harness.startThreads();
    const plan = planOf(target.url, scenario(vus(4, 600_000), [step("/"), PAUSE]));
    const assignment = assignmentOf(plan, LEAD_MS, { factors: [{ fromMs: 500_000, factor: 2 }] });
    harness.engine.assign(assignment);
    await until("the VUs have iterated", () => target.seen.length > 20);
    const stopAtMs = swarmNow();
    harness.engine.assign({ ...assignment, endAtMs: stopAtMs });
    const last = await harness.done;
    const { vuTime, changes } = summaryOf(assignment, [last], { stopAtMs, stopReason: "stopped" });
    assert.deepEqual([vuTime.lostSeconds, changes], [0, []]);
    assert.ok(vuTime.plannedSeconds >= 4 * 0.5);
  });

  test("the time after the lease has ended is lost, second by second", async () => {
    await using target = await startTarget();
    const plan = planOf(target.url, scenario(vus(4, 2000), [step("/"), PAUSE], { gracefulStopMs: 200 }));
    const summary = await runAlone(plan, { leaseMs: 750 });
    assert.ok(target.seen.length <= 4 * 8, `${target.seen.length} requests`);
    assert.deepEqual(summary.vuTime, { plannedSeconds: 8, lostSeconds: 5 });
    assert.deepEqual(
      summary.series.map(({ lostVUs }) => lostVUs),
      [1, 4],
    );
    assert.equal(exitCode(summary), 111);
  });

  test("fixed iterations that had no lease until maxDuration are lost, and not blamed on the plan", async () => {
    await using target = await startTarget();
    const executor: Executor = { kind: "shared-iterations", vus: 2, iterations: 12, maxDurationMs: 2000 };
    const plan = planOf(target.url, scenario(executor, [step("/"), PAUSE], { gracefulStopMs: 200 }));
    const summary = await runAlone(plan, { leaseMs: 150 });
    assert.ok(target.seen.length <= 4);
    assert.deepEqual(
      [summary.iterations.lost, summary.iterations.dropped],
      [12 - summary.iterations.started, { late: 0 }],
    );
    assert.equal(exitCode(summary), 111);
  });
});

suite("an agent that refuses a target", { concurrency: true }, () => {
  for (const [what, scheme, host] of [
    ["an address", "http", "127.0.0.1"],
    ["what a name resolves to", "http", "localhost"],
    ["a TCP target", "tcp", "localhost"],
  ]) {
    test(`drops the iterations of every executor and fails no request: ${what}`, async () => {
      await using target = await startTarget();
      const url = `${scheme}://${host}:${new URL(target.url).port}`;
      const flow = [
        scheme === "tcp"
          ? step(url, { body: "x", protocol: "socket", message: { awaitsReply: false } })
          : step(`${url}/`),
      ];
      const fixed: Executor = { kind: "per-vu-iterations", vus: 2, iterations: 3, maxDurationMs: 30_000 };
      const plan = planOf(
        url,
        scenario(rate(10, 10, 1000), flow, { name: "rate" }),
        scenario(vus(3, 4500), flow, { name: "vus" }),
        scenario(fixed, flow, { name: "fixed" }),
      );
      const summary = await runAlone(
        { ...plan, targets: [target.url.replace("http", "https"), url] },
        { guard: { allow: [] } },
      );
      assert.deepEqual(target.seen, []);
      assert.deepEqual(summary.refusals, [{ agent: "name of agent-1", target: url }]);
      assert.deepEqual([summary.requests.total, summary.requests.failed, summary.errors], [0, 0, []]);
      assert.equal(summary.iterations.started, 0);
      const dropped = (name: string) => summary.scenarios[name].iterations.dropped;
      assert.equal(dropped("rate").refused_target + dropped("rate").late, 10);
      assert.equal(dropped("fixed").refused_target, 6);
      assert.ok(dropped("vus").refused_target <= 3 * 5, "a refused VU tries again only once a second");
      assert.ok(summary.vuTime.lostSeconds > summary.vuTime.plannedSeconds / 2, JSON.stringify(summary.vuTime));
      assert.ok(summary.series.every(({ started }) => started === 0));
      assert.equal(exitCode(summary), 111);
    });
  }

  test("is not the cause of a redirect that leaves the plan's targets, which stays a failed request", async () => {
    await using other = await startTarget();
    await using target = await startTarget((_, response) => response.writeHead(302, { location: other.url }).end());
    const executor: Executor = { kind: "shared-iterations", vus: 1, iterations: 3, maxDurationMs: 30_000 };
    const summary = await runAlone(planOf(target.url, scenario(executor, [step("/")], { http: { redirects: 1 } })));
    assert.deepEqual([target.seen.length, other.seen], [3, []]);
    assert.deepEqual([summary.requests.failed, summary.errors], [3, [{ kind: "blocked", count: 3 }]]);
    assert.equal(summary.refusals, undefined);
  });
});

test("each capture that finds nothing is counted by name, although no step uses it, and is not a failed check", async () => {
  let responses = 0;
  await using target = await startTarget((_, response) =>
    response.end(responses++ % 3 === 0 ? '{"a":1,"b":2}' : '{"a":1}'),
  );
  const captures = (...names: string[]) =>
    names.map((variable) => ({ variable, source: { kind: "json", path: `$.${variable}` } }));
  const checks = [{ name: "ok", kind: "status", anyOf: [200] }];
  const flow = [step("/one", { captures: captures("a", "b"), checks }), step("/two", { captures: captures("c", "a") })];
  const executor: Executor = { kind: "shared-iterations", vus: 1, iterations: 6, maxDurationMs: 30_000 };
  const summary = await runAlone(planOf(target.url, scenario(executor, flow)));
  assert.equal(target.seen.length, 12);
  assert.deepEqual(summary.failedCaptures, { "/one: b": 4, "/two: c": 6 });
  assert.deepEqual([summary.checks, summary.requests.failed], [{ ok: { passes: 6, fails: 0 } }, 0]);
});
