// k6/execution describes the scenario, the VU and the options.

import exec from "k6/execution";
import http from "k6/http";
import { attempt, BASE, report } from "../lib/report.js";

export const options = {
  scenarios: { tour: { executor: "per-vu-iterations", vus: 1, iterations: 2, tags: { team: "a" } } },
  thresholds: { "http_reqs{step:late}": ["count==3"] },
};

const inInit = attempt(() => exec.scenario.name);

export default function () {
  const { scenario, vu, instance, test } = exec;
  report({
    inInit,
    scenario: [
      scenario.name,
      scenario.executor,
      scenario.iterationInTest,
      scenario.iterationInInstance,
      typeof scenario.progress,
      Math.abs(Date.now() - scenario.startTime) < 60_000,
    ],
    vu: [vu.idInTest, vu.idInInstance, vu.iterationInScenario, vu.iterationInInstance, __VU, __ITER],
    instance: [
      instance.vusActive,
      instance.vusInitialized,
      instance.iterationsCompleted,
      instance.iterationsInterrupted,
      typeof instance.currentTestRunDuration,
    ],
    options: [test.options.scenarios.tour.iterations, test.options.scenarios.tour.executor],
    tags: [vu.metrics.tags.scenario, vu.tags.team, vu.metrics.tags.step],
  });
  vu.metrics.tags.step = "late";
  http.get(`${BASE}/tagged`);
}
