// A threshold with abortOnFail ends the run early, and teardown still runs.
// requests: distinct

import { sleep } from "k6";
import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = {
  vus: 1,
  duration: "10m",
  thresholds: { http_req_failed: [{ threshold: "rate<0.1", abortOnFail: true }] },
};

export default function () {
  http.get(`${BASE}/status/500`);
  sleep(0.1);
}

export function teardown() {
  http.get(`${BASE}/teardown`);
}
