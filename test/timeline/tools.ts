// Writes a drawn run as a test of each tool.

import { group, http, jmx, timer } from "../support/jmx.ts";
import { draw, flowOf, scenariosOf, SECONDS } from "./draw.ts";

const CAUSES = ["freezes", "dies", "502", "429", "slow", "killed", "cut off", "paused", "short of CPU"];
const THRESHOLDS = { http_req_failed: ["rate<0.02"] };

const flows = (run) => Object.entries(scenariosOf(run)).map(([name, load]) => ({ name, load, ...flowOf(run, name) }));
const meanMs = ([from, to]) => (from + to) / 2;

const TOOLS = {
  plan: {
    file: "plan.json",
    causes: [...CAUSES, "lacks VUs"],
    text(run, target) {
      const stepOf = (path) => (path === "/stream" ? { sse: path } : { get: path });
      const scenarios = flows(run).map(({ name, load, paths, thinkMs: [from, to] }) => [
        name,
        { ...load, flow: [...paths.map(stepOf), { think: { min: `${from}ms`, max: `${to}ms` } }] },
      ]);
      return JSON.stringify({ name: "p", target, scenarios: Object.fromEntries(scenarios), thresholds: THRESHOLDS });
    },
  },
  k6: {
    file: "script.js",
    causes: [...CAUSES, "lacks VUs"],
    text(run, target) {
      const vus = (load) => load.startRate && { preAllocatedVUs: load.maxVUs ?? 600 };
      const scenarios = flows(run).map(({ name, load }) => [name, { ...load, ...vus(load), exec: name }]);
      const functions = flows(run).map(
        ({ name, paths, thinkMs: [from, to] }) => `export function ${name}() {
          for (const path of ${JSON.stringify(paths)}) http.get("${target}" + path);
          sleep((${from} + Math.random() * ${to - from}) / 1000);
        }`,
      );
      const options = JSON.stringify({ scenarios: Object.fromEntries(scenarios), thresholds: THRESHOLDS });
      return `import http from "k6/http"; import { sleep } from "k6"; export const options = ${options}; ${functions.join("\n")}`;
    },
  },
  artillery: {
    file: "test.yml",
    causes: CAUSES,
    fixed: { isOpen: true, isOddAlone: false },
    text(run, target) {
      const scenarios = flows(run).map(({ name, paths, thinkMs }) => ({
        weight: name === "main" ? 30 : 1,
        flow: [...paths.map((url) => ({ get: { url } })), { think: meanMs(thinkMs) / 1000 }],
      }));
      const phases = [{ duration: SECONDS, arrivalRate: run.size }];
      return JSON.stringify({ config: { target, phases, http: { timeout: 30 } }, scenarios });
    },
  },
  locust: {
    file: "locustfile.py",
    causes: CAUSES,
    fixed: { isOpen: false },
    flags(run) {
      const vus = flows(run).reduce((sum, { load }) => sum + load.vus, 0);
      return ["--vus", String(vus), "--duration", `${SECONDS}s`];
    },
    text(run, target) {
      const classes = flows(run).map(
        ({ name, load, paths, thinkMs: [from, to] }) => `
class User_${name}(${run.seed % 2 ? "FastHttpUser" : "HttpUser"}):
    host = "${target}"
    weight = ${load.vus}
    wait_time = between(${from / 1000}, ${to / 1000})
    @task
    def visit(self):
        for path in ${JSON.stringify(paths)}:
            self.client.get(path)
`,
      );
      return `from locust import FastHttpUser, HttpUser, between, task\n${classes.join("")}`;
    },
  },
  jmeter: {
    file: "plan.jmx",
    causes: CAUSES,
    fixed: { isOpen: false },
    text(run, target) {
      const sampler = (path) =>
        http(target, path, { timeoutMs: 30_000 }).replace('testname="get"', `testname="${path}"`);
      const groups = flows(run).map(({ name, load, paths, thinkMs }) =>
        group(
          { name, threads: load.vus, seconds: SECONDS },
          ...paths.map(sampler),
          timer(meanMs(thinkMs) / paths.length),
        ),
      );
      return jmx(...groups);
    },
  },
};

/** The seeds take the tools in turn. */
export function drawForTool(seed) {
  const name = Object.keys(TOOLS)[seed % Object.keys(TOOLS).length];
  const tool = TOOLS[name];
  return { tool, run: { tool: name, ...draw(seed, tool.causes), ...tool.fixed, isLong: false } };
}
