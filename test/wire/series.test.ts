// Tests what the decoder does with series that no agent of this version sends, and with keys that are over a limit.

import assert from "node:assert/strict";
import { it } from "node:test";
import { MAX_KEY_TEXT_LENGTH, MAX_TAGS } from "../../node/metrics/series/series.ts";
import "../../node/tools/table.ts";
import { decodeFrame, encodeFrame } from "../../node/wire/codec.ts";
import { writeFrame } from "../../node/wire/schema.ts";
import { tag } from "../metrics/series/random-series.ts";

const STRINGS = ["", "a", "b", "x".repeat(257)];
const decoded = (...series) =>
  decodeFrame(writeFrame({ seriesSlice: { series: { strings: STRINGS, series } } })).seriesSlice.series;
const requests = (...bytes) => ({ type: 4, sketch: { buckets: Uint8Array.from(bytes) } });

for (const [name, series, message] of [
  ["a text outside the table", { metric: 4 }, /not in the table/],
  ["a tag without a value", { tags: [2] }, /no value/],
  ["tags out of order", { tags: [4, 0, 2, 0] }, /not sorted/],
  ["a sum that is not a number", { value: Number.NaN }, /value/],
  ["an infinite gauge", { type: 1, max: Infinity }, /max/],
  ["an exact sum with a huge exponent", { exact: "1p9999" }, /exact sum/],
  ["an exact sum below the smallest double", { exact: "1p-1075" }, /exact sum/],
  ["a long sample", { type: 5, sample: 3 }, /sample/],
  ["a bucket beyond the last", requests(0x41, 0x80, 18), /impossible buckets/],
  ["a count that does not end", requests(0x81, 0x80), /does not end/],
  ["a negative latency", { type: 4, sketch: { buckets: Uint8Array.of(1), min: -1 } }, /min/],
]) {
  it(`a series with ${name} is refused`, () => assert.throws(() => decoded(series), { code: "WIRE_INVALID", message }));
}

it("a series of a newer type is skipped, and the others are sorted and summed", () => {
  const list = decoded({ metric: 2, value: 1 }, { type: 99 }, { metric: 1, value: 2 }, { metric: 2, value: 3 });
  assert.deepEqual(
    list.map(({ metric, value }) => `${metric} ${value.sum}`),
    ["a 2", "b 4"],
  );
});

it("a key that is over the limits is shortened, so that its sender is not refused", () => {
  const tags = Array.from({ length: 200 }, (_, i) => tag(`t${1000 + i}`, `a${"😀".repeat(3000)}`));
  const frame = { seriesSlice: { offset: 0, series: [{ metric: "m", tags, value: { type: "counter", sum: 1 } }] } };
  const [series] = decodeFrame(encodeFrame(frame)).seriesSlice.series;
  assert.deepEqual([series.tags.length, series.tags[0].value.length], [MAX_TAGS, MAX_KEY_TEXT_LENGTH]);
});
