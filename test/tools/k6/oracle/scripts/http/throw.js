// With the option `throw`, a request without a response throws.

import http from "k6/http";
import { attempt, BASE, CLOSED, report } from "../lib/report.js";

export const options = { throw: true };

export default function () {
  report({
    refused: attempt(() => http.get(CLOSED).status),
    overridden: attempt(() => http.get(CLOSED, { throw: false }).status),
    status: attempt(() => http.get(`${BASE}/status/500`).status),
  });
}
