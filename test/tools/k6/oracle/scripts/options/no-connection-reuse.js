// With noConnectionReuse, every request has its own connection.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export const options = { noConnectionReuse: true };

export default function () {
  report({ uses: [1, 2, 3].map(() => http.get(`${BASE}/uses`).body) });
}
