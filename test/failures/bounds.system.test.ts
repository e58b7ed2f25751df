// Kind: simulated, because the network and the four hours are virtual.
// Tests that memory, frames and the stored size stay bounded if every request fails, each with a long text of its own.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Actor } from "../../node/common/actor.ts";
import { exchangesOf } from "../../node/core/aggregation/examples.ts";
import { SeriesChanges } from "../../node/core/results/series-changes.ts";
import { Recorder } from "../../node/engine/recording/recorder.ts";
import { allocateSeries, TOP } from "../../node/engine/recording/series-layout.ts";
import { SeriesReader } from "../../node/engine/recording/series-reader.ts";
import { Evidence } from "../../node/engine/session/evidence.ts";
import { reservedTags, seriesKey } from "../../node/engine/session/keys.ts";
import { examplesIn } from "../../node/metrics/series/examples.ts";
import { decodeFrame, encodeFrame } from "../../node/wire/codec.ts";
import { GatherNet } from "../core/results/query-network.ts";
import { NOW, snapshot, totals } from "../core/support.ts";

const [STEPS, MB] = [300, 1_000_000];
const SOURCE = { placeOf: (row) => ({ file: "users.csv", line: row + 2 }), shareOf: () => 1e-6 };

/** Returns a load thread in which `fail` gives each step one more failure, and one request that is slower than all before. */
function thread(member) {
  const memory = allocateSeries();
  const [series, reader] = [new Recorder(memory), new SeriesReader(member)];
  reader.add(memory);
  const evidence = Evidence.of(series).ofLoad({}, (atMs) => NOW + atMs);
  const tagsOf = (i) => reservedTags({ scenario: "s", name: `step ${i}`, status: "500", kind: "status", reason: "" });
  const slots = Array.from({ length: STEPS }, (_, i) => series.intern(seriesKey("failures", tagsOf(i)), "failures"));
  const text = (length, atMs) => `${atMs} and more `.repeat(length).slice(0, length);
  const occurrenceOf = (atMs, actor) => {
    const headers = Array.from({ length: 40 }, () => text(200, atMs).replaceAll(" ", "-"));
    const request = {
      method: "POST",
      origin: "http://a",
      path: `/${text(200, atMs)}`,
      headers,
      body: text(9000, atMs),
    };
    return { atMs, status: 500, actor, request, response: { headers, start: Buffer.from(text(6144, atMs)) } };
  };
  const fail = (atMs, isSlowest = true) => {
    const actor = new Actor(atMs % 97, atMs, [{ source: SOURCE, row: atMs }]);
    for (const slot of slots) {
      series.failure(slot);
      if (evidence.failed(slot, atMs, actor, `pod-${atMs % 251}`, 0.1)) evidence.addExample(occurrenceOf(atMs, actor));
    }
    if (isSlowest) evidence.addSlow("slow", atMs, occurrenceOf(atMs, actor));
    evidence.flush();
  };
  return { fail, read: () => reader.bounded(false), usedBytes: () => 8 * new Float64Array(memory, 0, 8)[TOP] };
}

const bytesOf = (series) => encodeFrame({ seriesSlice: { index: 0, series } }).length;

test("a thread's memory stops growing, and its reports then leave out the examples that have not changed", () => {
  const { fail, read, usedBytes } = thread("m");
  const [own, replica] = [new SeriesChanges(), new SeriesChanges()];
  for (let i = 0; i < 20; i++) fail(1000 * i);
  own.replace(read(), 1);
  replica.replace(own.all, 1);
  const earlyBytes = usedBytes();
  for (let atMs = 20_000; atMs < 4 * 3_600_000; atMs += 30_011) fail(atMs, atMs % 10 === 0);
  assert.ok(earlyBytes < 4 * MB && usedBytes() < earlyBytes + 0.2 * MB, `${earlyBytes} and ${usedBytes()} bytes`);
  own.replace(read(), 2);
  assert.ok(bytesOf(own.all) < 2 * MB, `${bytesOf(own.all)} bytes in a whole report`);
  assert.ok(bytesOf(own.after(1)) < 0.2 * MB, `${bytesOf(own.after(1))} bytes of changes`);
  replica.addDelta(decodeFrame(encodeFrame({ seriesSlice: { index: 0, series: own.after(1) } })).seriesSlice.series);
  assert.deepEqual(replica.all, own.all);
  assert.ok(
    own.all.every((series) => examplesIn(series).length > 0),
    "every failure has an example",
  );
});

test("200 agents send no more than one does, and the exchanges only at the end", () => {
  const { fail, read } = thread("m");
  for (let i = 0; i < 6; i++) fail(1000 * i);
  const net = new GatherNet(200, 1);
  const ofAgent = (member) =>
    read().map(({ value, ...key }) => ({
      ...key,
      value: { ...value, examples: value.examples.map((one) => ({ ...one, member, id: member + one.id })) },
    }));
  const largestPart = (done) => {
    for (const id of net.ids) net.report(snapshot(id, 1 + done, { done, totals: totals({ series: ofAgent(id) }) }));
    net.pass(30_000);
    net.sent = [];
    const { summary } = net.gather(net.ids[0]);
    assert.deepEqual([summary.agents.reported, summary.failures[0].examples.length > 0], [200, true]);
    return { summary, sentBytes: net.sent.reduce((sum, frame) => sum + encodeFrame(frame).length, 0) / 200 };
  };
  const [live, ended] = [largestPart(false), largestPart(true)];
  assert.ok(live.sentBytes < 0.5 * MB && ended.sentBytes < 2 * MB, `${live.sentBytes} and ${ended.sentBytes} bytes`);
  const stored = JSON.stringify([ended.summary, exchangesOf(ended.summary, net.ids.map(ofAgent))]);
  assert.ok(stored.length > 0.9 * MB && stored.length < 1.5 * MB, `${stored.length} bytes are stored`);
});
