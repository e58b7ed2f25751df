// Looks at fresh responses as assertion libraries do, and reads the bodies of broken ones.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

const { hasOwnProperty, propertyIsEnumerable } = Object.prototype;

function keysIn(value) {
  const keys = [];
  for (const key in value) keys.push(key);
  return keys.sort();
}

const LOOKS = [
  (x) => Object.keys(x),
  (x) => Reflect.ownKeys(x),
  (x) => Object.keys(JSON.parse(JSON.stringify(x))),
  (x) => hasOwnProperty.call(x, "body"),
  (x) => propertyIsEnumerable.call(x, "body"),
  (x) => Object.getOwnPropertyDescriptor(x, "body").value,
  (x) => new Proxy(x, {}).body,
  (x) => Object.create(x).body,
  keysIn,
  (x) => Object.keys({ ...x }),
  // oxlint-disable-next-line unicorn/no-useless-fallback-in-spread
  (x) => ({ ...(x ?? {}), more: { ...null } }).body,
  ({ url: _url, ...rest }) => Object.keys(rest),
  (x) => {
    let rest;
    // oxlint-disable-next-line loadswarm/no-tuple-assignment
    [{ ...rest }] = [x];
    return rest.body;
  },
];

export default function () {
  const post = () => http.post(`${BASE}/echo`, '{"a":1}');
  for (const look of LOOKS) report({ response: look(post()), request: look(post().request) });
  const { json } = post();
  report(json("a"));
  for (const path of ["cut", "cut?gzip"]) {
    const { status, body, headers } = http.get(`${BASE}/${path}`);
    report({ status, body, headers, bytes: http.get(`${BASE}/${path}`, { responseType: "binary" }).body.byteLength });
  }
}
