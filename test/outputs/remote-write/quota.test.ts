// Tests what an agent pushes to a receiver that keeps responding with 429.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { HEALTH_METERS, RUN_METERS } from "../../../node/metrics/catalogue/meters.ts";
import { totalsOf } from "../../../node/metrics/catalogue/totals.ts";
import { RemoteWrite } from "../../../node/outputs/remote-write/remote-write.ts";
import { SendQueue } from "../../../node/outputs/remote-write/send-queue.ts";
import { CALM_MS, Throttling } from "../../../node/outputs/remote-write/throttling.ts";
import { COMMON, gauge, reading, requests } from "../../metrics/readings.ts";
import { ok, PLAIN_SETTINGS, Receiver } from "./receiver.ts";

const NAMES = 40;

it("under a lasting quota, an agent sends current totals, says so, and loses no final count", async () => {
  await using receiver = await Receiver.start();
  let quota = 10;
  const stored = [];
  receiver.respond = (request) => {
    if (request.written.series.length > quota) return { status: 429 };
    stored.push(...request.written.series.map(({ labels, samples }) => ({ ...Object.fromEntries(labels), samples })));
    return ok(request);
  };
  let count = 0;
  let isRunning = true;
  const events = [];
  const push = new RemoteWrite({
    receiver: { ...PLAIN_SETTINGS, url: receiver.url, userAgent: "t" },
    protocol: "1.0",
    histograms: "native",
    intervalMs: 10,
    maxAgeMs: 600_000,
    common: COMMON,
    collect() {
      if (!isRunning) return [gauge(1)];
      count++;
      const named = Array.from({ length: NAMES }, (_, i) => requests(count, `step ${i}`));
      const ofRun = [reading(RUN_METERS.runInfo, 1, "r-1", "plan"), ...named];
      return [...ofRun, ...totalsOf(ofRun)];
    },
    now: () => Date.now(),
    onEvent: ({ kind }) => events.push(kind),
    onError: assert.fail,
  });
  const valuesOf = (name) =>
    stored.filter(({ __name__ }) => __name__ === name).flatMap(({ samples }) => samples.map(({ value }) => value));
  const own = (meter) => push.readings().find((one) => one.meter === meter).value;
  while (stored.length === 0) await sleep(10);
  assert.ok(valuesOf("loadswarm_agent_requests_total").at(-1) > 4 * NAMES, "the backlog was skipped");
  assert.deepEqual(valuesOf("loadswarm_requests_total"), []);
  assert.deepEqual([own(HEALTH_METERS.remoteWriteThrottled), own(HEALTH_METERS.remoteWriteInterval)], [1, 0.02]);

  quota = 0;
  isRunning = false;
  await receiver.until(receiver.received.length + 2);
  quota = Infinity;
  await push.leave();
  assert.equal(valuesOf("loadswarm_requests_total").filter((value) => value === count).length, NAMES);
  assert.ok(valuesOf("loadswarm_agent_requests_total").includes(NAMES * count));
  assert.deepEqual(events, ["failing", "throttled", "recovered"]);
});

it("responses with 429 that the queue catches up with do not throttle, and throttling ends after a calm time", () => {
  const throttling = new Throttling(20_000);
  for (const atMs of [0, 30_000]) {
    assert.deepEqual([throttling.refused(atMs), throttling.refused(atMs + 19_999)], [false, false]);
    throttling.caughtUp(atMs + 20_000);
  }
  assert.deepEqual([throttling.refused(60_000), throttling.refused(80_000), throttling.isBehind], [false, true, true]);
  assert.deepEqual([throttling.caughtUp(81_000), throttling.isOn, throttling.isBehind], [false, true, false]);
  assert.deepEqual([throttling.caughtUp(80_000 + CALM_MS), throttling.isOn], [true, false]);
});

it("skipping the backlog keeps the newest push, a protected one, and those of an agent that has left", () => {
  const queue = new SendQueue();
  const add = (atMs, isSkippable) => queue.add({ atMs, bodies: { "1.0": Buffer.of(1) }, isSkippable });
  add(1, true);
  add(2, true);
  queue.keepNewest();
  add(3, true);
  add(4, true);
  add(5, undefined);
  const timesOf = (pushes) => pushes.map(({ atMs }) => atMs);
  assert.deepEqual(
    [timesOf(queue.skipBacklog()), queue.bytes, timesOf(queue.expire(Infinity))],
    [[1, 3], 3, [2, 4, 5]],
  );
});
