// Writes the same test in the script format of each load generator.

import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { CATALOG_PATH, CHECKED_ITEM, NEEDLE, titleOf } from "./bodies.ts";
import { siteRowOf } from "./site.ts";
import { RECORDED, type Task, type Workload } from "./workloads.ts";

/** With HTTP/2, all concurrent requests are multiplexed over this many connections. */
export const H2_CONNECTIONS = 4;

/** Writes a file into the target's temporary folder and returns its path. */
export function write(folder: string, name: string, text: string): string {
  const file = join(folder, name);
  writeFileSync(file, text);
  return file;
}

/**
 * Returns the URL to request. In the open-loop workload it contains `value`, the tool's expression for a value that
 * changes with every request.
 */
function urlOf({ workload, url }: Task, value: string): string {
  return workload === "open" ? `${url}/movies/${value}` : `${url}/`;
}

export const THREE_STEPS: readonly object[] = [
  { get: "/search", expect: { status: 200 }, capture: { id: { json: "$.id" } } },
  { get: "/movies/{{ id }}", expect: { status: 200, json: { "$.title": NEEDLE } } },
  {
    post: "/ratings",
    headers: { Authorization: "Bearer user-{{ vu }}" },
    json: { id: "{{ id }}", key: "{{ uuid }}", stars: 5 },
    expect: { status: 200 },
  },
];

export const CATALOG_CHECKS = { status: 200, json: { [`$.items[${CHECKED_ITEM}].title`]: titleOf(CHECKED_ITEM) } };

const FLOWS: Readonly<Partial<Record<Workload, readonly object[]>>> = {
  flow: THREE_STEPS,
  json: [{ get: CATALOG_PATH, expect: CATALOG_CHECKS }],
  open: [{ get: "/movies/{{ iterationInTest }}", expect: { status: 200, body: { contains: NEEDLE } } }],
};

function executorOf({ workload, seconds, rate }: Task, connections: number): object {
  return workload === "open"
    ? { executor: "constant-arrival-rate", rate, duration: `${seconds}s` }
    : { executor: "constant-vus", vus: connections, duration: `${seconds}s` };
}

export function ourPlan(task: Task, connections: number): string {
  const { workload, url, target } = task;
  const flow = FLOWS[workload];
  const http = workload === "h2" ? { http: { version: 2, streams: connections / H2_CONNECTIONS } } : {};
  const scenario = { ...executorOf(task, connections), ...http, gracefulStop: "1s", flow: flow ?? [{ get: "/" }] };
  return JSON.stringify({
    name: workload,
    target: url,
    ...(url.startsWith("https:") ? { tls: { ca: basename(target.authority) } } : {}),
    scenarios: { [workload]: scenario },
    thresholds: flow === undefined ? { http_req_failed: ["rate==0"] } : { checks: ["rate==1"] },
  });
}

/** The script with 550 requests runs as its original does: with ten VUs, and with checks that fail. */
export const RECORDED_VUS = 10;

export function k6Script(task: Task, connections: number, source: string): string {
  const { workload } = task;
  if (RECORDED.includes(workload)) {
    const one = { ...executorOf(task, RECORDED_VUS), gracefulStop: "0s" };
    const thresholds = { checks: ["rate>=0"], http_req_failed: ["rate<=1"] };
    return `${source}export const options = ${JSON.stringify({ scenarios: { one }, thresholds, tags: { instance: "bench" } })};\n`;
  }
  const vus = workload === "open" ? { preAllocatedVUs: connections, maxVUs: connections } : {};
  // k6 would otherwise spend its whole graceful stop on the long iterations that have begun.
  const scenarios = {
    one: { ...executorOf(task, siteRowOf(workload)?.vus ?? connections), ...vus, gracefulStop: "0s" },
  };
  const rest = workload === "bare" ? { discardResponseBodies: true } : { thresholds: { checks: ["rate==1"] } };
  return `${source}export const options = ${JSON.stringify({ scenarios, ...rest, ...siteRowOf(workload)?.options })};\n`;
}

export function locustScript(task: Task): string {
  const path = new URL(urlOf(task, "x")).pathname;
  const once =
    task.workload === "open"
      ? `        self.n += 1
        with self.client.get(f"${path.slice(0, -1)}{self.n}", name="movie", catch_response=True) as r:
            if "${NEEDLE}" not in r.text:
                r.failure("no title")`
      : `        self.client.get("${path}")`;
  return `from locust import FastHttpUser, constant, task

class One(FastHttpUser):
    wait_time = constant(0)
    n = 0

    @task
    def one(self):
${once}
`;
}

/**
 * Artillery has no closed loop, so its script lets users arrive up to a limit and has each of them repeat the request.
 */
export function artilleryScript(task: Task, connections: number): string {
  const { workload, url, seconds, rate } = task;
  const open = workload === "open";
  const phase = open
    ? { duration: seconds, arrivalRate: rate }
    : { duration: seconds, arrivalRate: 30, maxVusers: connections };
  const get = { url: urlOf(task, "{{ $randomNumber(1, 1000000) }}").slice(url.length) };
  const expect = [{ statusCode: 200 }, { hasProperty: "title" }];
  const flow = open ? [{ get: { ...get, expect } }] : [{ loop: [{ get }], count: 50 }];
  const plugins = open ? { plugins: { expect: { outputFormat: "silent" } } } : {};
  return JSON.stringify({
    config: { target: url, http: { pool: connections }, phases: [phase], ...plugins },
    scenarios: [{ flow }],
  });
}
