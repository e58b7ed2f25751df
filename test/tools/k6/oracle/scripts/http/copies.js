// A copy of a response has all fields, also if a library makes it, and the response itself keeps working.

import { check } from "k6";
import http from "k6/http";
import { entries, helpers, library, Tools } from "../lib/copies.js";
import { BASE, report } from "../lib/report.js";

function show(original, copy) {
  report({
    fields: Object.getOwnPropertyNames(copy)
      .filter((name) => typeof copy[name] !== "function")
      .sort(),
    copied: [copy.status, copy.body, copy.headers["Content-Type"], copy.request.body, typeof copy.timings.waiting],
    original: [original.json("a"), JSON.parse(JSON.stringify(original)).body, check(original, { no: () => false })],
  });
}

export default function () {
  const post = () => http.post(`${BASE}/echo`, '{"a":1}');
  for (const copy of library.values()) {
    const original = post();
    show(original, copy(original));
  }
  const first = http.post(`${BASE}/echo`, '{"a":2}');
  show(first, helpers.spread(first));
  const second = http.post(`${BASE}/echo`, '{"a":3}');
  show(second, new Tools().assigned(second));
  report(entries(http.get(BASE)).length);
  // Nothing tells the compiler that these functions get a response.
  for (const list of [Object.keys, Object.values, Object.entries]) report([post()].map((one) => list(one).length));
  show(
    post(),
    [{}, post()].reduce((all, one) => Object.assign(all, one)),
  );
}
