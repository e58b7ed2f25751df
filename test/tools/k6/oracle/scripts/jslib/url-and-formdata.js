// URL builds addresses, and FormData builds a multipart body with repeated names.

import { FormData } from "https://jslib.k6.io/formdata/0.0.2/index.js";
import { URL, URLSearchParams } from "https://jslib.k6.io/url/1.0.0/index.js";
import http from "k6/http";
import { BASE } from "../lib/report.js";

const table = open("../data/users.json", "b");

export default function () {
  const url = new URL("../find?a=1", `${BASE}/shop/shelf/`);
  url.searchParams.append("q", "green tea & ü");
  http.get(url.toString());
  http.get(
    `${BASE}/list?${new URLSearchParams([
      ["id", "1"],
      ["id", "2"],
    ])}`,
  );
  const form = new FormData();
  form.append("note", "hello");
  form.append("files", http.file(table, "a.json", "application/json"));
  form.append("files", { data: new Uint8Array([104, 105]).buffer, filename: "b.bin" });
  http.post(`${BASE}/upload`, form.body(), {
    headers: { "Content-Type": `multipart/form-data; boundary=${form.boundary}` },
  });
}
