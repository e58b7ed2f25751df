// The jar of a VU follows RFC 6265, and is emptied after each iteration.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export const options = { iterations: 2 };

const set = (...cookies) =>
  http.get(`${BASE}/headers?${cookies.map((each) => `set-cookie=${encodeURIComponent(each)}`).join("&")}`);

export default function () {
  http.get(`${BASE}/first`);
  const { cookies } = set(
    "id=1; Path=/; HttpOnly; Max-Age=600",
    "deep=2; Path=/deep",
    "far=3; Domain=else.test",
    "old=4; Max-Age=0",
  );
  http.get(`${BASE}/deep/er`);
  http.get(`${BASE}/added`, { cookies: { id: "mine", extra: "x" } });
  http.get(`${BASE}/replaced`, { cookies: { id: { value: "mine", replace: true } } });
  http.get(`${BASE}/header`, { headers: { Cookie: "raw=1" } });
  set("id=; Path=/; Expires=Thu, 01 Jan 1970 00:00:00 GMT");
  http.get(`${BASE}/deep`);
  const odd = set("a=x\\y", 'b="q"', "c=a b", "d=a,b", 'e={"a":1}', "f=a\tb", "g= h", 'i=""', 'j="').cookies;
  http.get(`${BASE}/odd`);
  report({
    odd: Object.keys(odd)
      .sort()
      .map((key) => [key, odd[key][0].value]),
  });
  const { name, value, path, http_only, secure, max_age, domain } = cookies.id[0];
  report({ names: Object.keys(cookies).sort(), id: [name, value, path, http_only, secure, max_age, domain] });
}
