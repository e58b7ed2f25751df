// A batch takes every form of request, and answers in the shape in which it was asked.
// requests: sorted

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export default function () {
  const list = http.batch([
    `${BASE}/delay/30`,
    ["GET", `${BASE}/status/404`],
    ["POST", `${BASE}/echo`, { a: 1 }, { headers: { "X-In": "batch" } }],
    { method: "PUT", url: `${BASE}/echo`, body: "put", params: { tags: { kind: "put" } } },
    { url: `${BASE}/hops/1` },
  ]);
  const named = http.batch({ text: `${BASE}/text`, shop: { method: "GET", url: `${BASE}/json` } });
  report({
    list: list.map((r) => `${r.status} ${r.body}`),
    named: [named.text.body, named.shop.json("name")],
    empty: http.batch([]).length,
  });
}
