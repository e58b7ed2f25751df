// Writes the plan or script of a workload. Every request has its number, or that of its unique row, as its path.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Schedule } from "./schedule.ts";

const RATE = 120;
const VUS = 12;
const THINK_MS = 100;
/** This is enough for twice the rate, and for the rows that a killed agent leaves unused. */
const ROWS_PER_SECOND = 4 * RATE;
/** A run whose swarm has lost its quorum for good ends only then. */
const MAX_EXTRA_SECONDS = 32;

type Load = Pick<Schedule, "workload" | "seconds">;

/** Each VU has this many iterations, which take about as long as the other workloads. */
const roundsOf = (seconds: number): number => (1000 * seconds) / THINK_MS;

/** Returns the number of iterations of an unscaled run, or null if that depends on how fast the VUs are. */
export function plannedOf({ workload, seconds }: Load): number | null {
  return workload.includes("arrivals")
    ? RATE * seconds
    : workload.includes("iterations")
      ? VUS * roundsOf(seconds)
      : null;
}

export function writeWorkload(folder: string, name: string, load: Load, target: string): string {
  const isScript = load.workload.startsWith("script");
  const file = join(folder, `${name}.${isScript ? "js" : "json"}`);
  writeFileSync(file, isScript ? script(load, target) : JSON.stringify(plan(name, load, target)));
  return file;
}

function executorOf({ workload, seconds }: Load): object {
  const [duration, maxDuration] = [`${seconds}s`, `${seconds + MAX_EXTRA_SECONDS}s`];
  const rounds = roundsOf(seconds);
  if (workload.includes("arrivals")) return { executor: "constant-arrival-rate", rate: RATE, duration };
  if (workload.includes("shared"))
    return { executor: "shared-iterations", vus: VUS, iterations: VUS * rounds, maxDuration };
  if (workload.includes("per-vu")) return { executor: "per-vu-iterations", vus: VUS, iterations: rounds, maxDuration };
  return { executor: "constant-vus", vus: VUS, duration };
}

function plan(name: string, load: Load, target: string): object {
  const { workload, seconds } = load;
  const isUnique = workload.includes("unique");
  const get = { get: `/{{ ${isUnique ? "row" : "iterationInTest"} }}`, name: "numbered" };
  const flow = workload.includes("arrivals") ? [get] : [get, { think: `${THINK_MS}ms` }];
  const rows = Array.from({ length: ROWS_PER_SECOND * seconds }, (_, row) => [row]);
  const data = isUnique ? { data: { numbers: { fields: ["row"], rows, order: "unique" } } } : {};
  return { name, target, ...data, scenarios: { only: { ...executorOf(load), flow } } };
}

function script(load: Load, target: string): string {
  const hasRate = load.workload.includes("arrivals");
  const only = { ...executorOf(load), ...(hasRate && { preAllocatedVUs: 8, maxVUs: 400 }) };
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
