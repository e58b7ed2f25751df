// test.abort() in setup sends no load.

import exec from "k6/execution";
import http from "k6/http";
import { BASE } from "../lib/report.js";

export function setup() {
  if (http.get(`${BASE}/status/503`).status !== 200) exec.test.abort("<<the shop is closed>>");
}

export default function () {
  http.get(`${BASE}/load`);
}
