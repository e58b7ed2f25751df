// Tests the sender against a misbehaving receiver. The cases follow the checks of prometheus/compliance for protocol,
// retries, backoff, fallback, responses and errors, and its 1.0 suite for ordering and resending.
// Process: its own, because its hooks would apply to the tests of other files.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { afterEach, beforeEach, describe, it } from "node:test";
import { encodeV1 } from "../../../node/outputs/remote-write/encode-v1.ts";
import { createHttpPost, type HttpPost } from "../../../node/outputs/remote-write/http-post.ts";
import { RemoteWriteSender, type SenderEvent, type SenderOptions } from "../../../node/outputs/remote-write/sender.ts";
import { SeriesTable } from "../../../node/outputs/remote-write/series-table.ts";
import { compress } from "../../../node/outputs/remote-write/snappy.ts";
import { COMMON, durations, gauge, requests, SKETCH, START } from "../../metrics/readings.ts";
import {
  type FakeResponse,
  type Misbehaviour,
  ok,
  PLAIN_SETTINGS,
  type Received,
  Receiver,
  writtenHeaders,
} from "./receiver.ts";

let receiver: Receiver;
let http: HttpPost;
let sender: RemoteWriteSender;
let table: SeriesTable;
let events: SenderEvent[];
/** The sender reads its time from this variable. */
let nowMs: number;
/** The number of batches that the test has pushed so far. */
let pushed: number;

const SETTINGS = { ...PLAIN_SETTINGS, userAgent: "loadswarm/1.2.3" };
const BACKOFF = { firstMs: 2, maxMs: 8 };

beforeEach(async () => {
  receiver = await Receiver.start();
  setUp();
});

afterEach(async () => {
  await sender.drain(0);
  await http.close();
  await receiver[Symbol.asyncDispose]();
});

function setUp(options: Partial<SenderOptions> = {}, timeoutMs = 60_000): void {
  events = [];
  pushed = 0;
  nowMs = START;
  table = new SeriesTable(COMMON, "native");
  http = createHttpPost({ ...SETTINGS, url: receiver.url }, timeoutMs);
  sender = new RemoteWriteSender({
    post: http.post,
    protocol: "auto",
    onEvent: (one) => events.push(one),
    backoff: BACKOFF,
    drainPauseMs: 1,
    now: () => nowMs,
    ...options,
  });
}

/**
 * Pushes three points: a counter, a gauge and a histogram. The first push has five, because it adds two initial zeros.
 */
function push(): void {
  nowMs += 5000;
  sender.enqueue(table.step([requests(++pushed), gauge(pushed), durations(SKETCH)], nowMs));
}

const kinds = () => events.map(({ kind }) => kind);
const versions = () => receiver.received.map(({ written }) => written.version);
const counterOf = ({ written }: Received) => written.series[0]!.samples.at(-1)!.value;
/** Makes the receiver send this response to the first `times` requests and accept all later ones. */
const first = (times: number, reply: FakeResponse | Misbehaviour) => {
  receiver.respond = (request, index) => (index < times ? reply : ok(request));
};
const drained = () => sender.drain(60_000);

it("a request that ignores the abort signal does not block shutdown, and queued pushes count as expired", async () => {
  setUp({ post: () => new Promise(() => {}) });
  push();
  await sender.drain(10);
  assert.deepEqual(
    events.map(({ kind }) => kind),
    ["expired"],
  );
});

describe("a push", () => {
  for (const [protocol, type, version] of [
    ["1.0", "application/x-protobuf", "0.1.0"],
    ["2.0", "application/x-protobuf;proto=io.prometheus.write.v2.Request", "2.0.0"],
  ] as const) {
    it(`is a POST with the headers of version ${protocol} and a body in Snappy's block format`, async () => {
      setUp({ protocol });
      push();
      await drained();
      const [{ method, url, headers, body }] = receiver.received as [Received];
      assert.deepEqual([method, url], ["POST", "/api/v1/write"]);
      assert.equal(headers["content-type"], type);
      assert.equal(headers["content-encoding"], "snappy");
      assert.equal(headers["x-prometheus-remote-write-version"], version);
      assert.equal(headers["user-agent"], "loadswarm/1.2.3");
      assert.notDeepEqual(
        [...body.subarray(0, 4)],
        [0xff, 0x06, 0x00, 0x00],
        "these bytes start Snappy's framed format",
      );
    });
  }

  it("without series is not sent", async () => {
    sender.enqueue(table.step([], START));
    await drained();
    assert.equal(receiver.received.length, 0);
  });
});

describe("a temporary failure", () => {
  for (const status of [429, 500, 502, 503, 504]) {
    it(`after status ${status}, the same bytes are sent again until they are accepted`, async () => {
      first(3, { status, body: "later" });
      push();
      await drained();
      assert.equal(receiver.received.length, 4);
      for (const { body } of receiver.received) assert.deepEqual(body, receiver.received[0]!.body);
      assert.deepEqual(sender.counts().sent, 5);
      assert.equal(sender.counts().requests.get(String(status)), 3);
      assert.deepEqual(kinds(), ["failing", "recovered", "protocol"]);
    });
  }

  for (const what of ["break", "silence"] as const) {
    it(`without a response (${what}), the push is sent again with the same timestamps`, async () => {
      if (what === "silence") setUp({}, 150);
      first(2, what);
      push();
      await drained();
      // On a busy machine a request to which the receiver responds can time out as well, and is then sent again too.
      const lost = sender.counts().requests.get("none");
      assert.ok(what === "silence" ? lost >= 2 : lost === 2, String(lost));
      assert.ok(receiver.received.length >= 3 && receiver.received.length <= lost + 1);
      for (const { body } of receiver.received) assert.deepEqual(body, receiver.received[0]!.body);
      assert.equal(sender.counts().sent, 5);
    });
  }

  it("nothing is lost if the receiver starts listening late", async () => {
    const { port } = new URL(receiver.url);
    await receiver[Symbol.asyncDispose]();
    push();
    push();
    receiver = await Receiver.start(Number(port));
    await receiver.until(2);
    await drained();
    assert.deepEqual(receiver.received.map(counterOf), [1, 2]);
    assert.equal(sender.counts().expired, 0);
  });

  it("the delay grows with every attempt, up to its bound", async () => {
    const waits: number[] = [];
    let respondedMs = Number.NaN;
    const post: SenderOptions["post"] = async (body, protocol, signal) => {
      waits.push(performance.now() - respondedMs);
      const reply = await http.post(body, protocol, signal);
      respondedMs = performance.now();
      return reply;
    };
    setUp({ post, random: () => 0.999, backoff: { firstMs: 4, maxMs: 16 } });
    first(6, { status: 503 });
    push();
    await receiver.until(7);
    // Only lower bounds are asserted, because a busy machine cannot violate them. Timers round to milliseconds.
    for (const [i, minMs] of [3, 7, 14, 14, 14, 14].entries()) {
      assert.ok(waits[i + 1]! >= minMs - 1, `wait ${i}: ${waits[i + 1]} ms`);
    }
  });

  it("pushes queued during the failure follow in order", async () => {
    first(3, { status: 500 });
    for (let i = 0; i < 5; i++) push();
    await drained();
    const taken = receiver.received.slice(3);
    assert.deepEqual(taken.map(counterOf), [1, 2, 3, 4, 5]);
    const times = taken.map(({ written }) => written.series[0]!.samples.at(-1)!.timestamp);
    assert.deepEqual(times, [...times].sort());
    assert.equal(sender.counts().queued, 0);
  });

  it("pushes that become too old are dropped, counted and reported", async () => {
    setUp({ queue: { maxAgeMs: 20_000, maxBytes: 1e6 } });
    receiver.respond = () => ({ status: 500, body: "duplicate label" });
    for (let i = 0; i < 4; i++) push();
    await receiver.until(1);
    nowMs += 12_000;
    const count = receiver.received.length;
    await receiver.until(count + 3);
    receiver.respond = ok;
    await drained();
    // The first two pushes, including the initial zeros of the first, are more than 20 s old.
    assert.deepEqual([sender.counts().expired, sender.counts().sent], [8, 6]);
    assert.ok(kinds().includes("expired"));
  });
});

describe("a final response", () => {
  for (const status of [301, 400, 401, 403, 404, 409, 413, 422]) {
    it(`after status ${status}, the push is dropped, counted and reported with the response body, and the next one is sent`, async () => {
      setUp({ protocol: "1.0" });
      first(1, { status, body: "out of order sample <verbatim>" });
      push();
      push();
      await drained();
      assert.deepEqual(receiver.received.map(counterOf), [1, 2]);
      assert.deepEqual([sender.counts().rejected, sender.counts().sent], [5, 3]);
      assert.deepEqual(events, [
        { kind: "rejected", status, body: "out of order sample <verbatim>", samples: 5, since: 0 },
      ]);
    });
  }

  it("after a partial write in 2.0, the written points count as sent", async () => {
    setUp({ protocol: "2.0" });
    first(1, { status: 400, headers: { "x-prometheus-remote-write-samples-written": "2" }, body: "one is too old" });
    push();
    await drained();
    assert.deepEqual([sender.counts().rejected, sender.counts().sent], [3, 2]);
  });

  it("rejections are reported once a minute, with the number of points rejected in between", async () => {
    setUp({ protocol: "1.0" });
    receiver.respond = () => ({ status: 400 });
    for (let i = 0; i < 3; i++) push();
    await drained();
    nowMs += 61_000;
    push();
    await drained();
    assert.deepEqual(
      events.map((one) => "since" in one && [one.samples, one.since]),
      [
        [5, 0],
        [3, 6],
      ],
    );
  });

  it("an error body of many megabytes is not read to its end", async () => {
    setUp({ protocol: "1.0" });
    first(2, { status: 400, body: Buffer.alloc(20e6, "x") });
    push();
    push();
    push();
    await drained();
    assert.equal(receiver.received.length, 3);
    assert.ok(events[0]!.kind === "rejected" && events[0]!.body.length === 1024);
  });

  for (const [what, reply] of [
    ["a 200 with a body", { status: 200, body: "fine".repeat(1e6) }],
    ["a 200 without a body", { status: 200 }],
    ["a 204", { status: 204 }],
    [
      "a 200 with invalid headers",
      { status: 200, headers: { "x-prometheus-remote-write-samples-written": "NaN, -1" } },
    ],
  ] as const) {
    it(`${what} counts as accepted`, async () => {
      setUp({ protocol: "1.0" });
      receiver.respond = () => reply;
      push();
      await drained();
      assert.deepEqual([sender.counts().sent, sender.counts().rejected, receiver.received.length], [5, 0, 1]);
      assert.equal(sender.counts().highestSentMs, START + 5000);
    });
  }
});

describe("the protocol version", () => {
  it("auto uses only 2.0 if the receiver supports it", async () => {
    for (let i = 0; i < 3; i++) push();
    await drained();
    assert.deepEqual(versions(), ["2.0", "2.0", "2.0"]);
    assert.deepEqual(events, [{ kind: "protocol", protocol: "2.0", isFallback: false }]);
  });

  for (const [what, reply] of [
    ["415", { status: 415 }],
    ["a 204 without Written headers", { status: 204 }],
    ["a 200 without Written headers", { status: 200, body: "ok" }],
  ] as const) {
    it(`auto falls back to 1.0 after ${what}, and resends the same values first`, async () => {
      receiver.respond = (request) => (request.written.version === "2.0" ? reply : ok(request));
      for (let i = 0; i < 3; i++) push();
      await drained();
      push();
      await drained();
      assert.deepEqual(versions(), ["2.0", "1.0", "1.0", "1.0", "1.0"]);
      assert.deepEqual(receiver.received.map(counterOf), [1, 1, 2, 3, 4]);
      assert.equal(receiver.received[1]!.headers["content-type"], "application/x-protobuf");
      assert.deepEqual(events, [{ kind: "protocol", protocol: "1.0", isFallback: true }]);
    });
  }

  it("auto does not fall back if the receiver is temporarily failing", async () => {
    first(2, { status: 500 });
    push();
    await drained();
    assert.deepEqual(versions(), ["2.0", "2.0", "2.0"]);
  });

  it("auto sends the same push again as 1.0 if the receiver rejects 2.0 with another error", async () => {
    receiver.respond = (request) =>
      request.written.version === "2.0" ? { status: 400, body: "cannot decode" } : ok(request);
    push();
    push();
    await drained();
    assert.deepEqual(versions(), ["2.0", "1.0", "1.0"]);
    assert.deepEqual(receiver.received.map(counterOf), [1, 1, 2]);
    assert.deepEqual(events, [{ kind: "protocol", protocol: "1.0", isFallback: true }]);
  });

  it("auto drops a push that is rejected in both versions, and tries 2.0 again with the next", async () => {
    first(2, { status: 401 });
    push();
    push();
    await drained();
    assert.deepEqual(versions(), ["2.0", "1.0", "2.0"]);
    assert.deepEqual([sender.counts().rejected, sender.counts().sent], [5, 3]);
  });

  it("auto does not repeat a push that a receiver of 2.0 has written in part", async () => {
    first(1, { status: 400, headers: { "x-prometheus-remote-write-samples-written": "2" } });
    push();
    await drained();
    assert.deepEqual([versions(), sender.counts().sent], [["2.0"], 2]);
  });

  it("samples that a successful response does not confirm are reported and count as rejected", async () => {
    receiver.respond = ({ written }) => ({
      status: 204,
      headers: { ...writtenHeaders(written), "x-prometheus-remote-write-samples-written": "1" },
    });
    push();
    await drained();
    assert.deepEqual([kinds(), sender.counts().rejected, sender.counts().sent], [["rejected", "protocol"], 2, 3]);
  });

  for (const protocol of ["1.0", "2.0"] as const) {
    it(`a receiver of ${protocol} that refuses native histograms gets all other points of every push`, async () => {
      setUp({ protocol });
      first(1, { status: 500, body: "native histograms are disabled" });
      for (let i = 0; i < 3; i++) push();
      await drained();
      const [refused, ...taken] = receiver.received;
      const numeric = refused!.written.series.filter(({ histograms }) => histograms.length === 0);
      assert.deepEqual(taken[0]!.written.series, numeric);
      assert.deepEqual(
        taken.map((one) => [counterOf(one), one.written.series.length]),
        [
          [1, 2],
          [2, 2],
          [3, 2],
        ],
      );
      assert.deepEqual([kinds(), sender.counts().sent, sender.counts().rejected], [["histogramsOff"], 7, 4]);
    });
  }

  it("a configured 2.0 does not fall back, and the samples count as rejected", async () => {
    setUp({ protocol: "2.0" });
    receiver.respond = () => ({ status: 415 });
    push();
    push();
    await drained();
    assert.deepEqual(versions(), ["2.0", "2.0"]);
    assert.equal(sender.counts().rejected, 8);
  });

  it("a receiver that drops native histograms is reported once", async () => {
    receiver.respond = ({ written }) => ({
      status: 204,
      headers: { ...writtenHeaders(written), "x-prometheus-remote-write-histograms-written": "0" },
    });
    push();
    push();
    await drained();
    assert.deepEqual(kinds(), ["histogramsMissing", "protocol"]);
  });
});

describe("a push in flight", () => {
  it("is not evicted from a full queue, so it counts as sent and not also as expired", async () => {
    setUp({ protocol: "1.0", queue: { maxAgeMs: 60_000, maxBytes: 1 } });
    for (let i = 0; i < 3; i++) push();
    await drained();
    assert.deepEqual(receiver.received.map(counterOf), [1, 3]);
    assert.deepEqual([sender.counts().sent, sender.counts().expired], [8, 3]);
  });

  it("that has been given up does not count again when its response arrives", async () => {
    const response = Promise.withResolvers<Awaited<ReturnType<SenderOptions["post"]>>>();
    setUp({ protocol: "1.0", post: () => response.promise });
    push();
    await sender.drain(0);
    response.resolve({ status: 204, body: "", header: () => null });
    await new Promise(setImmediate);
    assert.deepEqual([sender.counts().sent, sender.counts().expired], [0, 5]);
  });
});

describe("draining", () => {
  it("sends a backlog without pauses, so that the final counts arrive", async () => {
    setUp({ drainPauseMs: 60_000, random: () => 1 });
    for (let i = 0; i < 4; i++) push();
    await drained();
    assert.deepEqual(receiver.received.map(counterOf), [1, 2, 3, 4]);
  });

  it("waits for the receiver only until the deadline, and counts the remaining points as expired", async () => {
    receiver.respond = () => "silence";
    push();
    push();
    await sender.drain(20);
    assert.deepEqual([sender.counts().expired, sender.counts().queued], [8, 0]);
  });

  for (const isBefore of [true, false])
    it(`honours a Retry-After from ${isBefore ? "before" : "during"} the leave, if the grace period allows`, async () => {
      setUp({ protocol: "1.0" });
      const timesMs = [];
      receiver.respond = (request) =>
        timesMs.push(performance.now()) === 1 ? { status: 429, headers: { "retry-after": "1" } } : ok(request);
      push();
      if (isBefore) while (events.length === 0) await new Promise(setImmediate);
      await sender.drain(isBefore ? 60_000 : 500, undefined, undefined, 60_000);
      assert.deepEqual([sender.counts().sent, sender.counts().expired, timesMs.length], [5, 0, 2]);
      assert.ok(timesMs[1] - timesMs[0] >= 990);
    });

  it("retries immediately instead of waiting for a long backoff", async () => {
    setUp({ backoff: { firstMs: 60_000, maxMs: 60_000 }, random: () => 1 });
    first(1, { status: 503, headers: { "retry-after": "60" } });
    push();
    while (events.length === 0) await new Promise(setImmediate);
    await drained();
    assert.deepEqual([sender.counts().sent, receiver.received.length], [5, 2]);
  });
});

describe("a slow receiver", () => {
  it("gets more time after a timeout", async () => {
    const server = createServer((_, response) => setTimeout(() => response.writeHead(204).end(), 75));
    await once(server.listen(0, "127.0.0.1"), "listening");
    const slow = createHttpPost({ ...SETTINGS, url: `http://127.0.0.1:${server.address().port}/` }, 50);
    setUp({ protocol: "1.0", post: slow.post });
    push();
    await sender.drain(10_000);
    await slow.close();
    server.close();
    assert.equal(sender.counts().sent, 5);
  });

  for (const [tookMs, expected] of [
    [15_000, [1, 2, 3, 6]],
    [4000, [1, 2, 3, 4, 5, 6]],
  ])
    it(`that takes ${tookMs} ms for pushes that are 5 s apart gets ${expected}`, async () => {
      receiver.respond = (request) => {
        nowMs += tookMs;
        return ok(request);
      };
      for (let i = 1; i <= 6; i++) sender.enqueue(table.step([requests(i)], nowMs + 5000 * i), true);
      await drained();
      assert.deepEqual(receiver.received.map(counterOf), expected);
    });

  it("gets the last push of each part at shutdown, although it has responded to none", async () => {
    const bodies = [];
    const post = (body, _, signal) => {
      bodies.push(body);
      return once(signal, "abort").then(() => Promise.reject(signal.reason));
    };
    setUp({ post });
    const batches = [1, 2, 3, 4, 5, 6].map((count) => table.step([requests(count)], nowMs + count));
    for (const [i, batch] of batches.entries()) sender.enqueue(batch, true, i % 2);
    await sender.drain(10);
    assert.deepEqual(
      bodies.slice(1),
      batches.slice(-2).map((batch) => compress(encodeV1(batch))),
    );
  });
});
