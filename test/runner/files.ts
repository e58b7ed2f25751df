// Decides from its path and its comments the suite, the group and the kind of a test file.

import { globSync, readFileSync } from "node:fs";
import { needsOf } from "./needs.ts";

/**
 * A system file belongs to the first group that lists one of its needs. The large programs come first, so that each is
 * installed in few groups.
 */
const SYSTEM_GROUPS = {
  kubernetes: /^(kubernetes|runc)$/,
  brokers: /^(kafka|nats|rabbitmq)$/,
  browser: /^chromium$/,
  jmeter: /^jmeter$/,
  locust: /^locust$/,
  k6: /^k6$/,
  network: /^namespaces$/,
  servers: /^/,
};

/** A nightly file belongs to the first group that matches its path. Divide a group before it takes 30 minutes. */
const NIGHTLY_GROUPS = {
  "cluster-one-test": /^test\/kubernetes\/(one-test|cluster\.)/,
  "cluster-browser": /^test\/kubernetes\/browser/,
  "cluster-installers": /^test\/kubernetes\/installers/,
  // Only a special runner has a cluster, so these groups hold no file that can do without one.
  cluster: /^test\/(kubernetes\/(?!many-nodes)|tools\/jmeter\/image)/,
  "chaos-long": /^test\/chaos\/long/,
  chaos: /^test\/(chaos|zones)\//,
  hostile: /^test\/hostile\//,
  soak: /^test\/sim\/many-seeds/,
  phases: /^test\/sim\/phases\//,
  queue: /^test\/sim\/histories\/queue/,
  simulator: /^test\/(sim|core)\//,
  timing: /^test\/timing\//,
  "timeline-real": /^test\/timeline\/real/,
  timeline: /^test\/timeline\//,
  "asked-credentials": /^test\/asked\/credentials\//,
  "asked-variables": /^test\/asked\/variables\//,
  verdict: /^test\/verdict\//,
  failures: /^test\/failures\//,
  ceilings: /^test\/asked\/ceilings\//,
  "k6-load": /^test\/tools\/k6\/generated\/load/,
  "k6-generated": /^test\/tools\/k6\/generated\//,
  jmeter: /^test\/tools\/jmeter\//,
  locust: /^test\/tools\/locust\//,
  tools: /^test\/tools\//,
  guarantees: /^test\/integration\/(stop|exact-load|verdict-rules|short-of-cpu)\./,
  "failing-target-memory-plans": /^test\/integration\/failing-target\/memory-plans/,
  "failing-target-memory-scripts": /^test\/integration\/failing-target\/memory-scripts/,
  "failing-target-sizes": /^test\/integration\/failing-target\/sizes/,
  "failing-target-descriptors-plans": /^test\/integration\/failing-target\/descriptors-plans/,
  "failing-target-descriptors-scripts": /^test\/integration\/failing-target\/descriptors-scripts/,
  "console-and-scripts": /^test\/integration\/(console|scripts)\//,
  "shared-swarms":
    /^test\/(integration\/(upgrade|other-runs|grafana-links|refusing-agents|queue|factor|journeys\/)|asked\/runs)/,
  integration: /^test\/integration\//,
  grafana: /^test\/dashboards\/judge\//,
  mixes: /^test\/cli\/breakpoint\//,
  "bench-rows": /^test\/bench\/rows/,
  bench: /^test\/bench\//,
  others: /^/,
};

/** The code under test in these folders uses no clock. */
const PURE_FOLDERS = /^test\/(common|conventions|core|plan|sim|summary|wire|tools\/k6\/loader\/(compile|options))\//;

/**
 * - `simulated`: time is virtual or plays no part, so the file runs at the lowest priority.
 * - `functional`: the file uses real timers but judges no time, so it runs beside others.
 * - `real-time`: the file judges a time or a rate, so only a simulated file may run meanwhile.
 */
export const KINDS = ["simulated", "functional", "real-time"] as const;
export type Kind = (typeof KINDS)[number];
export type Suite = "quick" | "system" | "nightly";

export function suiteOf(file: string): Suite {
  return /\.(system|nightly)\.test\.ts$/.exec(file)?.[1] ?? "quick";
}

export function hasNightlyParts(file: string): boolean {
  return /^(import|\}) .*\/support\/nightly\.ts";$/m.test(readFileSync(file, "utf8"));
}

/** Returns the files of a suite, or of all suites. */
export function testFiles(suite?: Suite): string[] {
  const files = globSync("test/**/*.test.ts").sort();
  if (suite === undefined) return files;
  return files.filter((file) => suiteOf(file) === suite || (suite === "nightly" && hasNightlyParts(file)));
}

export function groupsOf(suite: Suite): string[] {
  return { quick: [], system: [...Object.keys(SYSTEM_GROUPS), "node-only"], nightly: Object.keys(NIGHTLY_GROUPS) }[
    suite
  ];
}

export function groupOf(file: string, suite: Suite): string {
  if (suite === "nightly") return groupsOf(suite).find((name) => NIGHTLY_GROUPS[name].test(file));
  const needs = needsOf([file]);
  return Object.keys(SYSTEM_GROUPS).find((name) => needs.some((need) => SYSTEM_GROUPS[name].test(need))) ?? "node-only";
}

/** A file states its kind with a comment such as `// Kind: real-time, because it times a takeover.` */
export function kindOf(file: string, source = readFileSync(file, "utf8")): Kind {
  const stated = /^\/\/ Kind: ([\w-]*)/m.exec(source)?.[1];
  if (stated === undefined) return PURE_FOLDERS.test(file) ? "simulated" : "functional";
  if (KINDS.includes(stated)) return stated;
  throw new Error(`${file}: The kind must be one of ${KINDS.join(", ")}, and not "${stated}".`);
}

/** A quick test that changes global state says so in a comment that begins with `// Process: its own`. */
export function needsOwnProcess(file: string): boolean {
  return suiteOf(file) !== "quick" || /^\/\/ Process: its own/m.test(readFileSync(file, "utf8"));
}
