// Tests that the series which a sandbox sends as changes arrive whole, and that little is sent.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { it } from "node:test";
import { deserialize, serialize } from "node:v8";
import { Recorder } from "../../../node/engine/recording/recorder.ts";
import { allocateSeries } from "../../../node/engine/recording/series-layout.ts";
import { SeriesReader } from "../../../node/engine/recording/series-reader.ts";
import { applySeriesChanges, SeriesSender } from "../../../node/engine/sandbox/series-changes.ts";
import { packedTextOf } from "../../../node/metrics/packed-sketch.ts";
import { BOUNDS } from "../../../node/metrics/sketch.ts";
import { randomSeries } from "../../metrics/series/random-series.ts";
import { forSeeds } from "../../support/random.ts";

const keyOf = (name) => ({ metric: "m", tags: [{ name: "name", value: `request ${name}`, isReserved: false }] });

/** `send` passes a list as a sandbox does, and returns the bytes and what the agent then holds. */
function setUp(threads = 1) {
  const [reader, sender] = [new SeriesReader(), new SeriesSender()];
  const memories = Array.from({ length: threads }, allocateSeries);
  for (const memory of memories) reader.add(memory);
  let held = [];
  const send = (list = reader.all()) => {
    const bytes = serialize(sender.changesOf(list));
    held = applySeriesChanges(held, deserialize(bytes));
    assert.deepEqual(held, list);
    return { bytes, held };
  };
  return { recorders: memories.map((memory) => new Recorder(memory)), send };
}

it("the agent holds what the threads have recorded, while series are added and changed", () => {
  forSeeds(20, (random) => {
    const { recorders, send } = setUp(2);
    for (let i = 0; i < 300; i++) {
      const recorder = recorders[random.integer(0, 1)];
      const key = keyOf(random.integer(0, 30));
      const ms = 100 * random.next() ** 4;
      if (random.next() < 0.3) recorder.add(recorder.intern(key, "counter"), ms);
      else {
        const slot = recorder.intern(key, "requests");
        recorder.request(slot, 10, 200);
        if (random.next() < 0.1) recorder.unanswered(slot, 1, 0);
        recorder.timings(slot, ms, random.next() < 0.1 ? 2 * ms : ms, random.next() < 0.5 ? -1 : ms / 2);
      }
      if (random.next() < 0.1) send();
    }
  });
});

it("lists that have nothing to do with each other arrive whole too", () => {
  forSeeds(20, (random) => {
    const { send } = setUp();
    const list = randomSeries(random, 30, 4);
    for (const next of [list, list.slice(5), list.toReversed(), randomSeries(random, 30, 4)]) send(next);
  });
});

it("a key is sent once, a bucket takes one byte, and an unchanged series stays the same object", () => {
  const { recorders, send } = setUp();
  const [recorder] = recorders;
  const slots = ["b", "c"].map((name) => recorder.intern(keyOf(name), "requests"));
  for (const slot of slots) for (const ms of BOUNDS.subarray(0, 1000)) recorder.timings(slot, ms, ms, -1);
  for (const slot of slots) recorder.request(slot, 1, 1);
  const first = send();
  recorder.request(slots[0], 1, 1);
  recorder.add(recorder.intern(keyOf("a"), "counter"), 1);
  const { bytes, held } = send();
  assert.deepEqual(bytes.toString("latin1").match(/request ./g), ["request a"]);
  assert.ok(bytes.length < 1250, `${bytes.length} bytes`);
  assert.equal(packedTextOf(held[1].value.duration).length, 1000);
  assert.equal(held[2], first.held[1]);
});
