// Tests the formatting, stacking and annotation code of the dashboard previews, and the size of the committed pictures.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
// @ts-expect-error It runs in a page and has no types.
import { stack, text } from "./preview/format.mjs";
import { pageOf } from "./preview/page.ts";
import { beginnings, PICTURED } from "./preview/query-dashboard.ts";

const MAX_BYTES = 250_000;

describe("formatting a value", () => {
  for (const [unit, value, expected] of [
    ["s", 0.0123, "12.3 ms"],
    ["s", 0, "0 s"],
    ["s", 0.000_25, "250 µs"],
    ["s", 0.9999, "1 s"],
    ["s", 150, "2.5 min"],
    ["percentunit", 0.0069, "0.69 %"],
    ["percentunit", 1, "100 %"],
    ["reqps", 1234, "1.23 kreq/s"],
    ["reqps", 0, "0 req/s"],
    ["bytes", 3 * 2 ** 20, "3 MiB"],
    ["Bps", 1500, "1.5 kB/s"],
    ["Bps", -24_400, "-24.4 kB/s"],
    ["short", 1_500_000, "1.5 M"],
    ["short", 7, "7"],
    ["short", null, "–"],
  ] as const) {
    it(`${value} ${unit} is ${expected}`, () => assert.equal(text(unit, value), expected));
  }

  it("uses the number of decimals that the panel specifies", () =>
    assert.equal(text("percentunit", 0.123456, 1), "12.3 %"));
});

it("stacked lines add the lines below them, and gaps stay gaps", () => {
  assert.deepEqual(
    stack([
      [1, 2, null],
      [10, null, 30],
      [100, 200, 300],
    ]),
    [
      [1, 2, null],
      [11, null, 30],
      [111, 202, 330],
    ],
  );
});

it("consecutive annotation points become one mark", () => {
  const series = (...times: number[]) => ({ metric: {}, values: times.map((time) => [time, "1"] as const) });
  assert.deepEqual(beginnings([series(5, 10, 15, 40), series(10, 60)]), [5, 10, 40, 60]);
  assert.deepEqual(beginnings([]), []);
});

it("a name cannot break out of the page's script element", () => {
  const page = pageOf({
    title: "</script><script>alert(1)",
    description: "",
    variables: [],
    times: [],
    marks: [],
    panels: [],
  });
  assert.ok(!page.includes("</script><script>alert"));
});

for (const name of PICTURED) {
  it(`the picture of ${name} is committed and small`, () => {
    const bytes = readFileSync(new URL(`../../docs/img/${name}.png`, import.meta.url));
    assert.equal(bytes.subarray(1, 4).toString("latin1"), "PNG");
    assert.ok(bytes.length > 10_000 && bytes.length < MAX_BYTES, `${bytes.length} bytes`);
  });
}
