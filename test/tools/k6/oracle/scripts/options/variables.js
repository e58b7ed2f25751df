// K6_* variables override the options.
// env: K6_ITERATIONS=2 K6_USER_AGENT=from-env K6_MAX_REDIRECTS=1 K6_NO_COOKIES_RESET=true

import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = { iterations: 7, userAgent: "from-script" };

export default function () {
  http.get(`${BASE}/hops/3`);
  http.get(`${BASE}/headers?set-cookie=kept%3D${__ITER}`);
}
