// Tests the delivery ledger from the publishers' stamps to the rows of the summary, with a broker that is simulated.

import assert from "node:assert/strict";
import { test } from "node:test";
import { deliveryOf } from "../../../node/core/aggregation/delivery.ts";
import { trendBucketOf, trendSketch } from "../../../node/metrics/series/trend.ts";
import { parsePlan } from "../../../node/plan/parse.ts";
import { requestsOf } from "../../../node/plan/requests.ts";
import { Backoff } from "../../../node/protocols/socket/backoff.ts";
import { Stream, Subscriber } from "../../../node/protocols/socket/ledger.ts";
import { readStamp, writeStamp } from "../../../node/protocols/socket/stamp.ts";
import "../../../node/tools/table.ts";
import { forSeeds } from "../../support/random.ts";

/** Returns a run with the steps `out` and `in`, whose time stands still until `nowMs` is set. */
function setUp(subscribers = 1, filter = "t/#", steps = ["in"]) {
  const vus = (count, step) => ({ executor: "constant-vus", vus: count, duration: "9s", flow: [step] });
  const scenarios = {
    a: vus(1, { publish: "t/{{ vu }}", size: 40, name: "out" }),
    ...Object.fromEntries(steps.map((name) => [name, vus(subscribers, { subscribe: filter, name })])),
  };
  const planned = requestsOf(parsePlan(JSON.stringify({ name: "p", target: "mqtt://127.0.0.1", scenarios })).plan);
  const recorded = [];
  const sinkOf = (name, id = "run") => {
    const record = (metric, value) =>
      recorded.push({ metric, tags: [{ name: "name", value: name, isReserved: true }], value });
    const series = {
      add: (metric, sum) => record(metric, { type: "counter", sum }),
      observe: (metric, n) => record(metric, { type: "trend", sketch: trendSketch([[trendBucketOf(n), 1]], n, n, n) }),
    };
    return { series, scenarioKey: `${id}/0`, timing: { startAtMs: 0, clock: { nowMs: () => run.nowMs } } };
  };
  const run = {
    nowMs: 0,
    subscribe(name = "in", isOrdered = true) {
      const subscriber = new Subscriber(sinkOf(name), planned[1].step.message.subscription.isShared, isOrdered);
      subscriber.confirm();
      return subscriber;
    },
    publisher(id = "run") {
      const sink = sinkOf(id === "run" ? "out" : "other", id);
      const stream = new Stream(sink).use(sink.series);
      return (succeeds = true) => {
        run.nowMs++;
        const payload = stream.stamped(planned[0].step);
        if (succeeds) stream.confirm();
        return payload;
      };
    },
    end(waitMs, ...leaving) {
      run.nowMs += waitMs;
      for (const subscriber of leaving) subscriber.leave();
      run.rows = deliveryOf(planned, recorded, true).rows;
      return run.rows.in;
    },
  };
  return run;
}

const row = (received, missing, duplicated, unobserved) => ({ received, missing, duplicated, unobserved });

test("losses, duplicates and reordering are counted exactly for several subscribers and streams", () => {
  forSeeds(40, (random) => {
    const run = setUp(3);
    const subscribers = [run.subscribe(), run.subscribe(), run.subscribe()];
    const publishers = [run.publisher(), run.publisher()];
    const sent = Array.from({ length: 40 }, (_, i) => publishers[i % 2]());
    const expected = row(0, 0, 0, 0);
    for (const subscriber of subscribers) {
      const copies = sent.flatMap((payload, i) => {
        // The first message of each stream arrives first, because nothing is known of the numbers before it.
        const count = i < 2 ? 1 : random.pick([0, 1, 1, 1, 2]);
        expected.received += count;
        expected.missing += Number(count === 0);
        expected.duplicated += Number(count === 2);
        return Array.from({ length: count }, () => ({ payload, at: i < 2 ? i : i + random.pick([0, 0, 3, 9]) }));
      });
      for (const { payload } of copies.sort((a, b) => a.at - b.at)) subscriber.receive(payload);
    }
    assert.deepEqual(run.end(2000, ...subscribers), expected);
  });
});

for (const [name, waitMs, dies, expected] of [
  ["are missing if the subscriber waited for them", 2000, false, row(2, 3, 0, 0)],
  ["may be in flight if the subscriber left at once", 10, false, row(2, 1, 0, 2)],
  ["are not missing if the subscriber's agent died", 2000, true, row(2, 1, 0, 2)],
]) {
  test(`the last messages of a stream ${name}`, () => {
    const run = setUp();
    const [subscriber, publish] = [run.subscribe(), run.publisher()];
    const sent = [1, 2, 3, 4, 5].map(() => publish());
    for (const i of [0, 2]) subscriber.receive(sent[i]);
    assert.deepEqual(run.end(waitMs, ...(dies ? [] : [subscriber])), expected);
  });
}

test("what was published while a VU moved to another agent is not missing", () => {
  const run = setUp();
  const [first, publish] = [run.subscribe(), run.publisher()];
  first.receive(publish());
  first.leave();
  publish();
  const second = run.subscribe();
  second.receive(publish());
  assert.deepEqual(run.end(2000, second), row(2, 0, 0, 1));
});

test("a failed message is neither missing nor, if it arrives, a duplicate, and another run's is shown apart", () => {
  const run = setUp();
  const [subscriber, publish] = [run.subscribe(), run.publisher()];
  subscriber.receive(publish());
  publish(false);
  for (const payload of [publish(false), publish(), publish()]) subscriber.receive(payload);
  const stale = run.publisher("earlier")();
  for (const payload of [stale, stale]) subscriber.receive(payload);
  assert.deepEqual(run.end(2000, subscriber), { ...row(4, 0, 0, 0), foreign: 2 });
});

for (const [name, takers, expected] of [
  ["nothing if each message reaches one", [[0], [1], [1], [0]], row(4, 0, 0, 0)],
  ["a message that reaches none", [[0], [], [1], [0]], row(3, 1, 0, 0)],
  ["a message that reaches both", [[0], [0, 1], [1], [0]], row(5, 0, 1, 0)],
]) {
  test(`subscribers that share the messages report ${name}`, () => {
    const run = setUp(2, "$share/g/t/+");
    const [subscribers, publish] = [[run.subscribe(), run.subscribe()], run.publisher()];
    for (const some of takers) {
      const payload = publish();
      for (const i of some) subscribers[i].receive(payload);
    }
    assert.deepEqual(run.end(2000, ...subscribers), expected);
  });
}

test("records that come one partition after the other are counted exactly, and none is missing early", () => {
  forSeeds(5, (random) => {
    const run = setUp();
    const [subscriber, publish] = [run.subscribe("in", false), run.publisher()];
    const sent = Array.from({ length: 600 }, () => ({ payload: publish(), copies: random.pick([0, 1, 1, 1, 1, 2]) }));
    for (const partition of [3, 0, 5, 1, 4, 2]) {
      for (const { payload, copies } of sent.filter((_, i) => i % 6 === partition))
        for (let copy = 0; copy < copies; copy++) subscriber.receive(payload);
      assert.equal(run.end(0).missing, 0);
    }
    const [lost, twice] = [0, 2].map((count) => sent.filter(({ copies }) => copies === count).length);
    assert.deepEqual(run.end(2000, subscriber), row(600 - lost + twice, lost, twice, 0));
  });
});

test("a group of several steps counts a loss once", () => {
  const run = setUp(1, "$share/g/t/+", ["in", "second"]);
  const [members, publish] = [[run.subscribe(), run.subscribe("second")], run.publisher()];
  for (const taker of [0, 1, null, 1]) {
    const payload = publish();
    if (taker !== null) members[taker].receive(payload);
  }
  run.end(2000, ...members);
  assert.deepEqual(run.rows, { in: row(1, 1, 0, 0), second: row(2, 0, 0, 0) });
});

test("VUs that each have a group are each due every message", () => {
  const run = setUp(2, "$share/g{{ vu }}/t/+");
  const [members, publish] = [[run.subscribe(), run.subscribe()], run.publisher()];
  for (const payload of [publish(), publish()]) for (const member of members) member.receive(payload);
  members[0].receive(publish());
  assert.deepEqual(run.end(2000, ...members), row(5, 1, 0, 0));
});

test("a stamp is read back wherever it stands, and a damaged one is no stamp", () => {
  forSeeds(200, (random, seed) => {
    const stamp = { run: seed % 1000, stream: 36 ** 8 - 1 - (seed % 1000), sequence: 7e10, atMs: 3e11 + 0.5 };
    const bytes = Buffer.alloc(40, "~");
    const at = random.pick([0, 1, 8]);
    writeStamp(bytes, at, stamp);
    assert.deepEqual(readStamp(new Uint8Array(bytes)), stamp);
    assert.equal(readStamp(bytes.subarray(0, at + 31)), null);
    bytes[at + random.pick([0, 3, 10, 31])] = random.pick([0, 47, 58, 96, 123, 255]);
    assert.equal(readStamp(bytes), null);
  });
});

test("the backoff retries at once, then doubles up to two seconds, and starts afresh after a success", () => {
  const backoff = new Backoff();
  const error = { kind: "refused", reason: "down" };
  for (const maxMs of [0, 100, 200, 400, 800, 1600, 2000, 2000]) {
    backoff.fail(error, 0);
    assert.deepEqual([backoff.errorAt(maxMs / 2 - 1), backoff.errorAt(maxMs)], [error, null]);
  }
  backoff.succeed();
  backoff.fail(error, 0);
  assert.equal(backoff.errorAt(0), null);
});
