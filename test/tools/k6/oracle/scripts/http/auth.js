// Credentials in a URL are sent as basic or digest authentication.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export default function () {
  const base = BASE.replace("//", "//ada:p%40ss@");
  http.get(`${base}/implied`);
  http.get(`${base}/basic`, { auth: "basic" });
  const response = http.get(`${base}/digest`, { auth: "digest" });
  report({ digest: [response.status, response.body] });
}
