// Bytes travel unchanged in both directions.

import http from "k6/http";
import { BASE, bytes, report } from "../lib/report.js";

export default function () {
  const response = http.get(`${BASE}/bytes/6`, { responseType: "binary" });
  const echoed = http.post(`${BASE}/echo`, response.body, { responseType: "binary" });
  http.post(`${BASE}/buffer`, new Uint8Array([0, 1, 128, 255]).buffer);
  report({
    isBuffer: response.body instanceof ArrayBuffer,
    echoed: bytes(echoed.body),
    none: http.get(`${BASE}/text`, { responseType: "none" }).body,
    text: http.get(`${BASE}/text`).body,
    noContent: http.get(`${BASE}/status/204`).body,
    empty: http.get(`${BASE}/status/200`).body,
  });
}
