// Code that is made from text, modules with computed names, and values that depend on the JavaScript engine.
/* oxlint-disable no-extend-native, no-unused-vars, no-eval -- The script tests exactly these. */
import { randomSeed } from "k6";
import http from "k6/http";
import { attempt, BASE, report } from "../lib/report.js";

console.log("<<the init code ran>>");
const load = require;
const legacy = load(["..", "lib", "legacy.cjs"].join("/"));
const { sleep } = load("k6");
const absent = attempt(() => load(`../lib/${"absent"}-${__VU >= 0}.js`));

Date.prototype.toJSON = function () {
  return this.toISOString().slice(0, 10);
};

function drawn(seed) {
  randomSeed(seed);
  return Array.from({ length: 1300 }, () => Math.random()).filter((_, i) => i % 433 === 0);
}

const clone = (value) => ({ ...value });

export default function () {
  const local = 5;
  sleep(0.001);
  const fill = new Function("data", "with (data) { return name + ' ' + __VU; }");
  report([eval("local + __ITER"), fill({ name: "a" }), Object.keys(legacy).sort(), absent, new Date(0)]);
  report([42, 0, -7, 2 ** 40].map(drawn));
  const date = new Date(2020, 1, 3, 4, 5, 6);
  report([
    (1234567.5).toLocaleString(),
    date.toLocaleString("de"),
    date.toLocaleDateString(),
    date.toLocaleTimeString(),
  ]);

  const response = http.get(`${BASE}/copied`);
  const { status: _, ...rest } = http.get(`${BASE}/copied`);
  const copy = Object.assign({}, clone(http.get(`${BASE}/copied`)));
  report([Object.keys(response).sort(), Object.keys(rest).length, copy.body === response.body, typeof copy.json]);
  report([http.get(`${BASE}/copied`).hasOwnProperty("body"), Object.keys(response.request).sort()]);
}
