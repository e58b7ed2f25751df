// Response callbacks decide what counts as failed.

import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = { thresholds: { "http_reqs{expected_response:false}": ["count==3"] } };

export default function () {
  http.get(`${BASE}/status/304`);
  http.get(`${BASE}/status/404`);
  http.get(`${BASE}/status/404`, { responseCallback: http.expectedStatuses(404) });
  http.setResponseCallback(http.expectedStatuses(418, { min: 500, max: 503 }));
  for (const status of [200, 418, 502, 504]) http.get(`${BASE}/status/${status}`);
}
