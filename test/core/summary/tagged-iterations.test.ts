import assert from "node:assert/strict";
import { it } from "node:test";
import { Readings } from "../../../node/core/summary/readings.ts";
import { reservedTags } from "../../../node/core/summary/series-table.ts";

it("a scenario's tag selects the iterations of agents that record none by the tags of their VUs", () => {
  const series = (metric, tags, sum) => ({ metric, tags: reservedTags(tags), value: { type: "counter", sum } });
  const countOf = (total) => {
    const readings = new Readings([
      series("iterations", { team: "a" }, total),
      series("loadswarm.iterations", { team: "a" }, 3),
      series("loadswarm.iterations", { team: "b" }, 2),
    ]);
    return readings.read(readings.sourceOf("iterations", { team: "a" }), { team: "a" }).sum;
  };
  assert.deepEqual([countOf(5), countOf(9)], [3, 9]);
});
