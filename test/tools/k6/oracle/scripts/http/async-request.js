// Asynchronous requests overlap, and the iteration lasts until they are done.
// requests: sorted

import { check } from "k6";
import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export default async function () {
  const order = [];
  const slow = http.asyncRequest("GET", `${BASE}/delay/100`).then((r) => order.push(r.body));
  order.push(http.get(`${BASE}/text`).status);
  const both = await Promise.all([
    http.asyncRequest("POST", `${BASE}/echo`, "a"),
    http.asyncRequest("POST", `${BASE}/echo`, { b: 1 }),
  ]);
  await slow;
  check(both[0], { echoed: (r) => r.body === "a" });
  report({ order, bodies: both.map((r) => r.body) });
  http.asyncRequest("GET", `${BASE}/delay/20`).then(() => http.get(`${BASE}/not-awaited`));
}
