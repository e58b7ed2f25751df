// With the option `throw`, a request without a response throws.

import http from "k6/http";
import { attempt, BASE, report } from "../lib/report.js";

export const options = { throw: true };

export default function () {
  report({
    refused: attempt(() => http.get("http://127.0.0.1:1/").status),
    overridden: attempt(() => http.get("http://127.0.0.1:1/", { throw: false }).status),
    status: attempt(() => http.get(`${BASE}/status/500`).status),
  });
}
