// HTTP/2 is negotiated over TLS.

import http from "k6/http";
import { report, TLS_BASE } from "../lib/report.js";

export const options = { insecureSkipTLSVerify: true };

export default function () {
  const r = http.post(`${TLS_BASE}/echo`, "secret", { headers: { "X-Over": "tls" } });
  report({
    response: [r.status, r.body, r.proto, r.tls_version === http.TLS_1_3, r.ocsp.status],
    constants: [http.TLS_1_2, http.OCSP_STATUS_GOOD, http.OCSP_REASON_UNSPECIFIED],
    hasHandshake: r.timings.tls_handshaking > 0,
  });
}
