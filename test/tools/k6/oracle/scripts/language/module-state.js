// Every VU has its own copy of each module and of the global object.
// requests: sorted

import { sleep } from "k6";
import http from "k6/http";
import { next } from "../lib/counter.js";
import { BASE } from "../lib/report.js";

export const options = { scenarios: { main: { executor: "per-vu-iterations", vus: 3, iterations: 2 } } };

const vuAtInit = __VU;
globalThis.visits = 0;

export default function () {
  sleep(0.01);
  http.get(`${BASE}/${vuAtInit}/${__VU}/${__ITER}/${next()}/${++globalThis.visits}`);
}
