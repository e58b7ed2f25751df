// Tests the totals that an agent exports beside its series by request.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Cardinality, MAX_SERIES } from "../../../node/metrics/catalogue/cardinality.ts";
import { RUN_METERS as M } from "../../../node/metrics/catalogue/meters.ts";
import { totalsOf } from "../../../node/metrics/catalogue/totals.ts";
import { durations, reading, requests, sketchOf, START } from "../readings.ts";

it("counts and durations are added up over names and tags, and the worst thread stands for all", () => {
  const totals = totalsOf([
    reading(M.runInfo, 1, "r-1", "plan"),
    requests(3),
    { ...requests(4, "pay"), tags: [["tag_area", "cart"]] },
    durations(sketchOf([1])),
    durations(sketchOf([2]), "pay"),
    ...[0.5, 0.75, 0.25].map((value, i) => reading(M.threadUtilization, value, "r-1", String(i))),
  ]);
  assert.deepEqual(
    totals.map(({ meter, labels, value, tags }) => [meter.name, ...labels, tags ?? value]),
    [
      ["loadswarm_run_start_time_seconds", "r-1", START / 1000],
      ["loadswarm_agent_requests_total", "r-1", "2xx", "ok", "", 7],
      ["loadswarm_agent_request_duration_seconds", "r-1", sketchOf([1, 2])],
      ["loadswarm_agent_load_thread_utilization_ratio", "r-1", 0.75],
    ],
  );
});

it("totals and merged series take no place from the series by request, even at the limit", () => {
  const own = Array.from({ length: MAX_SERIES }, (_, i) => requests(1, `step ${i}`));
  const merged = own.slice(0, 100).map((_, i) => reading(M.swarmRequests, 1, "r-1", `step ${i}`, "ok"));
  const admit = (readings) => new Cardinality().admit(readings, () => 1);
  assert.deepEqual(admit([...totalsOf(own), ...merged, ...own]), [...admit(own), ...merged, ...totalsOf(own)]);
});
