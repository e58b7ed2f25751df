// Tests through the real engine that series reach the reports, survive a crash and overflow without loss.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { MAX_SERIES, OTHER, PAUSE } from "../../../node/metrics/series/series.ts";
import { trendQuantile } from "../../../node/metrics/series/trend.ts";
import { sketchCount } from "../../../node/metrics/sketch.ts";
import { assignmentOf, planOf, rate, run, scenario, startEngine, startTarget, step } from "../support.ts";

const tagOf = ({ tags }, name) => tags.find((tag) => tag.name === name)?.value;
const sum = (list, of) => list.reduce((total, one) => total + of(one), 0);
const counted = (series) => sum(series, ({ value }) => value.count);

test("counters, gauges, rates and trends reach the snapshot, also those of a thread that crashed", async () => {
  await using target = await startTarget();
  const lives = [0, 0];
  const spawn = (settings) =>
    new Worker(new URL("./custom-metrics-thread.ts", import.meta.url), {
      workerData: { ...settings, life: lives[settings.index]++ },
    });
  await using harness = startEngine({ workers: 2 }, spawn);
  await harness.startThreads();
  // The tag makes the report carry all series. The run is empty, because the threads record on their own.
  const plan = planOf(target.url, scenario(rate(0, 0, 100), [step("/", { tags: { a: "b" } })]));
  harness.engine.assign(assignmentOf(plan, 0));
  // Whether the threads have sampled their pauses by the end depends on the machine.
  const series = (await harness.done).totals.series.filter(({ metric }) => metric !== PAUSE);
  assert.deepEqual([lives, harness.engineErrors.length], [[2, 1], 1]);
  assert.deepEqual(
    series.map(({ metric }) => metric),
    ["failures", "orders", "paid", "profit", "queue"],
  );
  const [, orders, paid, { sketch }, queue] = series.map(({ value }) => value);
  assert.deepEqual(orders, { type: "counter", sum: 7.5 });
  assert.deepEqual(paid, { type: "rate", hits: 2, total: 3 });
  assert.deepEqual(queue, { type: "gauge", value: 10, atMs: 1000, min: -1, max: 10 });
  assert.deepEqual([sketch.count, sketch.min, sketch.max], [[3, 3, 3, 3], -3e9, 7]);
  assert.equal(trendQuantile(sketch, 0.5), 0);
  assert.ok(Math.abs(trendQuantile(sketch, 0.75) / 1e-12 - 1) < 0.006);
});

test("with more tag values than a run keeps, every status still has the count that the target sent", async () => {
  const sent = { 200: 0, 503: 0 };
  await using target = await startTarget((_, response) => {
    response.statusCode = target.seen.length % 7 === 0 ? 503 : 200;
    sent[response.statusCode]++;
    response.end("ok");
  });
  // Each thread overflows by itself, and the two together overflow again.
  const iterations = 2 * MAX_SERIES + 2000;
  const executor = { kind: "shared-iterations", vus: 16, iterations, maxDurationMs: 120_000 };
  const flow = [step("/", { timeoutMs: 60_000, tags: { order: "{{iterationInTest}}" } })];
  const { last, engineErrors } = await run(planOf(target.url, scenario(executor, flow)), { workers: 2 });
  assert.deepEqual([engineErrors, target.seen.length], [[], iterations]);
  const requests = last.totals.series.filter(({ value }) => value.type === "requests");
  const withStatus = (status) => requests.filter((one) => tagOf(one, "status") === status);
  assert.deepEqual({ 200: counted(withStatus("200")), 503: counted(withStatus("503")) }, sent);
  const folded = requests.filter((one) => tagOf(one, "order") === OTHER);
  assert.deepEqual([requests.length - folded.length, counted(folded)], [MAX_SERIES, iterations - MAX_SERIES]);
  const timed = [sum(requests, ({ value }) => sketchCount(value.duration)), sum(last.points, (one) => one.requests)];
  assert.deepEqual(timed, [iterations, iterations]);
});

test("the requests, checks and failures of a plan are reported as series", async () => {
  await using target = await startTarget((request, response) => {
    if (request.url === "/reset") return request.socket.destroy();
    response.statusCode = request.url === "/busy" ? 503 : 200;
    response.end("ok");
  });
  const checks = ["ok", "no"].map((contains) => ({ name: contains, kind: "body", contains }));
  const flow = [step("/", { checks }), step("/busy"), step("/reset", { method: "POST" })];
  const executor = { kind: "shared-iterations", vus: 1, iterations: 5, maxDurationMs: 60_000 };
  const measured = [];
  const { last } = await run(planOf(target.url, scenario(executor, flow)), { onFinished: (one) => measured.push(one) });
  const { steps, checks: verdicts, status, errors } = last.byStep;
  assert.equal(target.seen.length, 15);
  assert.equal(steps.map(({ requests, failed }) => `${failed}/${requests}`).join(), "0/5,5/5,5/5");
  assert.equal(verdicts.map(({ passed, failed }) => `${passed}:${failed}`).join(), "5:0,0:5");
  assert.deepEqual([Object.fromEntries(status), sum(errors, Number)], [{ 200: 5, 503: 5 }, 5]);
  const failures = last.totals.series.filter(({ value }) => value.type === "failures");
  assert.deepEqual(failures.map((one) => tagOf(one, "kind")).sort(), ["check", "reset", "status"]);
  assert.equal(counted(measured.at(-1).series.filter(({ value }) => value.type === "requests")), 15);
});
