// A request blocks wherever it is called from.

import http from "k6/http";
import { BASE, report } from "../lib/report.js";

const get = (path) => http.get(`${BASE}/${path}`).status;
const retry = (times, action) => (times === 0 ? [] : [action(times), ...retry(times - 1, action)]);

class Client {
  static ping = () => get("static");

  visit(path) {
    return get(path);
  }
}

class Admin extends Client {
  visit(path) {
    return super.visit(`admin/${path}`) + 1;
  }
}

export default function () {
  const { post } = http;
  const steps = { a: () => get("a"), b: get.bind(null, "b") };
  Object.keys(steps).forEach((name) => steps[name]());
  new Map([["k", "v"]]).forEach((value, key) => get(`${key}/${value}`));
  report({
    array: [
      [1, 2].map((n) => get(`map/${n}`)),
      [404, 200, 500].find((n) => get(`status/${n}`) === 200),
      [1, 2].reduce((sum, n) => sum + get(`reduce/${n}`), 0),
      Array.from({ length: 2 }, (_, n) => get(`from/${n}`)),
    ],
    classes: [new Admin().visit("x"), Client.ping()],
    indirect: [
      get.call(null, "call"),
      get.apply(null, ["apply"]),
      post(`${BASE}/destructured`).status,
      http["put"](`${BASE}/computed`).status,
      steps.c?.(),
      steps.a?.(),
    ],
    recursive: retry(2, (n) => get(`retry/${n}`)),
    expression: `${get("left")}${get("status/500") > 499 && get("right")}`,
  });
}
