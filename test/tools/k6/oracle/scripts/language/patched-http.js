// A script may wrap the functions of k6/http.

import { check } from "k6";
import http from "k6/http";
import { BASE } from "../lib/report.js";

const original = http.get;
let calls = 0;
http.get = (url, params = {}) => original(url, { ...params, headers: { "X-Call": String(++calls) } });

export const options = { iterations: 2 };

export default function () {
  check(http.get(`${BASE}/wrapped`), { ok: (r) => r.status === 200 });
}
