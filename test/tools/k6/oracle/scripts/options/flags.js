// Flags override the variables, which override the options.
// flags: -u 2 -i 4 -e COLOUR=green --tag build=7
// env: K6_ITERATIONS=9
// requests: sorted

import exec from "k6/execution";
import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = { vus: 5, duration: "1m", thresholds: { "http_reqs{build:7}": ["count==4"] } };

export default function () {
  http.get(`${BASE}/${__ENV.COLOUR}/${exec.scenario.executor}/${exec.scenario.iterationInTest}`);
}
