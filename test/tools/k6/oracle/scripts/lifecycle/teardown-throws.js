// A failed teardown fails the run.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export default function (data) {
  report({ data });
}

export function teardown() {
  http.get(`${BASE}/teardown`);
  throw new Error("<<no logout>>");
}
