// A form with a file becomes a multipart body.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

const text = open("../data/users.csv");
const binary = open("../data/users.json", "b");

export default function () {
  const file = http.file(text, "users.csv", "text/csv");
  http.post(`${BASE}/upload`, { note: "hello", count: 2, table: file });
  http.post(`${BASE}/upload`, { raw: http.file(binary, 'odd "name".bin') });
  report({ filename: file.filename, type: file.content_type });
}
