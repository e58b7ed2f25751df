// Tests that the metric catalogue follows Prometheus' naming conventions.

import assert from "node:assert/strict";
import { it } from "node:test";
import { COMMON_LABELS, METERS } from "../../../node/metrics/catalogue/meters.ts";

it("every metric name is unique, includes its unit, and ends in _total exactly if it is a counter", () => {
  assert.equal(new Set(METERS.map(({ name }) => name)).size, METERS.length);
  for (const { name, type, unit, help } of METERS) {
    assert.match(name, /^(loadswarm|process|nodejs)_[a-z_]+$/);
    assert.equal(name.endsWith("_total"), type === "counter", name);
    if (unit !== "") assert.ok(name.replace(/_total$/, "").endsWith(`_${unit}`), name);
    assert.ok(help.length > 10 && !help.endsWith("."), name);
  }
});

it("a metric's labels are unique and do not clash with the common labels or with le", () => {
  for (const { name, labels } of METERS) {
    assert.equal(new Set(labels).size, labels.length, name);
    for (const label of labels)
      assert.ok(!(COMMON_LABELS as readonly string[]).includes(label) && label !== "le", name);
  }
});
