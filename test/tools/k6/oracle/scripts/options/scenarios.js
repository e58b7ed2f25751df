// Each scenario has its own function, variables, tags and start time.
// requests: sorted

import exec from "k6/execution";
import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = {
  scenarios: {
    browse: {
      executor: "shared-iterations",
      vus: 2,
      iterations: 3,
      exec: "browse",
      env: { AREA: "shelf" },
      tags: { kind: "read" },
    },
    buy: {
      executor: "per-vu-iterations",
      vus: 2,
      iterations: 2,
      exec: "buy",
      startTime: "200ms",
      env: { AREA: "till" },
    },
    rest: { executor: "shared-iterations" },
  },
  thresholds: { "http_reqs{kind:read}": ["count==3"], "iterations{scenario:buy}": ["count==4"] },
};

const visit = (verb) =>
  http.get(`${BASE}/${verb}/${exec.scenario.name}/${__ENV.AREA}/${exec.scenario.iterationInTest}`);

export const browse = () => visit("browse");

export function buy() {
  visit("buy");
}

export default () => visit("default");
