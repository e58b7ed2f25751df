// A setup that takes too long sends no load.

import { sleep } from "k6";
import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = { setupTimeout: "300ms" };

export function setup() {
  sleep(30);
}

export default function () {
  http.get(`${BASE}/load`);
}
