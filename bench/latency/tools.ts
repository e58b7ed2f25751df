// The same test for each tool: every user pauses, sends a request, computes, and sends another.

import { readFileSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { findJava } from "../../node/tools/jmeter/runtime/find-jmeter.ts";
import { JMETER } from "../../test/support/jmeter.ts";
import { element, group, http, jmx } from "../../test/support/jmx.ts";
import { LOCUST_2 } from "../../test/support/python.ts";
import { installedCommand } from "../installed.ts";
import { findTool } from "../peers/tools.ts";

export interface Test {
  readonly url: string;
  readonly users: number;
  readonly seconds: number;
  readonly computeMs: number;
  readonly folder: string;
}

export interface Tool {
  /** The file that must exist for the tool to run. */
  readonly program: string;
  /** Writes the test into its folder, and returns the command that runs it there. */
  command(test: Test): string[];
  /** Returns the p(50), p(95) and p(99) that the tool has reported. */
  percentiles(folder: string): number[];
}

/** Users pause for a random time up to this, so that they do not move in step. */
const MAX_PAUSE_MS = 2000;
const BIN = join(process.env["LOADSWARM_BENCH"] ?? join(homedir(), ".cache/loadswarm-bench"), "bin");
const K6 = findTool({ binary: "k6" }) ?? "";
const JMETER_JAR = join(JMETER.home, "bin/ApacheJMeter.jar");

const read = (folder: string, name: string): string => readFileSync(join(folder, name), "utf8");

export function percentilesOf(times: readonly number[]): number[] {
  const sorted = times.toSorted((a, b) => a - b);
  return [0.5, 0.95, 0.99].map((q) => sorted[Math.floor(q * sorted.length)]!);
}

function k6(program: string, start: () => string[]): Tool {
  return {
    program,
    command({ url, users, seconds, computeMs, folder }) {
      const script = `import http from "k6/http";
import { sleep } from "k6";
export const options = { vus: ${users}, duration: "${seconds}s", summaryTrendStats: ["p(50)", "p(95)", "p(99)"] };
export default function () {
  sleep(Math.random() * ${MAX_PAUSE_MS / 1000});
  http.get("${url}/");
  for (const end = Date.now() + ${computeMs}; Date.now() < end;);
  http.get("${url}/");
}`;
      writeFileSync(join(folder, "s.js"), script);
      return [
        ...start(),
        "run",
        "-q",
        "--no-usage-report",
        "--address=127.0.0.1:0",
        "--summary-export=k6.json",
        "s.js",
      ];
    },
    percentiles(folder) {
      const trend = JSON.parse(read(folder, "k6.json")).metrics.http_req_duration as Record<string, number>;
      return ["p(50)", "p(95)", "p(99)"].map((name) => trend[name]!);
    },
  };
}

const locust: Tool = {
  program: LOCUST_2.python,
  command({ url, users, seconds, computeMs, folder }) {
    // Locust's own percentiles are rounded to two digits, so the file keeps the times that they are made from.
    const file = `import json, random, time
from locust import FastHttpUser, events, task
times = []
events.request.add_listener(lambda response_time, **_: times.append(response_time))
events.quitting.add_listener(lambda **_: json.dump(times, open("times.json", "w")))
class Visitor(FastHttpUser):
    @task
    def visit(self):
        time.sleep(random.random() * ${MAX_PAUSE_MS / 1000})
        self.client.get("/")
        end = time.perf_counter() + ${computeMs / 1000}
        while time.perf_counter() < end:
            pass
        self.client.get("/")
`;
    writeFileSync(join(folder, "locustfile.py"), file);
    return [LOCUST_2.python, ...`-m locust --headless -H ${url} -u ${users} -r ${users} -t ${seconds}s`.split(" ")];
  },
  percentiles: (folder) => percentilesOf(JSON.parse(read(folder, "times.json"))),
};

const artillery: Tool = {
  program: join(BIN, "artillery"),
  command({ url, users, seconds, computeMs, folder }) {
    const processor = `exports.pause = (_, __, done) => void setTimeout(done, Math.random() * ${MAX_PAUSE_MS});
exports.compute = (_, __, done) => { for (const end = Date.now() + ${computeMs}; Date.now() < end;); done(); };`;
    const loop = [{ function: "pause" }, { get: { url: "/" } }, { function: "compute" }, { get: { url: "/" } }];
    const config = { target: url, processor: "./processor.cjs", phases: [{ duration: 1, arrivalCount: users }] };
    const scenarios = [{ flow: [{ loop, count: Math.round((2000 * seconds) / MAX_PAUSE_MS) }] }];
    writeFileSync(join(folder, "processor.cjs"), processor);
    writeFileSync(join(folder, "test.json"), JSON.stringify({ config, scenarios }));
    return ["env", "ARTILLERY_DISABLE_TELEMETRY=true", this.program, "run", "-q", "-o", "report.json", "test.json"];
  },
  percentiles(folder) {
    const { p50, p95, p99 } = JSON.parse(read(folder, "report.json")).aggregate.summaries["http.response_time"];
    return [p50, p95, p99];
  },
};

const jmeter: Tool = {
  program: JMETER_JAR,
  command({ url, users, seconds, computeMs, folder }) {
    const pause = element("UniformRandomTimer", "pause", { "RandomTimer.range": MAX_PAUSE_MS });
    const script = `long end = System.currentTimeMillis() + ${computeMs}; while (System.currentTimeMillis() < end) {}`;
    const compute = computeMs === 0 ? "" : element("JSR223PostProcessor", "code", { scriptLanguage: "groovy", script });
    const first = http(url, "/").replace("<hashTree>", `<hashTree>${pause}${compute}`);
    writeFileSync(join(folder, "plan.jmx"), jmx(group({ threads: users, seconds }, first, http(url, "/"))));
    return [findJava(process.env), "-jar", JMETER_JAR, "-n", "-t", "plan.jmx", "-l", "results.csv"];
  },
  percentiles(folder) {
    const [, ...rows] = read(folder, "results.csv").trim().split("\n");
    return percentilesOf(rows.map((row) => Number(row.split(",")[1])));
  },
};

export const TOOLS: Readonly<Record<string, Tool>> = {
  loadswarm: k6(process.execPath, () => [...installedCommand(), "k6"]),
  k6: k6(K6, () => [K6]),
  Locust: locust,
  Artillery: artillery,
  JMeter: jmeter,
};
