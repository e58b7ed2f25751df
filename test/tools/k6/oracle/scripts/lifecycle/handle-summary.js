// handleSummary() gets k6's data, and writes files and text.

import { check, group } from "k6";
import http from "k6/http";
import { Counter, Gauge, Trend } from "k6/metrics";
import { BASE } from "../lib/report.js";

export const options = {
  iterations: 2,
  summaryTrendStats: ["min", "max", "p(75)", "count"],
  thresholds: { size: ["max<5", "min>0"], "orders{kind:tea}": ["count==2"] },
};

const size = new Trend("size");
const wait = new Trend("wait", true);
const orders = new Counter("orders");
const level = new Gauge("level");

export function setup() {
  return { token: "t" };
}

export default function () {
  check(http.get(`${BASE}/load`), { outer: (r) => r.status === 200 });
  group("a", () => group("b", () => check(__ITER, { inner: (n) => n === 0 })));
  size.add(8);
  wait.add(1);
  orders.add(1, { kind: "tea" });
  level.add(3);
}

export function handleSummary(data) {
  const names = [
    "size",
    "wait",
    "orders",
    "orders{kind:tea}",
    "level",
    "checks",
    "iterations",
    "iteration_duration",
    "group_duration",
    "data_sent",
    "data_received",
    "http_reqs",
    "http_req_failed",
    "http_req_duration",
    "http_req_duration{expected_response:true}",
    "http_req_waiting",
    "http_req_blocked",
    "http_req_tls_handshaking",
  ];
  const shape = ({ type, contains, values } = {}) => `${type} ${contains} ${Object.keys(values ?? {}).sort()}`;
  const seen = {
    keys: Object.keys(data).sort(),
    shapes: Object.fromEntries(names.map((name) => [name, shape(data.metrics[name])])),
    size: data.metrics.size,
    checks: data.metrics.checks.values,
    groups: { ...data.root_group, groups: data.root_group.groups.filter(({ name }) => name === "a") },
    stats: data.options.summaryTrendStats,
    state: Object.keys(data.state).sort(),
    setup: data.setup_data,
  };
  return {
    [`${__ENV.OUT}/seen.json`]: JSON.stringify(seen),
    [`${__ENV.OUT}/bytes.txt`]: new Uint8Array([104, 105]).buffer,
    stdout: "<<to stdout>>\n",
    stderr: "<<to stderr>>\n",
  };
}
