// Responses are decompressed, and requests are compressed on demand.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export default function () {
  const codings = ["gzip", "deflate", "br", "zstd"];
  for (const compression of [...codings, "gzip, br"]) http.post(`${BASE}/packed`, "squeeze me", { compression });
  report({ lengths: codings.map((coding) => http.get(`${BASE}/encoded/${coding}`).body.length) });
}
