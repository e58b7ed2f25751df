// Tests that chart lines are drawn at their values and have gaps where there are none.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lineChart, loneIndices } from "../../node/summary/chart.ts";

/** Returns the SVG path of a chart with a single line. */
function pathOf(values: readonly (number | null)[], atS = values.map((_, i) => i)): string {
  const lines = [{ name: "x", colour: "blue", values }];
  const { text } = lineChart({ title: "t", atS, lines, format: String });
  return /<path class="line blue" d="([^"]*)"/.exec(text)![1]!;
}

const PATHS: readonly (readonly [string, string, string])[] = [
  ["a single value is drawn as a dot", pathOf([1]), "M•h0"],
  ["consecutive values are joined by a line", pathOf([1, 2, 0]), "M•L•L•h0"],
  ["the line has a gap where nothing was measured", pathOf([null, 1, null, 2, 3]), "M•h0M•L•h0"],
  ["the line has a gap where intervals are missing", pathOf([1, 2, 3], [0, 1, 5]), "M•L•h0M•h0"],
  ["long intervals are not mistaken for missing ones", pathOf([1, 2, 3], [0, 10, 20]), "M•L•L•h0"],
  ["nor are they before the short ones of an active run", pathOf([1, 2, 3, 4], [0, 10, 20, 21]), "M•L•L•L•h0"],
];

for (const [name, path, expected] of PATHS) {
  test(name, () => assert.equal(path.replace(/[\d.]+ [\d.]+/g, "•"), expected));
}

test("at any scale, points stay inside the frame, run left to right, and are higher for larger values", () => {
  for (const scale of [1e-9, 0.3, 1, 7, 19.99, 20, 1e5, 3.3e12]) {
    const points = [...pathOf([0, 0.5 * scale, scale]).matchAll(/([\d.]+) ([\d.]+)/g)].map(
      ([, x, y]) => [Number(x), Number(y)] as const,
    );
    const [[x0, y0], [x1, y1], [x2, y2]] = points as [(typeof points)[0], (typeof points)[0], (typeof points)[0]];
    assert.ok(0 <= x0 && x0 < x1 && x1 < x2 && x2 <= 100, `${scale}`);
    assert.ok(100 === y0 && y0 > y1 && y1 > y2 && y2 >= 0, `${scale}`);
  }
});

test("the time axis has a few round labels, however long the run is", () => {
  for (const lengthS of [1, 9, 61, 600, 3601, 86_400, 30 * 86_400]) {
    const atS = Array.from({ length: 600 }, (_, i) => (i * lengthS) / 600);
    const { text } = lineChart({
      title: "t",
      atS,
      lines: [{ name: "x", colour: "blue", values: atS }],
      format: String,
    });
    const times = [...text.matchAll(/class="time"[^>]*>([^<]*)</g)].map(([, time]) => time!);
    assert.ok(times.length >= 2 && times.length <= 5, `${lengthS} s: ${times.join()}`);
    for (const time of times) assert.match(time, lengthS < 60 ? /^0:\d\d$/ : /^[\d:]+:(00|15|30|45)$/);
  }
});

test("a band covers its span, a point has a tooltip, and the labels of marks do not overlap", () => {
  const { text } = lineChart({
    title: "t",
    atS: [0, 100],
    lines: [{ name: "rate", colour: "blue", values: [5, 6] }],
    format: (value) => `${value}/s`,
    bands: [{ fromS: 50, toS: 150, text: "busy", colour: "amber" }],
    marks: [10, 12, 60].map((atS) => ({ atS, label: `at ${atS}`, text: "", colour: "red" })),
  });
  assert.match(text, /<rect class="band amber" x="50" width="50"/);
  assert.match(text, /<title>0:00: rate 5\/s<\/title>[^]*<title>1:40: rate 6\/s<\/title>/);
  assert.deepEqual([text.match(/<path class="mark/g).length, text.match(/at \d+/g)], [3, ["at 10", "at 60"]]);
});

test("a value between two gaps gets a dot, in the report and in the console", () => {
  const values = [1, 2, null, 9, null, 3, 4, null, 5];
  const atS = values.map((_, i) => i);
  const { text } = lineChart({ title: "t", atS, lines: [{ name: "x", colour: "blue", values }], format: String });
  assert.equal(/<path class="dots blue" d="([^"]*)"/.exec(text)[1], "M37.5 10h0M100 50h0");
  assert.deepEqual(loneIndices(values), [3, 8]);
});
