// data_sent and data_received have the tags of the iteration, and none that only a request has.

import { group } from "k6";
import exec from "k6/execution";
import http from "k6/http";
import { BASE } from "../lib/report.js";

const selectors = "scenario:main team:a run:b kind:own group:::setup name:page own:c status:200 group:::inner";

export const options = {
  tags: { run: "b" },
  scenarios: { main: { executor: "shared-iterations", tags: { team: "a" } } },
  thresholds: Object.fromEntries(
    selectors
      .split(" ")
      .flatMap((each) => [`data_sent{${each}}`, `data_received{${each}}`].map((key) => [key, ["count>0"]])),
  ),
};

export function setup() {
  http.get(BASE);
}

export default function () {
  exec.vu.metrics.tags.kind = "own";
  group("inner", () => http.get(BASE, { tags: { name: "page", own: "c" } }));
}
