// A threshold on an unknown metric is refused.

import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = { thresholds: { no_such_metric: ["count<1"] } };

export default function () {
  http.get(`${BASE}/load`);
}
