// Setup and teardown run once, and every VU gets its own copy of the data.
// requests: sorted

import { check } from "k6";
import http from "k6/http";
import { Counter } from "k6/metrics";
import { BASE, report } from "../lib/report.js";

export const options = {
  scenarios: { main: { executor: "per-vu-iterations", vus: 2, iterations: 2 } },
  thresholds: { "http_reqs{group:::setup}": ["count==2"] },
};

const calls = new Counter("calls");

export function setup() {
  const response = http.get(`${BASE}/json`);
  check(response, { "in setup": (r) => r.status === 200 });
  calls.add(10);
  http.get(`${BASE}/setup/${__VU}`);
  return { shop: response.json("name"), seen: 0 };
}

export default function (data) {
  calls.add(1);
  report({ vu: __VU, data });
  data.seen++;
}

export function teardown(data) {
  check(data, { "in teardown": ({ seen }) => seen === 0 });
  calls.add(100);
  report({ teardown: data });
}
