// Lists the workloads that the load generators are given, and our goals against them.

import { SITE_ROWS, SITE_WORKLOADS, type SiteWorkload } from "./site.ts";
import type { Target, Urls } from "./target.ts";

export const WORKLOADS = [
  "bare",
  "tls",
  "flow",
  "json",
  "open",
  "h2",
  "script-typical",
  "script-long",
  "script-changing",
  "script-repeating",
  "script-failing",
  "script-given",
  "locustfile",
  "artillery-file",
  ...SITE_WORKLOADS,
] as const;
export type Workload = (typeof WORKLOADS)[number];

/** These workloads run our imitation of a recorded script. */
export const RECORDED: readonly Workload[] = ["script-long", "script-changing", "script-repeating", "script-failing"];

interface Description {
  readonly title: string;
  readonly port: keyof Urls;
  /** A goal is a multiple of a tool's requests per CPU-second. The first tool is the one that `row` compares with. */
  readonly goals: Readonly<Record<string, number>>;
  /** The workload runs this many times as long as the others. */
  readonly timeFactor?: number;
}

export const DESCRIPTIONS: Readonly<Record<Workload, Description>> = {
  bare: {
    title: "Bare GET",
    port: "plain",
    goals: { wrk: 0.88, autocannon: 1.9, hey: 2.5, vegeta: 2.5, k6: 8, locust: 10, artillery: 45 },
  },
  tls: { title: "Bare GET over TLS", port: "tls", goals: { wrk: 0.85 } },
  flow: { title: "Three steps with a capture, a JSON body and checks", port: "plain", goals: { k6: 8, wrk: 0.7 } },
  json: { title: "A JSON path check on a response of 17 kB", port: "plain", goals: { k6: 8, "k6-selector": 8 } },
  open: {
    title: "Open loop with a template and a check",
    port: "logged",
    goals: { oha: 1.2, wrk: 0.6, autocannon: 1.2, k6: 5, locust: 7, artillery: 30 },
  },
  h2: { title: "Bare GET over HTTP/2 and TLS", port: "h2", goals: { h2load: 0.7 } },
  "script-typical": { title: "Our k6 script as people write it", port: "plain", goals: { k6: 5 } },
  "script-long": {
    title: "Our imitation of a stranger's k6 script with 550 requests",
    port: "plain",
    goals: { k6: 5.5 },
    timeFactor: 2,
  },
  "script-changing": {
    title: "The script with 550 requests, with lists of 41 kB that change",
    port: "changing",
    goals: { k6: 4.5 },
    timeFactor: 2,
  },
  "script-repeating": {
    title: "The script with 550 requests, with lists of 41 kB that repeat",
    port: "repeating",
    goals: { k6: 11 },
    timeFactor: 2,
  },
  "script-failing": {
    title: "Our imitation of the script with 550 requests, while the target responds with 503",
    port: "failing",
    goals: { k6: 5.5 },
    timeFactor: 2,
  },
  "script-given": { title: "A stranger's k6 script", port: "plain", goals: { k6: 5.5 }, timeFactor: 2 },
  locustfile: { title: "Our locustfile with FastHttpUser", port: "plain", goals: { locust: 0.97 } },
  "artillery-file": { title: "Our Artillery file with a processor", port: "plain", goals: { artillery: 5 } },
  ...(Object.fromEntries(
    Object.entries(SITE_ROWS).map(([name, { title, port, goal }]): [string, Description] => [
      name,
      { title, port, goals: { k6: goal } },
    ]),
  ) as Record<SiteWorkload, Description>),
};

/** This is the work of one measurement. */
export interface Task {
  readonly workload: Workload;
  /** The paths of the workload are appended to this URL. */
  readonly url: string;
  readonly seconds: number;
  /** The open-loop workload asks for this many requests per second. */
  readonly rate: number;
  readonly target: Target;
  /** The path of the script that `--script` names. */
  readonly givenScript?: string | undefined;
}
