// An object becomes a URL-encoded form.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export default function () {
  http.post(`${BASE}/plain`, { user: "ada lovelace", note: "a&b=c/ü*~!", count: 3, on: true, price: 1.5 });
  http.post(`${BASE}/lists`, { id: [1, 2, "x"], empty: "" });
  http.put(`${BASE}/typed`, { a: 1 }, { headers: { "Content-Type": "text/plain" } });
  report({ body: http.post(`${BASE}/echo`, { b: 2, a: 1 }).request.body });
}
