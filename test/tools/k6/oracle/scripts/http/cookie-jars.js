// Scripts read and write the jar of the VU, and make their own.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export default function () {
  const jar = http.cookieJar();
  jar.set(BASE, "a", "1");
  jar.set(BASE, "b", "2", { path: "/only" });
  jar.set(BASE, "gone", "3", { expires: "Mon, 02 Jan 2006 15:04:05 MST" });
  http.get(`${BASE}/only`);
  const before = jar.cookiesForURL(`${BASE}/only`);
  jar.delete(BASE, "a");
  http.get(`${BASE}/only/deleted`);
  const own = new http.CookieJar();
  own.set(BASE, "own", "4");
  http.get(`${BASE}/headers?set-cookie=more%3D5`, { jar: own });
  http.get(`${BASE}/own`, { jar: own });
  http.get(`${BASE}/default`);
  const filled = own.cookiesForURL(BASE);
  own.clear(BASE);
  report({ before, filled, cleared: own.cookiesForURL(BASE) });
}
