// Lists the rows that compare a file of Locust, Artillery or JMeter with its own tool.

import { homedir } from "node:os";
import { join } from "node:path";
import { findJava } from "../../node/tools/jmeter/runtime/find-jmeter.ts";
import { JMETER } from "../../test/support/jmeter.ts";
import { group, http, jmx } from "../../test/support/jmx.ts";
import { LOCUST_2 } from "../../test/support/python.ts";
import { writeArtilleryFile } from "../peers/artillery-file.ts";
import { write } from "../peers/scripts.ts";
import type { Target } from "../peers/target.ts";

export interface ToolRow {
  readonly title: string;
  /** This is also the command of loadswarm that takes the same arguments. */
  readonly tool: string;
  readonly goal: number;
  readonly warmUpSeconds?: number;
  readonly env: Readonly<Record<string, string>>;
  /** Returns the start of the real tool's command line. */
  program(): string[];
  args(target: Target, seconds: number): string[];
}

const locust = (title: string, users: string): ToolRow => ({
  title,
  tool: "locust",
  goal: 0.95,
  env: { LOADSWARM_PYTHON: LOCUST_2.python },
  program: () => [LOCUST_2.python, "-m", "locust"],
  args: (target, seconds) => [
    "-f",
    join(import.meta.dirname, "../locust/locustfile.py"),
    ...`--headless --only-summary -u 20 -r 20 -t ${seconds}s -H ${target.urls.plain} ${users}`.split(" "),
  ],
});

export const TOOL_ROWS: Readonly<Record<string, ToolRow>> = {
  "http-user": locust("`HttpUser`, beside Locust", "Http"),
  "fast-http-user": locust("`FastHttpUser`, beside Locust", "Fast"),
  artillery: {
    title: "A busy file with a processor, beside Artillery",
    tool: "artillery",
    goal: 2,
    // Artillery takes several seconds to start.
    warmUpSeconds: 12,
    env: { ARTILLERY_DISABLE_TELEMETRY: "true", WORKERS: "1" },
    program: () => [join(homedir(), ".cache/loadswarm-artillery/node_modules/.bin/artillery")],
    args(target, seconds) {
      // Each user that ends is soon replaced, so both tools stay busy however fast they are.
      const phase = { duration: seconds, arrivalRate: 100, maxVusers: 20 };
      return ["run", "--quiet", writeArtilleryFile(target.folder, target.urls.plain, phase, 100)];
    },
  },
  jmeter: {
    title: "A plan, beside JMeter",
    tool: "jmeter",
    goal: 0.9,
    // The JVM compiles for a long time, and more threads would keep its compiler from getting its share of the core.
    warmUpSeconds: 30,
    env: { JMETER_HOME: JMETER.home },
    program: () => [findJava(process.env), "-jar", join(JMETER.home, "bin/ApacheJMeter.jar")],
    args(target, seconds) {
      const plan = jmx(group({ threads: 2, seconds }, http(target.urls.plain, "/")));
      return ["-n", "-t", write(target.folder, "plan.jmx", plan)];
    },
  },
};
