// Checks count by name, and return whether all passed.

import { check } from "k6";
import http from "k6/http";
import { attempt, BASE, report } from "../lib/report.js";

export const options = { iterations: 2, thresholds: { "checks{level:hard}": ["rate==0.5"] } };

export default function () {
  const response = http.get(`${BASE}/json`);
  report({
    mixed: check(response, {
      ok: (r) => r.status === 200,
      teapot: (r) => r.status === 418,
      "has a name": (r) => r.json("name"),
    }),
    values: check(null, { constant: true, zero: 0 }),
    tagged: check(__ITER, { first: (n) => n === 0 }, { level: "hard" }),
    sending: check(`${BASE}/inner`, { "sends a request": (url) => http.get(url).status === 200 }),
    throwing: attempt(() => check({}, { before: () => true, throws: (o) => o.a.b, after: () => true })),
    empty: check(1, {}),
  });
}
