// The init code cannot send requests.

import http from "k6/http";
import { BASE } from "../lib/report.js";

http.get(`${BASE}/init`);

export default function () {
  http.get(`${BASE}/load`);
}
