// Tests that chart lines are drawn at their values and have gaps where there are none.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lineChart } from "../../node/summary/chart.ts";

/** Returns the SVG path of a chart with a single line. */
function pathOf(values: readonly (number | null)[], atS = values.map((_, i) => i)): string {
  const lines = [{ name: "x", className: "x", values }];
  const { text } = lineChart({ title: "t", atS, lines, format: String, marks: values.map(() => null) });
  return /<\/figcaption>[^]*<path class="x" d="([^"]*)"/.exec(text)![1]!;
}

const PATHS: readonly (readonly [string, string, string])[] = [
  ["a single value is drawn as a dot", pathOf([1]), "M•h0"],
  ["consecutive values are joined by a line", pathOf([1, 2, 0]), "M•h0L•L•"],
  ["the line has a gap where nothing was measured", pathOf([null, 1, null, 2, 3]), "M•h0M•h0L•"],
  ["the line has a gap where intervals are missing", pathOf([1, 2, 3], [0, 1, 5]), "M•h0L•M•h0"],
  ["long intervals are not mistaken for missing ones", pathOf([1, 2, 3], [0, 10, 20]), "M•h0L•L•"],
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
    assert.ok(70 <= x0 && x0 < x1 && x1 < x2 && x2 <= 948, `${scale}`);
    assert.ok(176 === y0 && y0 > y1 && y1 > y2 && y2 >= 10, `${scale}`);
  }
});

test("the time axis has a few round labels, however long the run is", () => {
  for (const lengthS of [1, 9, 61, 600, 3601, 86_400, 30 * 86_400]) {
    const atS = Array.from({ length: 600 }, (_, i) => (i * lengthS) / 600);
    const { text } = lineChart({
      title: "t",
      atS,
      lines: [{ name: "x", className: "x", values: atS }],
      format: String,
      marks: atS.map(() => null),
    });
    const times = [...text.matchAll(/class="time"[^>]*>([^<]*)</g)].map(([, time]) => time!);
    assert.ok(times.length >= 2 && times.length <= 11, `${lengthS} s: ${times.join()}`);
    for (const time of times) assert.match(time, /^\d+(s|m|h|d|m30s|h30m|d\d+h)$/);
  }
});

test("an interval with a strained generator is highlighted and labelled", () => {
  const lines = [{ name: "rate", className: "x", values: [5, 6] }];
  const { text } = lineChart({
    title: "t",
    atS: [0, 1],
    lines,
    format: (value) => `${value}/s`,
    marks: [null, "strained"],
  });
  assert.match(text, /<g class="interval "><title>0s: rate 5\/s<\/title>/);
  assert.match(text, /<g class="interval strained"><title>1s: rate 6\/s, generator strained<\/title>/);
  assert.match(text, /<span class="strained">[^]*generator strained<\/span>/);
});
