// test.abort() stops the run at once, and teardown still runs.

import exec from "k6/execution";
import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = { iterations: 10 };

export default function () {
  http.get(`${BASE}/load/${__ITER}`);
  try {
    if (__ITER === 2) exec.test.abort("<<enough>>");
  } catch {
    http.get(`${BASE}/caught`);
  }
  http.get(`${BASE}/after/${__ITER}`);
}

export function teardown() {
  http.get(`${BASE}/teardown`);
}
