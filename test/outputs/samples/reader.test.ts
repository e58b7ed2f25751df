// Follows samples from a sampler through an agent's buffer to an output, and checks that every loss is counted.

import assert from "node:assert/strict";
import { it } from "node:test";
import { SampleBuffer } from "../../../node/agent/metrics/sample-buffer.ts";
import { allocateArena } from "../../../node/engine/recording/arena.ts";
import { Sampler } from "../../../node/engine/recording/sampler.ts";
import { SamplingArena } from "../../../node/engine/recording/sampling-arena.ts";
import { BatchDecoder } from "../../../node/metrics/samples/batch.ts";
import { Totals } from "../../../node/metrics/samples/totals.ts";
import { VuGauges } from "../../../node/metrics/samples/vu-gauges.ts";
import { SampleReader } from "../../../node/outputs/samples/reader.ts";

function bufferWith(count, maxBytes) {
  const buffer = new SampleBuffer(maxBytes);
  const sampler = new Sampler({ plan: {}, timeOf: (ms) => ms, activeVus: () => 0, post: (batch) => buffer.add(batch) });
  const series = sampler.seriesOf("orders", "counter", { vu: "1", area: "a" });
  for (let i = 0; i < count; i++) sampler.add(series, i);
  sampler.close();
  return buffer;
}

async function readAll(reads) {
  const [values, warnings] = [[], []];
  const source = {
    members: async () => Object.keys(reads).map((id) => ({ id, name: id })),
    read: async (id, after) => ({ isLast: false, ...reads[id](after) }),
  };
  const output = { add: ({ metric }, _, value) => metric === "orders" && values.push(value), flush() {} };
  await new SampleReader(source, [output], new VuGauges([]), (text) => warnings.push(text)).end(true);
  return { values, warnings };
}

it("delivers each sample once and in order, although responses get lost", async () => {
  const buffer = bufferWith(100_000);
  let calls = 0;
  const lossy = (after) => {
    const page = buffer.read(after);
    if (++calls % 3 === 0) throw new Error("lost");
    return page;
  };
  const { values, warnings } = await readAll({ a: lossy });
  assert.deepEqual([values.length, values.every((value, i) => value === i), warnings], [100_000, true, []]);
});

it("drops the oldest samples of a full buffer, and says how many", async () => {
  const buffer = bufferWith(20_000, 200_000);
  const { values, warnings } = await readAll({ a: (after) => buffer.read(after) });
  assert.equal(values.at(-1), 19_999);
  assert.match(warnings.join(), new RegExp(`^${20_000 - values.length} samples are missing`));
});

it("names an agent that no longer responds, and counts a malformed batch as missing", async () => {
  const buffer = new SampleBuffer();
  buffer.add({ count: 7, bytes: Uint8Array.of(1, 2, 3, 4, 5) });
  const { warnings } = await readAll({ gone: () => assert.fail("refused"), b: (after) => buffer.read(after) });
  assert.match(warnings.join("\n"), /last samples of the agent gone: refused\n7 samples are missing/);
});

it("bounds the series of totals without losing a sample", () => {
  const totals = new Totals({ maxSeries: 10, inSeconds: true });
  for (let i = 0; i < 1000; i++) {
    const tags = Object.entries({ status: String(i % 50), url: `/${i}` });
    totals.add({ metric: "http_reqs", type: "counter", contains: "default", tags }, 0, 1);
  }
  const all = totals.all();
  assert.deepEqual([all.length, all.reduce((sum, one) => sum + one.sum, 0), totals.hasOverflowed], [21, 1000, true]);
  assert.deepEqual(all[10].series.tags, [
    ["status", "10"],
    ["url", "__other__"],
  ]);
});

it("gives each sample the tags of its series while the arena grows, and masks secrets in them", () => {
  const [shape, decoder, ids] = [{ scenarios: 0, intervals: 1 }, new BatchDecoder(), []];
  const sink = { add: ({ tags }) => ids.push(new Map(tags).get("id")) };
  const options = {
    plan: { scenarios: [] },
    timeOf: (ms) => ms,
    activeVus: () => 0,
    post: ({ bytes }) => decoder.decode(bytes, sink),
  };
  const arena = new SamplingArena(shape, allocateArena(shape), options);
  arena.series.credentials.addSecret("open-sesame");
  const given = [...Array.from({ length: 4000 }, (_, i) => `id ${i}`), "open-sesame"];
  for (const value of given)
    arena.series.observe(
      arena.series.intern({ metric: "wait", tags: [{ name: "id", value, isReserved: false }] }, "trend"),
      1,
    );
  arena.close();
  assert.deepEqual(ids.slice(0, -1), given.slice(0, -1));
  assert.doesNotMatch(ids[4000], /sesame/);
});
