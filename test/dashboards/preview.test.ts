// Tests the annotations and the page of the dashboard previews, and the size of the committed pictures.
// Kind: simulated, because it uses no clock.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { it } from "node:test";
import { pageOf } from "./preview/page.ts";
import { PICTURED, spansOf } from "./preview/pictures.ts";

const MAX_BYTES = 250_000;

it("consecutive annotation points become one band", () => {
  const series = (...times: number[]) => ({ metric: {}, values: times.map((time) => [time, "1"] as const) });
  assert.deepEqual(spansOf([series(5, 10, 15, 40), series(10)], 5), [
    [5, 15],
    [40, 40],
    [10, 10],
  ]);
  assert.deepEqual(spansOf([], 5), []);
});

it("a name cannot break out of the page's script element", () => {
  const page = pageOf({ title: "</script><script>alert(1)" }, "");
  assert.ok(!page.includes("</script><script>alert"));
});

for (const name of PICTURED) {
  it(`the picture of ${name} is committed and small`, () => {
    const bytes = readFileSync(new URL(`../../docs/img/${name}.png`, import.meta.url));
    assert.equal(bytes.subarray(1, 4).toString("latin1"), "PNG");
    assert.ok(bytes.length > 10_000 && bytes.length < MAX_BYTES, `${bytes.length} bytes`);
  });
}
