// With noVUConnectionReuse, a connection lasts for one iteration, which lasts at least minIterationDuration.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export const options = { noVUConnectionReuse: true, iterations: 2, minIterationDuration: "200ms" };

let firstStart;

export default function () {
  firstStart ??= Date.now();
  report({
    waited: __ITER === 0 || Date.now() - firstStart > 150,
    uses: [1, 2].map(() => http.get(`${BASE}/uses`).body),
  });
}
