// An example k6 script, which loads the demo target of overlays/dev.

import { check } from "k6";
import http from "k6/http";

export const options = {
  scenarios: {
    browse: { executor: "constant-arrival-rate", rate: 100, duration: "1m", preAllocatedVUs: 50 },
  },
  thresholds: { http_req_failed: ["rate<0.01"] },
};

export default function () {
  const response = http.get("http://loadswarm-target.loadswarm.svc.cluster.local:8080/api/movies?q=matrix");
  check(response, { "the status is 200": ({ status }) => status === 200 });
}
