// URLs reach the server as k6 spells them.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export default function () {
  for (const path of [
    "",
    "?q=1",
    "/a b",
    "/ü/世",
    "/a%2Fb?x=%20&y=a+b",
    "/a/../b/./c",
    "//double",
    "/p#fragment",
    "/q?list[]=1&j={%22a%22}",
    "/end?",
  ])
    http.get(BASE + path);
  const id = 7;
  const tagged = http.get(http.url`${BASE}/items/${id}`);
  report({ url: tagged.url, requested: tagged.request.url });
}
