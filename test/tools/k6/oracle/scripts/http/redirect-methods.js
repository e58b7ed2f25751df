// The status of a redirect decides whether the method and body stay, and its host whether credentials do.

import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = { hosts: { "other.test": "127.0.0.1" } };

export default function () {
  const headers = { Authorization: "Bearer t", "X-Kept": "1", "Content-Type": "text/plain" };
  for (const status of [301, 302, 303, 307, 308])
    http.post(`${BASE}/redirect/${status}?to=/after/${status}`, "body", { headers });
  http.get(`${BASE}/redirect/302?to=http://other.test:${__ENV.PORT}/elsewhere`, { headers });
  http.get(`${BASE}/redirect/302?to=/with-cookie&cookie=hop%3D1;Path%3D/`);
}
