// Groups nest, return their value, and tag what happens in them.

import { check, fail, group, sleep } from "k6";
import http from "k6/http";
import { attempt, BASE, report } from "../lib/report.js";

export const options = {
  thresholds: {
    "http_reqs{group:::shop::pay}": ["count==2"],
    "group_duration{group:::shop}": ["min>=45"],
    "checks{group:::shop}": ["rate==1"],
  },
};

export default function () {
  const status = group("shop", () => {
    check(http.get(`${BASE}/shop`), { ok: (r) => r.status === 200 });
    group("pay", () => {
      http.get(`${BASE}/pay`);
      sleep(0.05);
      check(http.get(`${BASE}/status/402`), { ok: (r) => r.status === 200 });
    });
    return http.get(`${BASE}/status/201`).status;
  });
  const failed = attempt(() => group("broken", () => fail("no")));
  check(status, { ok: (value) => value === 201 });
  report({
    status,
    failed,
    asynchronous: attempt(() => group("async", async () => {})),
    separator: attempt(() => group("a::b", () => 1)),
  });
}
