// Setup sees the planned VUs and returns 2 MB, the script adds to built-in metrics, and handleSummary sends a request.

import { browser } from "k6/browser";
import exec from "k6/execution";
import { Counter, Rate, Trend } from "k6/metrics";
import { report } from "../lib/report.js";

new Counter("unused");
const zero = new Counter("zero");
const failed = new Rate("http_req_failed");
const duration = new Trend("http_req_duration", true);

export const options = { scenarios: { api: { executor: "per-vu-iterations", vus: 2, iterations: 1 } } };

export function setup() {
  const tokens = Array.from({ length: 2000 }, (_, i) => String(i).padEnd(1000, "x"));
  return { tokens, vus: exec.instance.vusInitialized };
}

export default function ({ tokens, vus }) {
  report([tokens.length, tokens[1999].slice(0, 6), vus]);
  zero.add(0);
  failed.add(true);
  duration.add(600000);
}

export const ui = () => browser.newPage();

export function teardown({ tokens }) {
  report(tokens.length);
}

export function handleSummary({ metrics, setup_data: data }) {
  const names = Object.keys(metrics).filter((name) => !name.startsWith("vus"));
  report([names.sort(), metrics.http_req_duration.values.max, data.tokens.length]);
  return { [`${__ENV.OUT}/report.txt`]: "sent" };
}
