// Request headers are sent as given, and response headers get canonical names.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export default function () {
  http.get(`${BASE}/one`, {
    headers: { "x-lower": "a", "X-NUMBER": 5, "X-Empty": "", "X-Text": "grüße", Accept: "text/html" },
  });
  http.get(`${BASE}/two`, { headers: { Host: "shop.test", "User-Agent": "mine/1" } });
  http.post(`${BASE}/three`, "{}", { headers: { "content-type": "application/json" } });
  const { headers } = http.get(`${BASE}/headers?x-request-id=1&ETAG=e&x-many=a&x-many=b&www-authenticate=no`);
  report({ names: Object.keys(headers).sort(), many: headers["X-Many"], etag: headers.Etag, lower: headers.etag });
}
