// Options set the hosts, the user agent, redirects and what is kept of a response.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export const options = {
  hosts: { "shop.test": "127.0.0.1", "*.cdn.test": `127.0.0.1:${__ENV.PORT}` },
  userAgent: "tester/2",
  maxRedirects: 2,
  discardResponseBodies: true,
};

export default function () {
  report({
    mapped: http.get(`http://shop.test:${__ENV.PORT}/mapped`).status,
    wildcard: http.get("http://img.cdn.test/wildcard").status,
    redirected: http.get(`${BASE}/hops/5`).status,
    discarded: http.get(`${BASE}/text`).body,
    kept: http.get(`${BASE}/text`, { responseType: "text" }).body,
  });
}
