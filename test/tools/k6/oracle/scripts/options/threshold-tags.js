// Iteration metrics have the tags that the VU has at the end, and the phases of a request have those of its response.

import exec from "k6/execution";
import http from "k6/http";
import { BASE, CLOSED, report, TLS_BASE } from "../lib/report.js";

const selectors = [
  "iteration_duration{kind:odd}",
  "iteration_duration{kind:early}",
  "iteration_duration{team:a}",
  "iteration_duration{team:b}",
  "iteration_duration{scenario:main}",
  "http_req_waiting{status:200}",
  "http_req_blocked{status:404}",
  "http_req_blocked{status:500}",
  "http_req_connecting{status:0}",
  "http_req_sending{expected_response:false}",
  "http_req_sending{team:a,status:404}",
  "http_req_sending{error_code:1639}",
  "http_req_receiving{error_code:1404}",
  "http_req_receiving{proto:HTTP/2.0}",
  "http_req_tls_handshaking{tls_version:tls1.3}",
  "http_req_tls_handshaking{tls_version:tls1.2}",
];

export const options = {
  insecureSkipTLSVerify: true,
  scenarios: { main: { executor: "shared-iterations", iterations: 5, tags: { team: "a" } } },
  summaryTrendStats: ["count"],
  thresholds: {
    ...Object.fromEntries(selectors.map((selector) => [selector, ["max>=0"]])),
    "iterations{kind:odd}": ["count==2"],
    "iterations{kind:even,scenario:main}": ["count==3"],
    "iterations{team:a}": ["count==3"],
    "iterations{team:b}": ["count==2"],
  },
};

export default function () {
  const { tags } = exec.vu.metrics;
  tags.kind = "early";
  if (__ITER === 3) tags.team = "b";
  for (const url of [BASE, `${BASE}/status/404`, CLOSED, TLS_BASE]) http.get(url);
  report(http.get(`${TLS_BASE}/cancel`).error_code);
  tags.kind = __ITER % 2 === 0 ? "even" : "odd";
  if (__ITER === 1) throw new Error("this iteration counts too");
}

export function handleSummary({ metrics }) {
  const counts = selectors.map((selector) => [selector, metrics[selector].values.count]);
  return { [`${__ENV.OUT}/counts.json`]: JSON.stringify(Object.fromEntries(counts)) };
}
