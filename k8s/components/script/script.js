// An example k6 script, which loads the target that kustomization.yaml names.

import { check } from "k6";
import http from "k6/http";

export const options = {
  scenarios: {
    browse: { executor: "constant-arrival-rate", rate: 100, duration: "1m", preAllocatedVUs: 50 },
  },
  thresholds: { http_req_failed: ["rate<0.01"] },
};

export default function () {
  const response = http.get(`${__ENV.TARGET}/api/movies?q=matrix`);
  check(response, { "the status is 200": ({ status }) => status === 200 });
}
