// Thresholds select by k6's tags, also the default ones.

import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = {
  iterations: 2,
  tags: { site: "eu" },
  thresholds: {
    http_req_duration: ["p(95)<30000", "avg < 30000", "med>0"],
    http_req_failed: ["rate<=0.25"],
    "http_reqs{name:item}": ["count==2"],
    [`http_reqs{name:${BASE}/plain}`]: ["count==2"],
    [`http_reqs{url:${BASE}/plain}`]: ["count==2"],
    "http_reqs{name:${}/users/${}}": ["count==2"],
    "http_reqs{status:404}": ["count==2"],
    "http_reqs{error_code:1404}": ["count==2"],
    "http_reqs{proto:HTTP/1.1}": ["count==8"],
    "http_reqs{method: POST, area:'pay'}": ["count==2"],
    "http_reqs{site:eu}": ["count==8"],
    "http_reqs{scenario:default}": ["count==8"],
    "http_req_duration{name:never}": ["max<1"],
    iterations: ["count==2"],
  },
};

export default function () {
  http.get(`${BASE}/items/${__ITER}`, { tags: { name: "item" } });
  http.get(`${BASE}/plain`);
  http.get(http.url`${BASE}/users/${__ITER}`);
  http.post(`${BASE}/status/404`, null, { tags: { area: "pay" } });
}
