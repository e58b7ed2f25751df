// Writes the plan or script of a workload. Every request has its number, or that of its unique row, as its path.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { SECONDS, type Workload } from "./schedule.ts";

const RATE = 120;
const VUS = 12;
const THINK_MS = 100;
/** Each VU has this many iterations, which take about as long as the other workloads. */
const ROUNDS = (1000 * SECONDS) / THINK_MS;
/** This is enough for twice the rate, and for the rows that a killed agent leaves unused. */
const ROWS = 4 * RATE * SECONDS;
/** A run whose swarm has lost its quorum for good ends only then. */
const MAX_DURATION = "40s";

/** Returns the number of iterations of an unscaled run, or null if that depends on how fast the VUs are. */
export function plannedOf(workload: Workload): number | null {
  return workload.includes("arrivals") ? RATE * SECONDS : workload.includes("iterations") ? VUS * ROUNDS : null;
}

export function writeWorkload(folder: string, name: string, workload: Workload, target: string): string {
  const isScript = workload.startsWith("script");
  const file = join(folder, `${name}.${isScript ? "js" : "json"}`);
  writeFileSync(file, isScript ? script(workload, target) : JSON.stringify(plan(name, workload, target)));
  return file;
}

function executorOf(workload: Workload): object {
  const [duration, maxDuration] = [`${SECONDS}s`, MAX_DURATION];
  if (workload.includes("arrivals")) return { executor: "constant-arrival-rate", rate: RATE, duration };
  if (workload.includes("shared"))
    return { executor: "shared-iterations", vus: VUS, iterations: VUS * ROUNDS, maxDuration };
  if (workload.includes("per-vu")) return { executor: "per-vu-iterations", vus: VUS, iterations: ROUNDS, maxDuration };
  return { executor: "constant-vus", vus: VUS, duration };
}

function plan(name: string, workload: Workload, target: string): object {
  const isUnique = workload.includes("unique");
  const get = { get: `/{{ ${isUnique ? "row" : "iterationInTest"} }}`, name: "numbered" };
  const flow = workload.includes("arrivals") ? [get] : [get, { think: `${THINK_MS}ms` }];
  const rows = Array.from({ length: ROWS }, (_, row) => [row]);
  const data = isUnique ? { data: { numbers: { fields: ["row"], rows, order: "unique" } } } : {};
  return { name, target, ...data, scenarios: { only: { ...executorOf(workload), flow } } };
}

function script(workload: Workload, target: string): string {
  const hasRate = workload.includes("arrivals");
  const only = { ...executorOf(workload), ...(hasRate && { preAllocatedVUs: 8, maxVUs: 400 }) };
  return `import { sleep } from "k6";
import exec from "k6/execution";
import http from "k6/http";

export const options = { scenarios: ${JSON.stringify({ only })} };

export default function () {
  http.get("${target}/" + exec.scenario.iterationInTest, { tags: { name: "numbered" } });
  ${hasRate ? "" : `sleep(${THINK_MS / 1000});`}
}
`;
}
