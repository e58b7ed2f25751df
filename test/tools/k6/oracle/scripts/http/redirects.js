// Ten redirects are followed, and each hop counts as a request.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export default function () {
  const seen = (r) => [r.status, r.url, r.body, r.headers.Location];
  report({
    three: seen(http.get(`${BASE}/hops/3`)),
    ten: seen(http.get(`${BASE}/hops/10`)),
    eleven: seen(http.get(`${BASE}/hops/11`)),
    none: seen(http.get(`${BASE}/hops/3`, { redirects: 0 })),
    one: seen(http.get(`${BASE}/hops/3`, { redirects: 1 })),
  });
}
