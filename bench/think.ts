// Implements `npm run bench -- think`. nginx responds within a millisecond, so any longer time that is reported for
// 10,000 VUs on one load thread is loadswarm's own.

import type { Trend } from "../node/core/summary-type.ts";
import { runScenario, withTarget } from "./ours.ts";

const VUS = 10_000;
const SECONDS = 8;
const TRENDS = ["duration", "blocked", "connecting", "sending", "waiting", "receiving"];
const STATISTICS = ["med", "p(90)", "p(99)", "max"] as const;

export async function runThink(): Promise<void> {
  const scenario = { executor: "constant-vus", vus: VUS, flow: [{ get: "/" }, { think: "1s" }] };
  const { summary, cost } = await withTarget((options) => runScenario(scenario, SECONDS, options));
  const { total, failed } = summary.requests;
  console.log(`${VUS} VUs for ${SECONDS} s: ${total} requests, ${failed} failed, ${cost.peakMB.toFixed(0)} MB`);
  console.log("ms".padEnd(20) + STATISTICS.map((name) => name.padStart(9)).join(""));
  for (const name of TRENDS.map((phase) => `http_req_${phase}`)) {
    const trend = summary.metrics[name] as Trend;
    console.log(name.padEnd(20) + STATISTICS.map((each) => trend[each].toFixed(2).padStart(9)).join(""));
  }
}
