// A response shows what the server stapled to the handshake of its connection, also on later connections.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export const options = {
  insecureSkipTLSVerify: true,
  noVUConnectionReuse: true,
  iterations: 2,
  hosts: { "*.test": "127.0.0.1" },
  systemTags: ["ocsp_status"],
  thresholds: { "http_reqs{ocsp_status:good}": ["count==4"], "http_reqs{ocsp_status:unknown}": ["count==6"] },
};

export default function () {
  const names = ["good", "good", "revoked", "unknown", "damaged", "none"];
  report(names.map((name) => http.get(`https://${name}.test:${__ENV.TLS_PORT}/`).ocsp));
  report(http.get(BASE).ocsp);
}
