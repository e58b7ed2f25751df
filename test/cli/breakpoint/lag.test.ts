// Tests the warning about queries that look back further than a step's warm-up.

import assert from "node:assert/strict";
import { it } from "node:test";
import { lagWarnings } from "../../../node/cli/breakpoint/lag.ts";

for (const [query, aggregator, warmUpMs, warning] of [
  ["sum(rate(cpu[1m30s]))", "avg", 60_000, /^target_a lags by 1m30s plus .*--warm-up/],
  ["max_over_time(rate(cpu[1m])[5m:10s])", "max", 120_000, /lags by 5m plus/],
  ["sum(queue)", "max", 0, /lags by Prometheus's scrape interval/],
  ['sum(rate(cpu{pod=~"a[5h]"}[1m]))', "avg", 90_000, /^$/],
  ["sum(rate(cpu[5s]))", "value", 0, /^$/],
])
  it(`${aggregator} of ${query} after a warm-up of ${warmUpMs} ms`, () => {
    const observe = { prometheus: { queries: { a: query, unjudged: "rate(cpu[1h])" } } };
    const plan = { observe, thresholds: [{ metric: "target_a", aggregator }] };
    assert.match(lagWarnings(plan, warmUpMs, 10_000).join(), warning);
  });
