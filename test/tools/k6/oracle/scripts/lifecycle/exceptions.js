// An exception ends its iteration only.

import { check, fail } from "k6";
import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = { iterations: 5 };

export default function () {
  http.get(`${BASE}/before/${__ITER}`);
  try {
    if (__ITER === 0) throw new Error("<<thrown>>");
    if (__ITER === 1) fail("<<failed>>");
    if (__ITER === 2) http.get(`${BASE}/json`).json().none.deeper();
    if (__ITER === 3) throw "<<a string>>";
  } finally {
    http.get(`${BASE}/finally/${__ITER}`);
  }
  check(null, { "reached the end": true });
}
