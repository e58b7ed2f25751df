// Builds the summary of a run in three zones, of which the smallest is too slow for its threshold.

import { fullSummary } from "./summaries.ts";

export function zone(share, p95Ms, failed = 0) {
  const total = 1000 * share;
  const [low, high] = [p95Ms / 2, 2 * p95Ms];
  const quantiles = { "p(90)": p95Ms, "p(95)": p95Ms, "p(99)": high, "p(99.9)": high };
  const trend = { type: "trend", count: total, avg: low, min: low, med: low, max: high, ...quantiles };
  return { agents: 2, share, requests: { total, failed }, metrics: { http_req_duration: trend } };
}

export function summaryWithZones(slow = "asia") {
  const zones = { [slow]: zone(0.1, 400), eu: zone(0.7, 20), us: zone(0.2, 90, 2) };
  const thresholds = ["eu", "us", slow].map((name) => ({
    metric: `http_req_duration{zone:${name}}`,
    expression: "p(95)<300",
    ok: name !== slow,
    value: zones[name].metrics.http_req_duration["p(95)"],
  }));
  return fullSummary({ zones, thresholds, verdict: "fail" });
}
