import assert from "node:assert/strict";
import { it } from "node:test";
import { Readings } from "../../../node/core/aggregation/readings.ts";
import { reservedTags } from "../../../node/core/aggregation/series-table.ts";

it("a threshold on a VU's tag selects from the iterations that a script has recorded by all tags", () => {
  const series = (metric, tags, sum) => ({ metric, tags: reservedTags(tags), value: { type: "counter", sum } });
  const readings = new Readings([
    series("iterations", { team: "a" }, 5),
    series("loadswarm.iterations", { team: "a" }, 3),
    series("loadswarm.iterations", { team: "b" }, 2),
  ]);
  assert.equal(readings.read(readings.sourceOf("iterations", { team: "a" }), { team: "a" }).sum, 3);
});
