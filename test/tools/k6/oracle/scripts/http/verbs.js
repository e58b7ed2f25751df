// Every method sends its body and headers.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export default function () {
  const params = { headers: { "X-Step": "verbs" } };
  const responses = [
    http.get(`${BASE}/text`, params),
    http.head(`${BASE}/text`, params),
    http.post(`${BASE}/echo`, "created", params),
    http.put(`${BASE}/echo`, "replaced"),
    http.patch(`${BASE}/echo`, "mended"),
    http.del(`${BASE}/echo`),
    http.del(`${BASE}/echo`, "why"),
    http.options(`${BASE}/echo`),
    http.post(`${BASE}/echo`),
    http.put(`${BASE}/echo`, null),
    http.request("GET", `${BASE}/echo`, "a body"),
    http.request("PROPFIND", `${BASE}/echo`, null, params),
  ];
  report({ seen: responses.map((r) => `${r.request.method} ${r.status} ${r.body}`) });
}
