// An exception in the init code ends the command.

import http from "k6/http";
import { BASE } from "../lib/report.js";

JSON.parse("{");

export default function () {
  http.get(`${BASE}/load`);
}
