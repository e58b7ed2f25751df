// Has the tests that a user brings to the cluster. Each request names its run and its number, for the target's log.

import { RATE, TARGET } from "./testbed.ts";

export const scriptOf = (run: string, duration: string, thresholds = {}) => `
import exec from "k6/execution";
import http from "k6/http";

export const options = {
  scenarios: { hits: { executor: "constant-arrival-rate", rate: ${RATE}, duration: "${duration}", preAllocatedVUs: 100 } },
  thresholds: ${JSON.stringify(thresholds)},
};

export default function () {
  http.get(\`\${__ENV.TARGET ?? "${TARGET}"}/hit?run=${run}&k=\${exec.scenario.iterationInTest}\`);
}
`;

/** Each user ends after ten requests, so none is in flight when the run ends. */
export const LOCUSTFILE = `
import os
from locust import HttpUser, task
from locust.exception import StopUser

class Visitor(HttpUser):
    @task
    def visit(self):
        for k in range(10):
            self.client.get(f"/hit?run={os.environ.get('RUN', 'locust')}&k={k}", name="hit")
        raise StopUser()
`;

/** This script gets the name of its run from a module, a file in another folder and a variable. */
export const SCRIPT_WITH_FILES = {
  "tests/passes.js": `import { first } from "../lib/words.js";\nconst second = open("data/word.txt");${scriptOf("${first}-${second}-${__ENV.RUN}", "2s")}`,
  "lib/words.js": 'export const first = "module";',
  "tests/data/word.txt": "file",
};

export const ARTILLERY_FILE = {
  "tests/visits.yml": `
config:
  target: ${TARGET}
  phases: [{ duration: 2, arrivalCount: 10 }]
  payload: { path: words.csv, fields: [word] }
scenarios:
  - flow: [{ get: { url: "/hit?run={{ word }}&k=0" } }]
`,
  "tests/words.csv": "artillery\n",
};
