// Tests an agent's remote write export: the push schedule, the final pushes on leaving, and the handling of internal
// errors.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Reading } from "../../../node/metrics/catalogue/reading.ts";
import { untilPush } from "../../../node/metrics/push-schedule.ts";
import { RemoteWrite, type RemoteWriteOptions } from "../../../node/outputs/remote-write/remote-write.ts";
import type { SenderEvent } from "../../../node/outputs/remote-write/sender.ts";
import { COMMON, durations, gauge, requests, SKETCH, START } from "../../metrics/readings.ts";
import { ok, PLAIN_SETTINGS, type Received, Receiver } from "./receiver.ts";

const INTERVAL_MS = 5000;

describe("the push schedule", () => {
  const names = Array.from({ length: 1000 }, (_, i) => `loadswarm-${i.toString(36)}`);

  it("about a tenth of the agents push in each tenth of the interval", () => {
    const tenths = new Array<number>(10).fill(0);
    for (const name of names)
      tenths[Math.floor(((START + untilPush(START, INTERVAL_MS, name)) % INTERVAL_MS) / 500)]!++;
    for (const count of tenths) assert.ok(count > 60 && count < 140, tenths.join(" "));
  });

  it("each agent pushes at the same offset in every interval, and never twice within half an interval", () => {
    for (const name of names.slice(0, 50)) {
      const moment = (START + untilPush(START, INTERVAL_MS, name)) % INTERVAL_MS;
      for (let sinceMs = 0; sinceMs < 12_000; sinceMs += 313) {
        const waitMs = untilPush(START + sinceMs, INTERVAL_MS, name);
        assert.ok(waitMs > INTERVAL_MS / 2 && waitMs <= 1.5 * INTERVAL_MS, `${waitMs}`);
        assert.ok(Math.abs(((START + sinceMs + waitMs) % INTERVAL_MS) - moment) < 1e-3);
      }
    }
  });
});

function settingsFor({ url }: Receiver) {
  return {
    receiver: { ...PLAIN_SETTINGS, url, userAgent: "t" },
    histograms: "native",
    maxAgeMs: 60_000,
    common: COMMON,
  } as const;
}

it("a receiver with native histograms disabled gets classic histograms along with all other series", async () => {
  await using receiver = await Receiver.start();
  const taken = Promise.withResolvers<Received>();
  receiver.respond = (request) => {
    const isRefused = request.written.series.some(({ histograms }) => histograms.length > 0);
    if (isRefused) return { status: 500, body: "native histograms are disabled\n" };
    if (request.written.series.length > 2) taken.resolve(request);
    return ok(request);
  };
  const events: SenderEvent[] = [];
  const push = new RemoteWrite({
    ...settingsFor(receiver),
    protocol: "auto",
    intervalMs: 20,
    collect: () => [requests(7), gauge(1), durations(SKETCH)],
    now: () => Date.now(),
    onEvent: (one) => events.push(one),
    onError: assert.fail,
  });
  const { series } = (await taken.promise).written;
  await push.leave();
  // The gauge and the counter continue, and the 17 series of the histogram each start with an extra zero.
  assert.deepEqual(
    series.map(({ samples }) => samples.length),
    [1, 1, ...new Array<number>(17).fill(2)],
  );
  assert.deepEqual(
    events.map(({ kind }) => kind),
    ["histogramsOff", "protocol"],
  );
});

it("an agent that leaves reports the dropped samples whose warning was held back", async () => {
  await using receiver = await Receiver.start();
  receiver.respond = () => ({ status: 400 });
  const events: SenderEvent[] = [];
  await new RemoteWrite({
    ...settingsFor(receiver),
    protocol: "1.0",
    intervalMs: 3_600_000,
    collect: () => [gauge(1)],
    now: () => Date.now(),
    onEvent: (one) => events.push(one),
    onError: assert.fail,
  }).leave();
  assert.deepEqual(events.slice(1), [{ kind: "unreported", samples: 1 }]);
});

describe("an agent that leaves", () => {
  async function leave(
    more: Partial<RemoteWriteOptions>,
  ): Promise<{ receiver: Receiver; faults: unknown[]; push: RemoteWrite }> {
    const receiver = await Receiver.start();
    const errors: unknown[] = [];
    let nowMs = START + 20_000;
    const push = new RemoteWrite({
      ...settingsFor(receiver),
      protocol: "2.0",
      intervalMs: 3_600_000,
      collect: (): Reading[] => [
        requests(7),
        requests(5, "other"),
        gauge(1),
        durations(SKETCH),
        durations(SKETCH, "other"),
      ],
      now: () => (nowMs += 1),
      onEvent: () => {},
      onError: (error) => errors.push(error),
      ...more,
    });
    await push.leave();
    await receiver[Symbol.asyncDispose]();
    return { receiver, faults: errors, push };
  }

  it("pushes its final values and then a stale marker for each series", async () => {
    const { receiver, faults, push } = await leave({});
    const [last, end] = receiver.received.map(({ written }) => written.series);
    assert.deepEqual([receiver.received.length, faults.length], [2, 0]);
    const search = last!.find(
      ({ labels, samples }) => samples.length > 0 && labels.some(([, value]) => value === "search"),
    );
    assert.equal(search!.samples.at(-1)!.value, 7);
    assert.equal(end!.length, last!.length);
    for (const { samples, histograms } of end!) assert.ok(Number.isNaN(samples[0]?.value ?? histograms[0]!.sum));
    const sent = push.readings().find(({ meter }) => meter.name === "loadswarm_remote_write_samples_total")!;
    assert.deepEqual([sent.labels, sent.value], [["sent"], 14]);
    const pushes = push.readings().find(({ meter }) => meter.name === "loadswarm_remote_write_pushes_total")!;
    assert.equal(pushes.value, 1);
  });

  it("pushes one classic histogram per scenario in classic mode", async () => {
    const { receiver } = await leave({ histograms: "classic", protocol: "1.0" });
    const series = receiver.received[0]!.written.series.filter(({ labels }) =>
      labels[0]![1].startsWith("loadswarm_request_duration"),
    );
    assert.equal(series.length, 17);
    const count = series.find(({ labels }) => labels[0]![1].endsWith("_count"))!;
    assert.equal(count.samples.at(-1)!.value, 12);
    assert.ok(count.labels.every(([name]) => name !== "request"));
  });

  it("still leaves if reading its metrics throws", async () => {
    const fault = new Error("no");
    const { receiver, faults } = await leave({
      collect: () => {
        throw fault;
      },
    });
    assert.deepEqual([receiver.received.length, faults], [0, [fault]]);
  });
});

it("each push is told when the next one comes, and the last that none does", async () => {
  await using receiver = await Receiver.start();
  const told = new Set<number>();
  const first = Promise.withResolvers<void>();
  const push = new RemoteWrite({
    ...settingsFor(receiver),
    protocol: "auto",
    intervalMs: 20,
    collect(nextInMs) {
      told.add(nextInMs);
      first.resolve();
      return [gauge(1)];
    },
    now: () => Date.now(),
    onEvent() {},
    onError: assert.fail,
  });
  await first.promise;
  await push.leave();
  assert.deepEqual([...told], [20, 0]);
});
