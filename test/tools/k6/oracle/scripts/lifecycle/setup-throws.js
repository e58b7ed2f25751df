// A failed setup sends no load.

import http from "k6/http";
import { BASE } from "../lib/report.js";

export function setup() {
  http.get(`${BASE}/setup`);
  throw new Error("<<no login>>");
}

export default function () {
  http.get(`${BASE}/load`);
}
