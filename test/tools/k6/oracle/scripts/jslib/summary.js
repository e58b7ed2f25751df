// k6-summary formats the data of handleSummary() as text and as JUnit XML.

import { jUnit, textSummary } from "https://jslib.k6.io/k6-summary/0.0.2/index.js";
import { check } from "k6";
import http from "k6/http";
import { Counter } from "k6/metrics";
import { BASE } from "../lib/report.js";

export const options = { thresholds: { orders: ["count>5"], checks: ["rate==1"] } };

const orders = new Counter("orders");

export default function () {
  check(http.get(`${BASE}/load`), { "is fine": (r) => r.status === 200 });
  orders.add(2);
}

export function handleSummary(data) {
  const text = textSummary(data, { indent: " ", enableColors: false });
  const xml = jUnit(data);
  const seen = {
    text: [/✓ is fine/, /✗ orders\.+: 2 /, /http_req_duration\.+: avg=/, /checks\.+: 100\.00% +✓ 1 +✗ 0/].map(
      (pattern) => pattern.test(text),
    ),
    cases: xml.match(/<testcase name="[^"]*"/g).sort(),
    failures: xml.match(/<failure/g).length,
  };
  return { [`${__ENV.OUT}/seen.json`]: JSON.stringify(seen) };
}
